"""How often the leader of three deployed boards collects garbage while nobody waits for it.

Time is virtual, and a collection takes none of it: how long one takes, a board's `stat` tells.
"""

import tempfile
from pathlib import Path

from host_tools.client import Client
from tests.boards import callers
from tests.boards.greenhouse import Greenhouse
from tests.boards.world import SCARCE_HEAP

IDLE_S = 10
WRITES = 100


def measure() -> dict[str, float]:
    counts: list[int] = []

    def use(file: Path) -> None:
        with Client(file) as client:

            def count() -> None:
                counts.append(client.statuses([client.leader])[client.leader]["gc"])

            client.put("k", b"")
            count()
            callers.sleep(1000 * IDLE_S)
            count()
            for _ in range(WRITES):
                client.put("k", bytes(63))
            count()

    with tempfile.TemporaryDirectory(prefix="raft-garbage-") as folder:
        house = Greenhouse(Path(folder), 3, {}, SCARCE_HEAP)
        try:
            house.do(lambda: use(house.described.path))
        finally:
            house.end()
            callers.give_back()
    return {
        "garbage.collections_per_second.idle": (counts[1] - counts[0]) / IDLE_S,
        "garbage.collections_per_write": (counts[2] - counts[1]) / WRITES,
    }
