"""Nodes as child processes."""

from queue import Queue

from host_tools.config import cluster
from host_tools.device.messages.log_parser import parse
from host_tools.local.supervisor import Processes
from tests.support.processes.node_process import PATIENCE_S
from tests.support.project import projects


def test_an_unfinished_line_is_passed_on_apart_from_the_event_behind_it(tmp_path):
    projects.make(tmp_path, "print('starting', end='')", 1)
    config, lines = cluster.load(tmp_path / "cluster.toml"), Queue()

    with Processes(config, "cpython", lambda node, line: lines.put(line)) as processes:
        processes.start(1, options=["--app", str(tmp_path / "apps/mine.py")])
        first = [lines.get(timeout=PATIENCE_S) for _ in range(5)]

    assert parse(first[first.index("starting") + 1])
