"""How often the leader of three deployed boards collects garbage while nobody waits for it.

Time is virtual; how long a collection takes is told in loop turns (support/portable/turns.py). A
chip needs fewer: here the heap also holds what stands in for its hardware. There, `stat` tells the
longest.
"""

import re
import statistics
import tempfile
from pathlib import Path

from host_tools.client import Client
from host_tools.local.supervisor import PROJECT
from tests.boards import callers
from tests.boards.greenhouse import Greenhouse
from tests.boards.world import SCARCE_HEAP

IDLE_S = 10
WRITES = 100
# Runs before the node does, behind what measures a turn
TIMED = b"""
import gc, sys

class Timed:
    us = min([turn_us() for _ in range(3)])
    mem_alloc, mem_free, threshold = gc.mem_alloc, gc.mem_free, gc.threshold

    def collect():
        begun = time.ticks_us()
        gc.collect()
        print("collected in", int(time.ticks_diff(time.ticks_us(), begun) / Timed.us))

sys.modules["gc"] = Timed
"""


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
        boot = (PROJECT / "tests" / "support" / "portable" / "turns.py").read_bytes() + TIMED
        house = Greenhouse(Path(folder), 3, {"boot.py": boot}, SCARCE_HEAP)
        try:
            house.do(lambda: use(house.described.path))
        finally:
            house.end()
            callers.give_back()
        said = "".join(board.log.read_text() for board in house.boards)
    loops = [int(found) for found in re.findall(r"collected in (\d+)", said)]
    return {
        "garbage.collection_loops.p50": statistics.median(loops),
        "garbage.collection_loops.longest": max(loops),
        "garbage.collections_per_second.idle": (counts[1] - counts[0]) / IDLE_S,
        "garbage.collections_per_write": (counts[2] - counts[1]) / WRITES,
    }
