"""Makes a simulated board one of a kind."""

from dataclasses import replace
from pathlib import Path
from typing import Any

from host_tools.config import boards
from host_tools.config.cluster import Cluster
from host_tools.config.partitions import RAFT
from host_tools.config.target import Target
from host_tools.local.launcher import imitates_board
from host_tools.simulation.board import Board
from host_tools.simulation.flash import Flash
from host_tools.toolchain.memory import plan
from host_tools.virtual.hardware.specs import COMPUTER, Spec

# Of the key `board`. The status LED and the button would pass for the app's pins.
SETTINGS = "watchdog_ms", "txpower", "cpu_mhz"


def fit(
    board: Board, kind: boards.Board, cluster: Cluster, config: dict[str, Any]
) -> dict[str, Any]:
    """Give it that kind's chip and log, and return its configuration as `deploy` completes it.

    Nothing is linked, so the room for keys is the one beside an app that leaves enough heap.
    """
    kind = kind.with_settings(cluster.settings_of(board.member))
    board.spec, board.has_small_heap = kind.spec, not kind.has_psram
    if not board.member.board and not imitates_board(cluster, board.member, Path()):
        board.spec = Spec(COMPUTER)
    settings = {key: value for key, value in kind.config().items() if key in SETTINGS}
    if board.member.is_client:
        return config | {"board": settings | config["board"]}
    board.flash = Flash(kind.partition(RAFT).size // 1024, board.random)
    if kind.has_psram:
        return config | {"board": settings, "state_kb": kind.state_kb}
    memory = replace(plan.for_board(Target.parse(kind.config())), chosen_kb=cluster.room_kb)
    return config | {"board": settings} | memory.store_config()
