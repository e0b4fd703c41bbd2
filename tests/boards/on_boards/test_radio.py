"""Load leaves the radio of deployed boards a reserve, with the smaller share of 1.29 too."""

from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from statistics import median

import pytest

from host_tools.client import Client
from host_tools.client.transport.pending import Each, Steps
from host_tools.raftlib import messages
from host_tools.virtual.lwip import DATAGRAM_BYTES, MAILBOX
from raft import loader
from tests.boards import callers, world
from tests.boards.callers import Caller
from tests.boards.greenhouse import Greenhouse

pytestmark = pytest.mark.slow

CLIENTS = 8
LOAD_MS = 10_000
CROWD_MS = 40_000  # Probes come in bursts, so their share varies threefold over ten seconds.
SETTLE_MS = 1000
SLOW_READ_MS = 10  # three boards then take some 35 writes a second, as emulated ones do
ACKNOWLEDGEMENTS = 4  # that wait for a leader: two appends are in flight to each of two followers
BALLAST = {"boot.py": b"ballast = bytearray(12000)"}
NAMES = {messages.WRITE: "write", messages.READ: "read", messages.STATUS: "status"}


@pytest.fixture
def house(tmp_path: Path, request: pytest.FixtureRequest) -> Iterator[Greenhouse]:
    made = Greenhouse(tmp_path, 3, getattr(request, "param", {}))
    yield made
    made.end()


@pytest.fixture
def sent(house: Greenhouse, monkeypatch: pytest.MonkeyPatch) -> Counter[str]:
    """Counts the datagrams from clients by their kind, and those to clients as "reply"."""
    counts: Counter[str] = Counter()
    send = house.world.send

    def count(data: bytes, sender: tuple[str, int], to: tuple[str, int]) -> None:
        if sender[0] == callers.HOST:
            kind = data[1] & ~messages.HIDDEN
            counts["broadcast" if to[0] == world.BROADCAST else NAMES[kind]] += 1
        elif to[0] == callers.HOST:
            counts["reply"] += 1
        send(data, sender, to)

    monkeypatch.setattr(house.world, "send", count)
    return counts


def test_clients_of_slow_boards_do_not_fill_their_radios_with_repetitions(
    house: Greenhouse, sent: Counter[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(world, "READ_MS", SLOW_READ_MS)
    timeline = house.world.timeline
    end = timeline.now + LOAD_MS

    def write(key: str) -> None:
        with Client(house.described.path) as client:
            while timeline.now < end:
                client.put(key, bytes(64))
                house.written += 1

    writers = [Caller(house.world, write, f"key-{number}") for number in range(CLIENTS)]
    while not all(writer.is_done for writer in writers):
        timeline.run_until(timeline.now + SETTLE_MS)

    for board in house.boards:
        waiting = (board.memory.left - board.radio_least) // DATAGRAM_BYTES
        assert 0 < waiting <= MAILBOX + ACKNOWLEDGEMENTS + 1  # a broadcast, or a client's probe
    assert house.written > 200
    assert sent["write"] + sent["read"] < 2 * house.written
    assert sent["broadcast"] < 5 * CLIENTS


def test_a_status_is_computed_once_for_all_copies_that_wait(
    house: Greenhouse, sent: Counter[str]
) -> None:
    house.world.air.lost = 0
    replies = []

    def ask(client: Client) -> Steps[None]:
        question = Each([1], messages.STATUS, b"", is_repeated=False)
        client._asks.ask(question)
        for _ in range(2):  # the second time as if the reply had been lost
            sent.clear()
            for _copy in range(3):
                client._asks.send(1, question)
            callers.sleep(SETTLE_MS)
            replies.append(sent["reply"])
        yield question

    def work() -> None:
        with Client(house.described.path) as client:
            client.statuses()
            callers.sleep(SETTLE_MS)
            client._run(ask(client))

    house.do(work)

    assert replies == [1, 1]


@pytest.mark.parametrize("house", [{}, BALLAST], indirect=True)
def test_a_status_that_has_to_load_its_code_takes_less_than_two_heartbeats(house):
    """Its imports alone take nearly one. test_turns.py checks that it delays no heartbeat."""
    house.world.air.lost = 0
    timeline, taken_ms = house.world.timeline, []

    def work():
        with Client(house.described.path) as client:
            for _ in range(5):
                callers.sleep(2 * loader.KEEP_MS)
                client.get("key/0")
                began = timeline.now
                assert client.statuses([client.leader])
                taken_ms.append(timeline.now - began)

    house.do(work)

    assert median(taken_ms) < 2 * house.described.heartbeat_ms


def crowd(house: Greenhouse, clients: int, sent: Counter[str]) -> int:
    """How many writes they get done in CROWD_MS, once all have found the leader."""
    timeline = house.world.timeline
    start = timeline.now + LOAD_MS
    house.written = 0
    timeline.at(start, sent.clear)

    def write(key: str) -> None:
        with Client(house.described.path, 30) as client:
            while timeline.now < start + CROWD_MS:
                client.put(key, bytes(64))
                house.written += start <= timeline.now < start + CROWD_MS

    writers = [Caller(house.world, write, f"key-{number}") for number in range(clients)]
    while not all(writer.is_done for writer in writers):
        timeline.run_until(timeline.now + SETTLE_MS)
    return house.written


def test_a_crowd_is_paced_and_neither_probes_nor_broadcasts_much(house, sent, monkeypatch):
    monkeypatch.setattr(world, "READ_MS", SLOW_READ_MS)

    of_many = crowd(house, 3 * CLIENTS, sent)

    # The reads are probes. By the seed, there are 0.17 to 0.31 for each write; without a pace, 2.7.
    assert sent["broadcast"] + sent["read"] < of_many / 2
    assert of_many > 0.7 * crowd(house, CLIENTS, sent)


def test_boards_serve_clients_while_their_poll_fails(tmp_path):
    house = Greenhouse(tmp_path, 3, {}, program=world.IN_WORLD.with_name("failing_poll.py"))
    try:
        house.write()
        house.world.timeline.run_until(house.world.timeline.now + LOAD_MS)
        house.is_over = True
        statuses = house.statuses()
    finally:
        house.end()

    assert house.written > 100 and not house.refused
    assert [(status["restarts"], status["term"]) for status in statuses.values()] == [(0, 1)] * 3
