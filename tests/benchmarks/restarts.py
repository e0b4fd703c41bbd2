"""What is slow on a chip: a start, a failover beside a board that has just started, a status.

Three deployed boards in virtual time, which charges for the flash as emulated chips do. The longest
log is that of a full store, with the shortest commands. Short logs cost snapshots, and so wear.
"""

import statistics
import tempfile
from pathlib import Path

from tests.boards import callers
from tests.boards.restarts import Restarting

ENTRIES = 2400  # for the wear: two snapshots of a full store
SPARE = 160  # entries that the failovers add to a log, before a snapshot is due
CUTS = 8
POLLS = 10


def measure() -> dict[str, float]:
    with tempfile.TemporaryDirectory(prefix="raft-restarts-") as folder:
        house = Restarting(Path(folder))
        try:
            figures = {"restarts.commands_per_erase.small_store": _commands_per_erase(house)}
            house.log_entries(house.fill_store() - SPARE)
            figures |= _figures(house) | {"restarts.blackout_ms": house.blackout()}
            return figures | {"restarts.commands_per_erase.full_store": _commands_per_erase(house)}
        finally:
            house.end()
            callers.give_back()


def _commands_per_erase(house: Restarting) -> float:
    before = house.status()["flash"]["written"]
    house.log_entries(ENTRIES)
    return ENTRIES / float(house.status()["flash"]["written"] - before)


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
