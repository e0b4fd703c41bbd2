"""A cluster of boards with PSRAM holds a store that is many times a plain ESP32's."""

import random
from collections.abc import Iterator
from pathlib import Path

import pytest

from host_tools.client import Client, ClusterError
from host_tools.ops.memory import capacity
from tests.boards import callers
from tests.boards.board import PSRAM_HEAP
from tests.boards.greenhouse import Greenhouse

pytestmark = pytest.mark.slow

KB = 1024
KEYS, VALUE_BYTES = 205, 500


@pytest.fixture
def house(tmp_path: Path) -> Iterator[Greenhouse]:
    made = Greenhouse(tmp_path, 3, {}, PSRAM_HEAP, kind="esp32_psram")
    yield made
    made.end()


def test_the_heap_is_widened_so_that_idle_collections_come_before_it_is_full(house):
    house.statuses()

    assert all(board.memory.heap > 900 * KB for board in house.boards)


def test_100_kb_outlive_snapshots_a_power_cut_and_a_board_that_was_off(house: Greenhouse) -> None:
    file, dice = house.described.path, random.Random(1)
    written: dict[str, bytes] = {}

    def write_all() -> None:
        with Client(file) as client:
            for number in range(KEYS):
                key = f"key-{number:03}"
                written[key] = dice.randbytes(VALUE_BYTES)
                client.put(key, written[key])

    def check_every_copy() -> None:
        with Client(file, 60) as client:
            assert {key: client.get(key) for key in client.keys("key-")} == written
            commit = max(status["commit"] for status in client.statuses().values())
            while sum(status["applied"] >= commit for status in client.statuses().values()) < 3:
                callers.sleep(500)
            for node in house.described.nodes:
                client.transfer(node)  # a leader answers from its own copy
                assert {key: client.get(key, node) for key in written} == written

    house.do(write_all)
    assert sum(map(len, written.values())) >= 100 * KB

    # More than the log's partition holds, so the nodes must compact it by themselves, and the
    # board that is off must get a snapshot.
    absent = house.boards[2]
    missed_from = house.statuses()[absent.id]["commit"]
    absent.power_off()
    for _ in range(8):
        house.do(write_all)
    assert all(told["flash"]["snapshot"] > missed_from for told in house.statuses().values())
    absent.power_on()
    house.do(check_every_copy)

    for node in house.described.nodes:
        house.do(lambda node=node: capacity.compact(house.described, node))
    for board in house.boards:
        board.power_off()
    for board in house.boards:
        board.power_on()
    house.do(check_every_copy)

    statuses = house.statuses()
    assert [board.ends for board in house.boards] == [[], [], []]
    assert [told["state"][1] for told in statuses.values()] == [128 * KB] * 3
    assert min(told["flash"]["snapshot"] for told in statuses.values()) > 9 * KEYS

    def overfill() -> None:
        with Client(file) as client, pytest.raises(ClusterError, match="store is full"):
            for number in range(KEYS):
                client.put(f"more-{number}", bytes(VALUE_BYTES))

    house.do(overfill)
