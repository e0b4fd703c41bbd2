"""A board that has just started, and still applies a long log, holds nobody up."""

from itertools import pairwise

import pytest

from host_tools.client import Client
from host_tools.client.transport.pending import Refused
from host_tools.config.cluster import PORT
from tests.boards import callers
from tests.boards.board import HEAP, RELEASED_HEAP
from tests.boards.restarts import ENTRY_BYTES, Restarting

pytestmark = pytest.mark.slow

SPARE = 120  # entries that the tests add to a log, before a snapshot is due
# Then an entry takes 6 ms to replay, as on an emulated chip of a busy computer.
SLOW_REPLAY = {"WORLD_RECORD_BYTE_US": "30"}


def with_long_logs(folder, heap):
    made = Restarting(folder, heap)
    made.log_entries(made.fill_store() - SPARE)
    yield made
    made.end()


@pytest.fixture(scope="module")
def written(tmp_path_factory):
    yield from with_long_logs(tmp_path_factory.mktemp("restarts"), HEAP)


@pytest.fixture(scope="module")
def polled(tmp_path_factory):
    """As `up` installs them. Beside Bluetooth's memory and a full store, no status stays loaded."""
    yield from with_long_logs(tmp_path_factory.mktemp("polled"), RELEASED_HEAP)


@pytest.fixture
def fresh(tmp_path):
    made = Restarting(tmp_path)
    yield made
    made.end()


@pytest.fixture
def house(written):
    callers.take_over(written.world)
    return written


def follower_of(house, leader):
    return house.boards[leader.id % len(house.boards)]


def test_polls_take_no_longer_than_two_reads_and_cause_no_election(polled):
    callers.take_over(polled.world)
    terms = {status["term"] for status in polled.statuses().values()}

    status_ms, read_ms = polled.poll(40)  # The medians of ten differ by a quarter.

    assert status_ms <= 2 * read_ms
    assert {status["term"] for status in polled.statuses().values()} == terms


def test_a_start_is_quick_and_so_is_the_replay(polled):
    callers.take_over(polled.world)
    board = follower_of(polled, polled.leader())

    assert polled.restart(board) < 5000
    assert polled.replay_rate(board) > 300


def test_the_board_that_replays_lets_the_other_one_win(house):
    for _ in range(5):
        leader = house.leader()
        board = follower_of(house, leader)
        house.restart(board)
        house.pass_time(400)  # the leader logs its table now, and both followers must have that
        start = len(board.log.read_text())
        leader.power_off()

        house.pass_time(1500)

        assert house.leader() is not board
        assert "candidate" not in [event.what for event in house.events(board, start)]
        house.restart(leader)
        house.replay_rate(leader)


def test_it_hands_over_if_it_is_made_leader_all_the_same(house):
    board = follower_of(house, house.leader())
    house.restart(board)
    start = len(board.log.read_text())
    took = []

    def transfer_and_write():
        with Client(house.described.path) as client:
            while True:  # until the leader's next check has heard it
                try:
                    client.transfer(board.id)
                    break
                except Refused:
                    callers.sleep(100)
            began = house.now
            client.add("n")
            took.append(house.now - began)

    house.do(transfer_and_write)

    # It may lead again later, if a copy of the client's request reaches its successor.
    events = [event.what for event in house.events(board, start)]
    assert "follower" in events[events.index("leader") :] and took[0] < 1000


def test_after_a_blackout_with_the_longest_logs_one_leader_serves(fresh):
    fresh.log_entries(fresh.fill_store() - 20)
    assert min(fresh.backlogs()) > 900
    starts = [len(board.log.read_text()) for board in fresh.boards]

    took_ms = fresh.blackout()
    fresh.pass_time(3000)

    events = [e.what for one in zip(fresh.boards, starts) for e in fresh.events(*one)]
    assert events.count("leader") == 1
    assert took_ms < 7000
    fresh.log_entries(240)
    fresh.pass_time(15_000)
    assert max(fresh.backlogs()) < 400  # Each has written a snapshot, so no log gets longer.


def test_a_leader_that_replays_the_longest_log_slowly_keeps_up_its_heartbeats(fresh, monkeypatch):
    fresh.log_entries(fresh.fill_store() - 20)
    starts = [len(board.log.read_text()) for board in fresh.boards]
    sent = {board.host: [] for board in fresh.boards}
    send = fresh.world.send

    def note_and_send(data, sender, to):
        if to[1] == PORT:
            sent[sender[0]].append(fresh.now)
        send(data, sender, to)

    monkeypatch.setattr(fresh.world, "send", note_and_send)
    for board in fresh.boards:
        board.environment |= SLOW_REPLAY

    assert fresh.blackout() > 8000  # So the replay was slow.

    events = [e.what for one in zip(fresh.boards, starts) for e in fresh.events(*one)]
    assert events.count("leader") == 1
    times = sent[fresh.leader().host]
    replaying = [time for time in times if time > times[-1] - 4000]
    assert max(b - a for a, b in pairwise(replaying)) < fresh.described.election_ms[0]


def test_a_small_store_keeps_its_log_short_for_little_wear(fresh):
    for _ in range(12):
        fresh.log_entries(100)
        assert max(fresh.backlogs()) < 220

    assert fresh.blackout() < 3500
    for status in fresh.statuses().values():
        assert status["flash"]["written"] <= 1200 // 70  # sectors


def test_snapshots_of_a_full_store_take_about_as_much_flash_as_its_entries(fresh):
    entries = 3 * fresh.fill_store()
    before = fresh.status()["flash"]["written"]

    fresh.log_entries(entries)

    sectors = fresh.status()["flash"]["written"] - before
    assert sectors * 4096 < 2.3 * entries * ENTRY_BYTES
