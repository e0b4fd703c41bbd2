"""A node on a board that is woken late: it stays awake while answers are due, as others do."""

import asyncio
import itertools

import pytest

import raft.node.node
from raft.node import pacing, wiring
from raft.node.server import service
from raft.state.sessions import OPEN
from raft.wire import messages
from tests.firmware.consensus.nodes import letter
from tests.firmware.server.test_service import Clients
from tests.support.portable.events import Calls
from tests.support.portable.keys import SECRET
from tests.support.portable.sealing import caller_of, codec_to
from tests.support.portable.solo import Chip, Solo, found, offline, put

HEARTBEAT_MS = 30


async def turns(node, ms: int) -> int:
    """How many another task has while the node's clock runs for so long."""
    count = 0
    ticking = asyncio.create_task(node._tick())
    end = asyncio.get_running_loop().time() + ms / 1000
    while asyncio.get_running_loop().time() < end:
        await asyncio.sleep(0)
        count += 1
    ticking.cancel()
    return count


@pytest.fixture
def node(monkeypatch: pytest.MonkeyPatch):
    """It leads by itself, and is woken by ticks of 10 ms."""
    monkeypatch.setattr(pacing, "WAKES_LATE", True)
    node = Solo(Chip()).node
    node._heartbeat_ms = node.core.heartbeat_ms = HEARTBEAT_MS
    return node


def test_others_have_their_turns_while_a_long_log_is_applied(node, monkeypatch) -> None:
    def apply_more() -> None:
        applied.append(0)
        assert len(applied) < 1_000_000, "nobody else has had a turn"

    applied: list[int] = []
    monkeypatch.setattr(node, "_pause_ms", lambda: 0)
    monkeypatch.setattr(node, "_pass_tick", apply_more)

    assert asyncio.run(turns(node, 50)) > 10 and len(applied) > 10


@pytest.fixture
def slept(monkeypatch: pytest.MonkeyPatch) -> list[int]:
    """For how many ms the node has slept, each time."""
    times: list[int] = []

    async def sleep_ms(ms: int) -> None:
        times.append(ms)
        await asyncio.sleep(ms / 1000)

    monkeypatch.setattr(pacing, "sleep_ms", sleep_ms)
    return times


def test_it_goes_to_sleep_when_nobody_has_asked_for_a_while(node, slept, monkeypatch) -> None:
    monkeypatch.setattr(pacing, "AWAKE_MS", 60_000)
    node._hear_clients()
    awake = node._awake

    asyncio.run(turns(node, 100 + awake))

    assert awake > 0 and slept[:awake] == [0] * awake
    assert node._awake == 0 and set(slept[awake:]) == {pacing.LATE_MS}
    assert node.tick_count


def test_it_goes_to_sleep_in_time_however_long_a_turn_takes(node, slept, monkeypatch) -> None:
    monkeypatch.setattr(raft.node.node, "AWAKE_TURNS", 1 << 30)
    node._hear_clients()

    for _ in range(20):  # on a busy machine the time may be over before the node's next turn
        asyncio.run(turns(node, 4 * pacing.AWAKE_MS))
        if pacing.LATE_MS in slept:
            break

    assert slept[0] == 0 and node._awake == 0
    assert pacing.LATE_MS in slept


def test_a_follower_stays_awake_for_reads_and_not_for_heartbeats(monkeypatch) -> None:
    stop_clock(monkeypatch)
    node = of_three()
    leader = codec_to(node, 2)

    def is_awake_after(ms: int) -> bool:
        node._awake = 0
        node.core.pass_time(ms)
        size = leader.encode(letter(messages.APPEND, 2, 1, 1))
        node.endpoint.inbox.append(memoryview(bytearray(leader.frame(size))))
        node.hear_peers()
        return node._awake > 0

    is_awake_after(0)  # it hears of its leader

    assert [is_awake_after(ms) for ms in (50, 15, 50)] == [False, True, False]


@pytest.mark.parametrize("count", [1, 2])
def test_a_follower_reads_an_append_in_one_call_and_sleeps_after_a_batch(count):
    node = of_three()
    leader, append = codec_to(node, 2), letter(messages.APPEND, 2, 1, 1)
    append.entries = [(1, messages.NOOP, b"")] * count
    node.endpoint.inbox.append(memoryview(bytearray(leader.frame(leader.encode(append)))))
    node.endpoint.joins = True
    node.endpoint.receive = node.endpoint.inbox.pop  # which raises if nothing waits

    node.hear_peers()

    assert node.core.log.durable == count and (node._awake > 0) == (count == 1)


@pytest.mark.parametrize("waits", ["nobody", "write", "read"])
def test_the_collector_has_its_turns_and_is_told_whether_anybody_waits(waits, monkeypatch) -> None:
    monkeypatch.setattr(pacing, "WAKES_LATE", True)
    stop_clock(monkeypatch)  # so it never misses its followers
    node = of_three()
    node.core.term = 1
    node.core.become_leader()
    node._drive()
    node.core.step(letter(messages.APPEND_REPLY, 2, 1, 1, 1))
    assert node.core.commit == 1
    if waits == "write":
        node.core.propose(messages.COMMAND, put(1, 1))
    elif waits == "read":
        node.service.read_for_node([], b"")
    node._drive()
    node.idle = itertools.count()

    asyncio.run(turns(node, 50))

    assert next(node.idle) > 0
    assert bool(node.is_awaited()) == (waits != "nobody")


def stop_clock(monkeypatch):
    for module in raft.node.node, pacing, wiring:
        monkeypatch.setattr(module, "ticks_ms", lambda: 0)


def of_three():
    """Node 1, which hears only what is put into its inbox."""
    nodes = {str(i): {"host": "127.0.0.1", "port": 0, "client_port": 0} for i in (1, 2, 3)}
    config = {"id": 1, "cluster": "bench", "keys": [SECRET], "nodes": nodes}
    node = raft.node.node.Node(config, events=Calls())
    node.open(Chip())
    offline(node)
    return node


def test_commands_that_wait_in_the_socket_share_one_write(node, monkeypatch) -> None:
    monkeypatch.setattr(service, "WAKES_LATE", True)
    stop_clock(monkeypatch)
    found(node)
    clients = node.service.endpoint = Clients()
    client = caller_of(node)
    for number in 7, 8, 9:
        size = client.request(node.id, messages.WRITE, number, OPEN)
        clients.requests.append(bytes(client.frame(size)))
    programs, last = node.store.programs, node.store.last

    node._hear_clients()

    assert (node.store.programs - programs, node.store.last - last) == (1, 3)
