"""Export and import on deployed boards without PSRAM, whose heap can't grow."""

from collections import deque
from pathlib import Path
from unittest.mock import patch

import pytest

from host_tools.client import Client, operations
from host_tools.ops.backup.fencing import GAP
from host_tools.toolchain import building
from tests.boards import callers
from tests.boards.callers import Caller
from tests.boards.greenhouse import Greenhouse
from tests.boards.world import SCARCE_HEAP
from tests.support.clients.backups import AWKWARD, Sequence, raftctl, values_in, values_of

pytestmark = pytest.mark.slow

FILLING = {b"fill/%02d" % i: b"." * 20 for i in range(30)}
PLAN = b"1 6-22 30"  # looks like a held lock
PAUSE_MS = 20  # between two writes


def export_under_writes(house: Greenhouse, file: Path) -> None:
    cluster, sequence = house.described.path, Sequence(20)

    def write() -> None:
        with Client(cluster) as client:
            while not house.is_over:
                sequence.write(client)
                callers.sleep(PAUSE_MS)

    def singly(asks, missing, get_next=operations.get_next):
        return get_next(asks, deque([missing.popleft()]))

    def export() -> None:
        with Client(cluster) as client:
            for key, value in (AWKWARD | FILLING).items():
                client.put(key, value)
            client.put("alive", "up", ttl_s=600)
            client.put("plan", PLAN)
            client.lock("pump", "script", 600)
            Caller(house.world, write)
            callers.sleep(2000)
            assert not sequence.has_been(values_of(client))  # so this test can see a torn read
        before = len(sequence.states)
        raftctl(cluster, "export", "--output", batched := file.with_name("batched.json"))
        assert sequence.has_been(values_in(batched.read_bytes()), before)
        before = len(sequence.states)
        with patch.object(operations, "get_next", singly):  # as slowly as from a larger store
            raftctl(cluster, "export", "--output", file)
        house.is_over = True
        assert len(sequence.states) - before > 30  # twice what a board remembers
        assert sequence.has_been(values_in(file.read_bytes()), before)
        callers.sleep(1000)

    house.do(export)


def import_again(house: Greenhouse, file: Path) -> None:
    def restore() -> None:
        with Client(house.described.path) as client:
            assert client.keys() == []
            raftctl(house.described.path, "import", file)
            restored = values_of(client)
            assert client.ttls() == {"alive": 600}
            assert client.lock("pump", "another", 600)[0] == GAP + 2
        assert restored == values_in(file.read_bytes()) | {b"pump": b"%d" % (GAP + 1)}
        assert restored[b"plan"] == PLAN
        assert (AWKWARD | FILLING).items() <= restored.items()

    house.do(restore)


def test_export_under_writes_and_import_into_erased_boards_give_the_same_keys(tmp_path) -> None:
    for step in (export_under_writes, import_again):
        folder = tmp_path / step.__name__
        folder.mkdir()
        house = Greenhouse(folder, 3, {}, SCARCE_HEAP)
        try:
            step(house, tmp_path / "keys.json")
            assert not any(board.ends for board in house.boards), house.said()
            assert "MemoryError" not in house.said()
        finally:
            house.end()
    building.forget()
