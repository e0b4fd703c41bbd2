"""A slow request is computed once, and a status leaves the node time for its peers."""

import json
from types import SimpleNamespace

import pytest

from raft import heap_gate, requests
from raft.consensus.constants import FOLLOWER, HEARTBEAT_MS, LEADER
from raft.limits import MARGIN_BYTES, MAX_WAITING
from raft.node import node as driver
from raft.node.report import page_reply, status
from raft.node.server import service
from raft.state import listing
from raft.wire.messages import ADMIN, APPEND, BUSY, COMMAND, LOCAL, MEMBERS, OK, READ, STATUS
from tests.firmware.consensus.nodes import letter
from tests.support.portable.target import TERM, Target

HALF_A_HEARTBEAT_MS = HEARTBEAT_MS // 2
SLOW = [
    (STATUS, b""),
    (MEMBERS, b""),
    (READ, requests.read(listing.keys_query(b""), LOCAL)),
    (ADMIN, b"\x08"),  # COMPACT
]


@pytest.fixture
def clock(monkeypatch):
    """The node's time in ms. Each part of a status takes `part_ms`."""
    clock = SimpleNamespace(now=driver.ticks_ms(), part_ms=0)

    def slow(make):
        def make_slowly(node):
            clock.now += clock.part_ms
            return make(node)

        return make_slowly

    for name in "_store", "_peers", "_app", "_machines", "_node":
        monkeypatch.setattr(status, name, slow(getattr(status, name)))
    monkeypatch.setattr(driver, "ticks_ms", lambda: clock.now)
    monkeypatch.setattr(service, "WAKES_LATE", True)
    return clock


def target_at(clock, role):
    target = Target(role, election_ms=[100_000, 200_000] if role == FOLLOWER else [150, 300])
    clock.now = target.node.now
    return target


def send(target, kind, number, payload=b"", copies=1):
    target.clients.waiting += [target.request(kind, number, payload) for _ in range(copies)]


def finish(target):
    """Run turns as the node's task would. Returns the numbers of the requests that got OK."""
    while target.clients.waiting or target.node.service.unfinished:
        target.node._hear_clients()
    return [reply[1] for reply in target.replies() if reply[2] == OK]


@pytest.mark.parametrize("kind, payload", SLOW)
def test_copies_that_were_sent_before_the_reply_get_none_and_a_later_one_does(clock, kind, payload):
    target = target_at(clock, FOLLOWER)

    send(target, kind, 7, payload, copies=5)
    assert finish(target) == [7]

    send(target, kind, 7, payload)  # No time has passed, and yet the reply must have been lost.
    assert finish(target) == [7]


@pytest.mark.parametrize("part_ms", [20, 2000])
def test_a_copy_is_recognized_however_long_the_status_takes(clock, part_ms):
    target, clock.part_ms = target_at(clock, FOLLOWER), part_ms

    while not target.clients.sent:
        send(target, STATUS, 7)
        target.node._hear_clients()
    if target.node.service.unfinished:  # This copy has arrived during the last step.
        send(target, STATUS, 7)
        clock.now += 10 * part_ms

    assert finish(target) == [7]


def test_a_turn_takes_one_slow_step_and_other_requests_are_served_in_between(clock):
    target, clock.part_ms = target_at(clock, FOLLOWER), HALF_A_HEARTBEAT_MS
    send(target, STATUS, 1)

    for number in range(2, 6):  # All but the last part end a turn.
        send(target, READ, number, requests.read(requests.get_query(b"k"), LOCAL))
        before = clock.now
        target.node._hear_clients()
        assert clock.now - before == clock.part_ms

    assert finish(target) == [2, 3, 4, 5, 1]


def test_a_flood_of_requests_does_not_starve_a_status(clock):
    target = target_at(clock, FOLLOWER)
    send(target, STATUS, 1)
    target.clients.waiting += [b"noise"] * 10 * service.MAX_BACKLOG

    for _ in range(2):
        target.node._hear_clients()

    assert target.clients.waiting and [reply[1:3] for reply in target.replies()] == [(1, OK)]


def test_the_queue_has_a_bound_and_keeps_its_order(clock):
    target, clock.part_ms = target_at(clock, FOLLOWER), HALF_A_HEARTBEAT_MS
    for number in range(2 * MAX_WAITING):
        send(target, STATUS, number)

    while target.clients.waiting:
        target.node._hear_clients()
        assert len(target.node.service.unfinished) <= MAX_WAITING

    served = finish(target)
    assert served == sorted(served) and served[:MAX_WAITING] == list(range(MAX_WAITING))


def test_the_machines_checksum_belongs_to_the_applied_index_of_its_status(clock, monkeypatch):
    target, clock.part_ms = target_at(clock, FOLLOWER), HALF_A_HEARTBEAT_MS
    node, machines = target.node, status._machines
    monkeypatch.setattr(status, "_machines", lambda _: machines(node) | {"machines": node.applied})
    send(target, STATUS, 1)

    while not target.clients.sent:
        node._hear_clients()
        last, entries = node.core.log.last, [(TERM, COMMAND, b"x")]
        fields = {"index": last, "log_term": TERM, "commit": last + 1, "entries": entries}
        target.hear(letter(APPEND, 2, 1, TERM, **fields))

    page = json.loads(target.replies()[0][4])
    assert page["machines"] == page["applied"] < page["commit"]


@pytest.mark.parametrize("due_ms, waits", [(10, True), (40, False)])
def test_the_last_step_lets_a_heartbeat_go_first(clock, monkeypatch, due_ms, waits):
    monkeypatch.setattr(page_reply, "WAKES_LATE", True)
    target = target_at(clock, LEADER)
    monkeypatch.setattr(target.node.core, "due_ms", lambda: due_ms)
    send(target, STATUS, 1)

    for _ in range(5):
        target.node._hear_clients()

    assert bool(target.clients.sent) != waits
    clock.now += HEARTBEAT_MS  # It doesn't wait for ever, though no heartbeat seems to leave.
    assert finish(target) == [1]


@pytest.mark.parametrize("lacking, reply", [(0, OK), (1, BUSY)])
@pytest.mark.parametrize("part_ms", [0, HALF_A_HEARTBEAT_MS], ids=["last pause", "first pause"])
def test_a_paused_status_gives_its_heap_away(clock, monkeypatch, part_ms, lacking, reply):
    monkeypatch.setattr(page_reply, "WAKES_LATE", True)
    monkeypatch.setattr(heap_gate, "SMALL_HEAP", True)
    monkeypatch.setattr(heap_gate, "free_heap", lambda: MARGIN_BYTES)
    target, clock.part_ms = target_at(clock, FOLLOWER), part_ms
    send(target, STATUS, 1)
    target.node._hear_clients()

    heap_gate.make_room(lacking)

    while target.node.service.unfinished:
        target.node._hear_clients()
    assert [one[2] for one in target.replies()] == [reply]
    send(target, STATUS, 2)
    assert finish(target)[-1] == 2
