"""What a client sends while many questions are open; no node is there, and no time passes."""

import socket
from pathlib import Path

import pytest

from host_tools.client.transport.backoff import MAX_RESEND_S, MAX_WAIT_S, RESEND_S, RoundTrips
from host_tools.client.transport.pending import Request
from host_tools.client.transport.protocol import SILENT_S, Exchange
from host_tools.config.cluster import AUTO, LOOPBACK, Cluster, Member
from host_tools.raftlib import access, messages, requests
from tests.support.portable import sealing
from tests.support.portable.keys import SECRET
from tests.support.processes.clusters import write

ADDRESS = LOOPBACK, 9
MANY = 64


class Wire(socket.socket):
    """Sends nothing. sent: the frames."""

    def __init__(self) -> None:
        super().__init__(socket.AF_INET, socket.SOCK_DGRAM)
        self.sent: list[bytes] = []

    def sendto(self, data: memoryview, address: tuple[str, int]) -> int:  # type: ignore[override]
        self.sent.append(bytes(data))
        return len(data)


class Clock:
    def __init__(self) -> None:
        self.now = 100.0

    def __call__(self) -> float:
        return self.now


@pytest.fixture
def wire():  # type: ignore[no-untyped-def]
    with Wire() as made:
        yield made


@pytest.fixture
def clock() -> Clock:
    return Clock()


def asking(folder: Path, wire: Wire, clock: Clock, *keys: str) -> Exchange:
    """Has asked the leader, node 1, MANY questions."""
    cluster = Cluster(folder / "cluster.toml", "test", {1: Member(1, LOOPBACK, 8, 9)})
    write(cluster, keys=keys)
    asks = Exchange(cluster, 5.0, clock)
    asks.open(wire)
    asks.leader = 1
    for _ in range(MANY):
        asks.ask(Request(messages.READ, requests.read(requests.get_query(b"k"))))
    assert len(wire.sent) == MANY
    return asks


def test_while_the_key_is_changed_another_one_is_tried_only_where_an_answer_is_due(
    tmp_path: Path, wire: Wire, clock: Clock
) -> None:
    asks = asking(tmp_path, wire, clock, SECRET, "ab" * 32)
    assert len({frame[4:6] for frame in wire.sent}) == 1

    clock.now += MAX_RESEND_S
    asks.go_on()
    assert len({frame[4:6] for frame in wire.sent}) == 2


def test_a_node_that_has_started_anew_gets_all_questions_again_at_once(
    tmp_path: Path, wire: Wire, clock: Clock
) -> None:
    asks = asking(tmp_path, wire, clock, SECRET)
    gate = sealing.gate(1, "test")
    first, wire.sent = wire.sent, []
    for frame in first:
        kind, number, _, guest = gate.hear(frame)
        assert kind == access.UNKNOWN
        n = gate.reply(guest, number, messages.STALE, 0, gate.challenge)
        asks.hear(bytes(gate.frame(n)), ADDRESS)

    assert [gate.hear(frame)[0] for frame in wire.sent] == [messages.READ] * MANY


@pytest.mark.parametrize(("took_s", "wait_s"), [(0.001, RESEND_S), (0.1, 0.3), (60, MAX_WAIT_S)])
def test_the_wait_follows_the_first_round_trip(took_s: float, wait_s: float) -> None:
    trips = RoundTrips()

    trips.add(took_s, was_repeated=False)

    assert trips.wait_s == pytest.approx(wait_s)


def test_a_loss_lengthens_the_wait_only_until_the_next_sample() -> None:
    trips = RoundTrips()
    trips.add(0.001, was_repeated=False)

    trips.add(0.15, was_repeated=True)
    assert trips.wait_s == pytest.approx(0.3)
    trips.add(0.001, was_repeated=False)
    assert trips.wait_s == RESEND_S


def test_a_slow_leader_is_looked_for_by_broadcast_only_after_a_long_silence(
    tmp_path: Path, wire: Wire, clock: Clock
) -> None:
    cluster = Cluster(tmp_path / "cluster.toml", "test", {1: Member(1, AUTO, 8, 9)})
    write(cluster, keys=(SECRET,))
    asks = Exchange(cluster, 5.0, clock)
    asks.open(wire)
    asks.leader = 1
    asks.find(clock.now)
    gate = sealing.gate(1, "test")
    _, number, _, guest = gate.hear(wire.sent[0])
    n = gate.reply(guest, number, messages.STALE, 0, gate.challenge)
    asks.hear(bytes(gate.frame(n)), ADDRESS)
    found_at, wire.sent = clock.now, []

    asks.ask(Request(messages.READ, requests.read(requests.get_query(b"k"))))
    while all(frame[3] != access.EVERYBODY for frame in wire.sent):
        assert asks.under_way(), "it was never looked for"
        clock.now = asks.wake_at
        asks.go_on()

    assert SILENT_S <= clock.now - found_at <= 2 * SILENT_S
