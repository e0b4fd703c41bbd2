"""What a program takes of a board's heap: five deployed boards, and a store that gets full.

    python -m tests.boards.fill [everything shared_settings ...]

Time is virtual (world.py). The leader's heap is what counts: it has the most in it.
"""

import argparse
import json
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

from host_tools.client import Client, ClusterError
from host_tools.config.model import BOTH, WIFI
from host_tools.local.supervisor import PROJECT
from tests.boards import callers, deployed
from tests.boards.board import RELEASED_HEAP
from tests.boards.callers import Caller
from tests.boards.radio import boards_of
from tests.boards.watched import Watched
from tests.boards.world import SCARCE_HEAP, World
from tests.support.options import write_figures

NODES = 5
SEED = 1
START_MS = 5000
KEY, VALUE = "key-%03d", b"." * 93
PAUSE_MS = 50  # between two writes
SETTLE_MS = 3000
FULL_LOOKS = 5  # An app's own writes can hide a small store's keys from a single look.
OWN = 4400  # bytes in use before the node comes (micropython/memory.py)

APPS = ("leader_led", "lock", "shared_settings", "traffic_light", "everything")


class Filled(NamedTuple):
    """Of the leader, in bytes. idle: in use before anything was written; full: with as many keys as
    it takes; most: at any time, and of any board. all: that they had for it."""

    idle: int
    full: int
    most: int
    all: int


class Failed(Exception):
    """A board that had too little memory, with what it said."""


def filled(app: str, heap: str = SCARCE_HEAP) -> Filled:
    """What becomes of boards with that program. In a process of its own, for the clients of one
    that calls `fill` live in that world for good."""
    with tempfile.TemporaryDirectory(prefix="raft-fill-") as folder:
        figures = Path(folder, "figures.json")
        command = [sys.executable, "-m", "tests.boards.fill", app, "--heap", heap]
        done = subprocess.run(
            [*command, "--json", str(figures)], cwd=PROJECT, capture_output=True, text=True
        )
        if done.returncode:
            raise Failed(done.stdout + done.stderr)
        told = json.loads(figures.read_text(encoding="utf-8"))
    return Filled(*(told[f"{app}.{name}"] for name in Filled._fields))


def fill(app: str, heap: str, link: str = WIFI) -> Filled:
    """See `filled`. Raises AssertionError if a board fails."""
    with tempfile.TemporaryDirectory(prefix="raft-fill-") as folder:
        deployed.link_programs(Path(folder))
        settings = deployed.settings_of(app) if app else {}
        described = deployed.cluster(Path(folder), NODES, settings, link)
        if heap == RELEASED_HEAP:
            deployed.released(described)
        symbols = deployed.build(described, 1).symbols
        world = World(SEED)
        boards = [Watched(board, symbols) for board in boards_of(world, described, heap)]
        for watched in boards:
            watched.board.power_on()
        try:
            callers.take_over(world)
            return _live(world, boards, described.path)
        finally:
            for watched in boards:
                watched.board.power_off()


def _live(world: World, boards: list[Watched], file: Path) -> Filled:
    found: list[int] = []

    def look() -> None:
        for watched in boards:
            watched.look()
            assert not watched.problems, (watched.problems, watched.last_words())
        found.append(max(watched.memory.lives for watched in boards))

    def write() -> None:
        with Client(file) as client:
            client.put("first", b"")
            callers.sleep(SETTLE_MS)
            look()
        fill_up(file)
        for _ in range(FULL_LOOKS):
            callers.sleep(SETTLE_MS)
            look()

    world.timeline.run_until(START_MS)
    caller = Caller(world, write)
    while not caller.is_done:
        world.timeline.run_until(world.timeline.now + SETTLE_MS)
    memories = [watched.memory for watched in boards]
    most = max(memory.most for memory in memories)
    return Filled(found[0], max(found[1:]), most, memories[0].all)


def fill_up(file: Path) -> None:
    """Write as many keys as the cluster of that file takes."""
    with Client(file) as client:
        number = 0
        while has_room(client, KEY % number):
            number += 1
            callers.sleep(PAUSE_MS)


def has_room(client: Client, key: str) -> bool:
    """Whether it could be written."""
    try:
        client.put(key, VALUE)
    except ClusterError as e:
        assert "the store is full" in str(e)
        return False
    return True


def main() -> None:
    parser = argparse.ArgumentParser(description="What a program takes of a board's heap")
    parser.add_argument("apps", nargs="*", default=APPS, metavar="APP", help="of " + " ".join(APPS))
    parser.add_argument("--heap", default=SCARCE_HEAP, help=f"{RELEASED_HEAP}: as after `up`")
    parser.add_argument("--link", choices=(WIFI, BOTH), default=WIFI)
    parser.add_argument("--json", type=Path, help="write all figures there")
    options = parser.parse_args()
    figures = {}
    print(f"{'program':>16} {'idle':>8} {'full':>8} {'most':>8}")
    for app in options.apps:
        found = fill(app, options.heap, options.link)
        print(f"{app:>16} " + " ".join(f"{figure:>8}" for figure in found[:3]), flush=True)
        figures |= {f"{app}.{name}": figure for name, figure in found._asdict().items()}
    write_figures(figures, options.json)


if __name__ == "__main__":
    main()
