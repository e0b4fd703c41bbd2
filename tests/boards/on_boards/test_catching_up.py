"""A deployed board with the largest program and a full store comes back, while writes go on."""

import pytest

from host_tools.client import Client
from tests.boards import callers, deployed
from tests.boards.fill import KEY, VALUE, fill_up
from tests.boards.greenhouse import Greenhouse
from tests.boards.watched import Watched
from tests.boards.world import SCARCE_HEAP

pytestmark = pytest.mark.slow

SIZE = 200  # of a value: 1,100 of them fill the ring
AFTERWARDS = 200  # writes


@pytest.mark.parametrize(("missed", "snapshots"), [(100, 0), (1100, 1)])
def test_by_entries_or_by_a_snapshot(tmp_path, missed, snapshots) -> None:
    deployed.link_programs(tmp_path)
    house = Greenhouse(tmp_path, 3, {}, SCARCE_HEAP, "everything", is_measured=True)
    symbols = deployed.build(house.described, 1).symbols
    boards = [Watched(board, symbols) for board in house.boards]
    found = []

    def write() -> None:
        with Client(house.described.path) as client:
            client.put("hot", bytes(SIZE))
            away = next(board for board in house.boards if board.id != client.leader)
            away.power_off()
            fill_up(house.described.path)
            for number in (1, 2, 3):  # room for what is written over
                client.delete(KEY % number)
            for number in range(missed + AFTERWARDS):
                if number == missed:
                    away.power_on()
                client.put("hot", (b"%d" % number).ljust(SIZE))
            last = client.statuses([client.leader])[client.leader]["applied"]
            while client.statuses([away.id])[away.id]["applied"] < last:
                callers.sleep(1000)
            found.extend(client.local(key, away.id).value for key in ("hot", KEY % 0))

    try:
        house.do(write)
    finally:
        house.end()

    for watched in boards:
        watched.look()
        assert not watched.problems, watched.last_words()
    assert (int(found[0]), found[1]) == (missed + AFTERWARDS - 1, VALUE)
    assert sum(watched.snapshots for watched in boards) == snapshots
