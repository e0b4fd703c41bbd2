"""A board that has just started, and still applies a long log, holds nobody up."""

import pytest

from host_tools.client import Client
from host_tools.client.pending import Refused
from tests.boards import callers
from tests.boards.restarts import Restarting

pytestmark = pytest.mark.slow

ENTRIES = 1400  # the first member takes a snapshot after 1,511, and the last after 1,700


@pytest.fixture(scope="module")
def written(tmp_path_factory):
    made = Restarting(tmp_path_factory.mktemp("restarts"), ENTRIES)
    yield made
    made.end()


@pytest.fixture
def house(written):
    callers.take_over(written.world)
    return written


def follower_of(house, leader):
    return house.boards[leader.id % len(house.boards)]


def test_polls_take_no_longer_than_two_reads_and_cause_no_election(house):
    terms = {status["term"] for status in house.statuses().values()}

    status_ms, read_ms = house.poll(10)

    assert status_ms <= 2 * read_ms
    assert {status["term"] for status in house.statuses().values()} == terms


def test_a_start_is_quick_and_so_is_the_replay(house):
    board = follower_of(house, house.leader())

    assert house.restart(board) < 5000
    assert house.replay_rate(board) > 300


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


def test_after_a_power_cut_of_all_one_of_them_leads_though_each_is_slow(house):
    for board in house.boards:
        board.power_off()
        board.power_on()

    house.pass_time(12_000)

    assert house.cut(house.leader()) < 2500
    house.restart(next(board for board in house.boards if not board.is_on))


def test_a_snapshot_bounds_the_replay_long_before_the_ring_is_full(house):
    house.do(lambda: house.add(360))

    for status in house.statuses().values():
        flash = status["flash"]
        assert status["last"] - flash["snapshot"] < 400 and flash["written"] < flash["sectors"] / 2
