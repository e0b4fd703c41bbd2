"""Runs an app's folder in the ways that should not differ: plain, deployed, and on a desk."""

import re
import shutil
import subprocess
import sys
import textwrap
import tomllib
from contextlib import contextmanager

from host_tools.config import boards
from host_tools.device import heaps
from host_tools.local.launcher import CPYTHON
from host_tools.toolchain import building
from tests.boards import deployed
from tests.boards.apps.corpus import SETTINGS
from tests.boards.board import RELEASED_HEAP
from tests.boards.world import HEAP, Board, World
from tests.support.processes.clusters import free_cluster
from tests.support.processes.node_process import Process
from tests.support.runner.needs import need_micropython

END = "done"
STEP_MS = 500
LONGEST_MS = 60_000


def write(folder, program, before="", after=""):
    """Write a program of corpus.py into `folder`/apps, with more lines around its main file."""
    main, *others = re.split(r"^--- (.+)\n", textwrap.dedent(program).lstrip("\n"), flags=re.M)
    files = {"mine.py": before + main + after, **dict(zip(others[::2], others[1::2]))}
    for path, text in files.items():
        file = folder / "apps" / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text, encoding="utf-8")
    building.forget()
    return folder / "apps"


def printed(text):
    """The lines of the app, before its last."""
    lines = [line for line in text.replace("\r", "").split("\n") if not line.startswith("[raft]")]
    assert END in lines, text
    return lines[: lines.index(END)]


def plain(apps):
    """As main.py of a board to which the folder was copied, and that has no node."""
    copy = shutil.copytree(apps, apps.with_name("copied"))
    (copy / "mine.py").rename(copy / "main.py")
    command = [*need_micropython(), "main.py"]
    environment = {"MICROPYPATH": ":.frozen:lib"}
    done = subprocess.run(command, cwd=copy, env=environment, capture_output=True, text=True)
    return printed(done.stdout + done.stderr)


@contextmanager
def board(apps, heap=HEAP, kind=deployed.KIND):
    """A deployed virtual board that is a cluster of its own, switched on."""
    app = {"name": "mine", **tomllib.loads(SETTINGS)}
    described = deployed.cluster(apps.parent, 1, app, kind_name=kind)
    if heap == RELEASED_HEAP:
        heaps.save(described, described.nodes[1], heaps.Measured(is_released=True))
    made = Board(World(1), 1, deployed.flash(described, 1), heap)
    made.environment["BOARD_RELEASED"] = "1" * (heap == RELEASED_HEAP)
    made.log.write_bytes(b"")  # of an earlier board in that folder
    made.power_on()
    try:
        yield made
    finally:
        made.power_off()


def until_printed(board, text):
    """All that the board has printed after it started, when that has the text."""
    timeline = board.world.timeline
    end = timeline.now + LONGEST_MS
    while text not in (said := board.log.read_text(encoding="utf-8")):
        assert timeline.now < end, said
        timeline.run_until(timeline.now + STEP_MS)
    return said[said.index("[raft]") :]


def on_board(apps, heap=HEAP, kind=deployed.KIND):
    with board(apps, heap, kind) as running:
        return printed(until_printed(running, f"\n{END}\n"))


def on_desk(apps, interpreter):
    if interpreter != CPYTHON:
        need_micropython()
    folder = apps.with_name(interpreter)
    folder.mkdir()
    file = free_cluster(folder / "cluster.toml", 1).path
    text = file.read_text(encoding="utf-8") + '[app]\nname = "lock"' + SETTINGS
    file.write_text(text + '[clock]\ntimezone = "UTC"\n', encoding="utf-8")
    arguments = ["--id", "1", "--cluster", str(file), "--interpreter", interpreter]
    command = [sys.executable, "-m", "host_tools.cli", "node", *arguments]
    process = Process([*command, "--app", str(apps / "mine.py")])
    try:
        process.until(lambda: END in process.lines or process.events("failure"))
        process.until(lambda: process.events("leader"))
    finally:
        status = process.end()
    assert status == 0, "\n".join(process.lines)
    return printed("\n".join(process.lines))


BOARD = frozenset(boards.load(deployed.KIND).config())


NODE = "from raft import Node\nnode = Node.from_config()\n"


SHOWING = """
import json, os
def text(path):
    try:
        with open(path) as file:
            return file.read().strip()
    except OSError:
        return None
paths = "/www/index.html", "gone/old.txt", "config.json", "config.json.old", "starts"
print("app:", json.dumps([text(path) for path in paths]))
starts = text("starts") or ""
with open("starts", "w") as file:
    file.write(starts + "+")
with open("config.json", "w") as file:
    file.write("changed by the app")
"""
