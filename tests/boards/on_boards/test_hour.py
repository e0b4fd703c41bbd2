"""Deployed boards on a virtual clock (boards/hour.py), and what is said of bad ones."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

from host_tools.local.supervisor import PROJECT
from host_tools.toolchain.memory import plan as memory
from host_tools.toolchain.symbols import Symbols
from tests.boards import deployed, hour
from tests.boards.watched import Watched
from tests.boards.world import Board, World

pytestmark = pytest.mark.slow

SECONDS = 5


@pytest.mark.parametrize("is_released", [False, True])
def test_boards_live_through_a_power_cut_and_a_burst_of_clients(tmp_path, is_released):
    figures = tmp_path / "figures.json"
    options = [
        "--minutes",
        "0.6",
        "--seed",
        "3",
        "--nodes",
        "3",
        "--pace",
        "20",
        "--json",
        str(figures),
        *["--released"] * is_released,
    ]

    done = subprocess.run(
        [sys.executable, "-m", "tests.boards.hour", *options],
        cwd=PROJECT, capture_output=True, text=True, timeout=300,
    )  # fmt: skip

    assert done.returncode == 0, done.stdout + done.stderr
    told = json.loads(figures.read_text())
    assert told["boards.hour.acknowledged"] > 100 + hour.BURST
    assert told["boards.hour.restarts"] >= 1
    assert (
        0
        < told["boards.hour.most_bytes"]
        < told["boards.hour.heap_bytes"]
        <= memory.HEAP + 100 + 13_312 + memory.GAIN * is_released
    )


def life(folder: Path) -> list[str]:
    """What two boards say in some seconds."""
    folder.mkdir()
    described = deployed.cluster(folder, 2, {})
    world = World(7)
    boards = [Board(world, node, deployed.flash(described, node)) for node in described.nodes]
    for board in boards:
        board.power_on()
    world.timeline.run_until(SECONDS * 1000)
    for board in boards:
        board.power_off()
    return [board.log.read_text() for board in boards]


def test_a_seed_decides_all_that_boards_do(tmp_path: Path) -> None:
    first, second = life(tmp_path / "first"), life(tmp_path / "second")

    assert sum(said.count(" leader last=") for said in first) == 1
    assert all(" stat " in said for said in first)
    assert [without_heap(said) for said in first] == [without_heap(said) for said in second]


def without_heap(said: str) -> list[str]:
    # Where things lie in a process, and so what a collection takes for a pointer, is chance.
    return [word for word in said.split() if not word.startswith("heap=")]


def test_a_board_that_has_failed_and_had_too_little_memory_is_told(tmp_path: Path) -> None:
    board = Board(World(1), 1, tmp_path / "node-1.flash")
    watched = Watched(board, Symbols({}, ["no %s is left"]))
    event = "[raft] n1 %07d %s\n"
    board.log.write_text(event % (1000, "leader last=1 term=1") + event % (2000, "stat heap=9"))
    memory = Path(f"{board.flash}.memory")
    memory.write_text("111999 36875 95000 96000 0 36875 0")
    watched.look()
    assert watched.elections == 1 and not watched.problems

    with board.log.open("a") as log:
        log.write(event % (3000, "reset error=StoreError:_~0|room~"))
    memory.write_text("148016 0 96000 110700 0 0 36017")
    watched.look()
    memory.write_text("111999 36875 95000 96000 0 36875 0")  # of its next life
    watched.look()

    assert watched.problems == [
        "node 1: reset error=StoreError:_no_room_is_left",
        "node 1: its heap has grown by 36017 bytes, to 148016",
        "node 1: its radio is deaf, with 0 bytes left",
    ]
