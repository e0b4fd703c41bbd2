"""Deployed boards keep room in their heap: they collect in time, and take long values."""

import pytest

from host_tools.client import Client
from tests.benchmarks import garbage
from tests.boards import callers
from tests.boards.greenhouse import Greenhouse
from tests.boards.world import SCARCE_HEAP

pytestmark = pytest.mark.slow


def test_a_leader_collects_between_writes_and_seldom_when_idle() -> None:
    told = garbage.measure()

    assert 1 <= told["garbage.collections_per_second.idle"] <= 8
    assert 0.5 <= told["garbage.collections_per_write"] <= 1.5


def test_the_longest_value_is_taken_after_any_pause(tmp_path) -> None:
    house = Greenhouse(tmp_path, 3, {}, SCARCE_HEAP)
    values = [bytes([i]) * 1024 for i in range(3)]
    found = []

    def write() -> None:
        with Client(house.described.path) as client:
            for value, pause_ms in zip(values, (0, 40_000, 0), strict=True):
                client.put("k" * 64, value)
                callers.sleep(pause_ms)
                found.append(client.get("k" * 64))

    try:
        house.do(write)
    finally:
        house.end()

    assert found == values
    assert not any(board.ends or "Error" in board.log.read_text() for board in house.boards)
