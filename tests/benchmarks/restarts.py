"""What is slow on a chip: a start, a failover beside a board that has just started, a status.

Three deployed boards in virtual time, which charges for the flash as emulated chips do.
"""

import statistics
import tempfile
from pathlib import Path

from tests.boards import callers
from tests.boards.restarts import Restarting

ENTRIES = 1450  # just before a snapshot is due
CUTS = 8
POLLS = 10


def measure() -> dict[str, float]:
    with tempfile.TemporaryDirectory(prefix="raft-restarts-") as folder:
        house = Restarting(Path(folder), ENTRIES)
        try:
            return _figures(house)
        finally:
            house.end()
            callers.give_back()


def _figures(house: Restarting) -> dict[str, float]:
    status_ms, read_ms = house.poll(POLLS)
    board = house.boards[house.leader().id % len(house.boards)]
    start_ms = house.restart(board)
    rate = house.replay_rate(board)
    failovers = []
    for _ in range(CUTS):  # each while the board that was cut before applies its log
        leader = house.leader()
        house.restart(board)
        failovers.append(house.cut(leader))
        house.restart(board := leader)
        house.replay_rate(board)
    return {
        "restarts.status_ms": status_ms,
        "restarts.read_ms": read_ms,
        "restarts.power_on_to_follower_ms": start_ms,
        "restarts.replayed_per_second": rate,
        "restarts.failover_ms.median": statistics.median(failovers),
        "restarts.failover_ms.worst": max(failovers),
    }
