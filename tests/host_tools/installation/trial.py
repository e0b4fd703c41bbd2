"""What somebody tries who has just installed it, in an empty folder."""

import re
import shlex
import signal
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from host_tools.config.cluster import on_free_ports
from tests.boards.board import several
from tests.boards.several_boards import CHIP, Desk, Monitor
from tests.host_tools.installation.manual_path import block
from tests.host_tools.installation.ways import run
from tests.support.processes.node_process import Process
from tests.support.project.projects import NAIVE_PUMP
from tests.support.waiting import until

PATIENCE_S = 60.0
LIBRARY_HOST = "127.72.0.1"  # no other test binds it, so the guide's ports are free


def with_free_ports(text: str, path: Path, nodes: int) -> str:
    """The text of a cluster.toml with ports that nobody else uses."""
    members = on_free_ports(path, nodes).nodes.values()
    free = iter([port for member in members for port in (member.port, member.client_port)])
    return re.sub(r"port = \d+", lambda match: f"port = {next(free)}", text)


@contextmanager
def process(*command: str | Path, cwd: Path) -> Iterator[None]:
    with subprocess.Popen(command, cwd=cwd, stdout=subprocess.DEVNULL) as started:
        try:
            yield
        finally:
            started.terminate()


def try_demo(raftctl: Path, folder: Path) -> None:
    said = run(raftctl, "demo", "--seconds", "10", cwd=folder)
    assert said.endswith("\nlost: 0\n"), said


def try_manual(raftctl, folder):
    found = run(raftctl, "manual", "pull", "resistor", cwd=folder)  # reads every page
    assert "raftctl manual wiring" in found, found
    assert run(raftctl, "manual", "security", "rotation", cwd=folder).startswith("Rotation")


def try_library(raftctl, folder):
    """The guide's script, as the installed manual prints it, outlives one of its three nodes."""
    guide, python = run(raftctl, "manual", "library", cwd=folder), raftctl.with_name("python")
    script = block(guide, "import asyncio")
    (folder / "three_nodes.py").write_text(script.replace("127.0.0.1", LIBRARY_HOST), "utf-8")
    commands = re.findall(r"(?m)^    \$ python (.+)$", guide.replace("$PWD/", ""))
    make_key, *starts = map(shlex.split, commands[:4])
    run(python, *make_key, cwd=folder)
    lines = []

    def visits():
        return [line for line in lines if line.startswith("visit ")]

    nodes = [Process([python, "-u", *start], folder, lines) for start in starts]
    try:
        until(lambda: len(visits()) >= 6, lambda: lines)
        nodes.pop().end(signal.SIGKILL)
        before = len(visits())
        until(lambda: len(visits()) > before + 2, lambda: lines)
    finally:
        for node in nodes:
            node.end(signal.SIGKILL)
    assert len(set(visits())) == len(visits())


def try_cluster(raftctl: Path, folder: Path) -> None:
    """Three nodes, a value put and got."""
    run(raftctl, "init", "--desk", cwd=folder)
    file = folder / "cluster.toml"
    file.write_text(with_free_ports(file.read_text("utf-8"), file, 3), encoding="utf-8")
    with ExitStack() as nodes:
        for node in ("1", "2", "3"):
            nodes.enter_context(process(raftctl, "node", "--id", node, cwd=folder))
        began = time.monotonic()
        while subprocess.run([raftctl, "put", "lamp", "on"], cwd=folder).returncode:
            assert time.monotonic() - began < PATIENCE_S
        assert run(raftctl, "get", "lamp", cwd=folder) == "on\n"


def try_starter(call: Callable[..., str], folder: Path) -> None:
    """call(program, *words, status): runs "raftctl" or "python" in that empty folder."""
    call("raftctl", "init", "--desk", "--starter")
    assert "1 passed" in call("python", "-m", "pytest", "-p", "no:cacheprovider")
    call("python", "-c", "from raft import Node; from raft.requests import ClusterError")
    short = "simulate", "--seeds", "2", "--minutes", "2"
    assert "Nothing found." in call("raftctl", *short)

    (folder / "apps" / "pump.py").write_text(NAIVE_PUMP, "utf-8", newline="\r\n")
    said = call("raftctl", *short, "--pin", "26", status=1)
    found = re.search(r"(?s)(overlap at .*?)  Replay: (raftctl .*?)\n", said)
    assert found, said
    assert found[1] in call(*found[2].split(), status=1)


def try_boards(raftctl: Path, folder: Path) -> None:
    """Three blank boards, virtual ones, until one leads."""
    folder = folder / "with-boards"
    folder.mkdir()
    with several(folder, 3, CHIP, blank=True) as boards:
        desk = Desk(folder, boards, folder, [str(raftctl)])
        desk.init()
        desk.up()
        with Monitor(boards) as monitor:
            monitor.until(monitor.leaders)
