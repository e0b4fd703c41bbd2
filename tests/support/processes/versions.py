"""Nodes and clients as processes, each of this checkout or of the last release."""

import ast
import os
import select
import shutil
import subprocess
import sys
import threading
from collections import defaultdict
from collections.abc import Iterator
from concurrent.futures import Future
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from host_tools.client import Client, ClusterError, Watch
from host_tools.config.cluster import LOOPBACK, Cluster, flash_kb_needed, on_free_ports
from host_tools.local import launcher
from host_tools.local.supervisor import PROJECT, Processes
from tests.support.processes.clusters import write
from tests.support.waiting import PATIENCE_S, until

KB = 1024
STATE_KB = 16
POLL_S = 0.3  # for a status
PROGRAMS = Path(__file__).with_name("programs")


class Nodes(Processes):
    """A cluster whose nodes each have their own version, app and capacity.

    lines: by node, what it has printed. client: of this checkout.
    """

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.lines: dict[int, list[str]] = defaultdict(list)
        super().__init__(
            cluster, launcher.CPYTHON, lambda node, line: self.lines[node].append(line)
        )
        self.client = Client(cluster.path, PATIENCE_S)
        self._commands: dict[int, list[str]] = {}

    def command(self, node: int) -> list[str]:
        return self._commands[node]

    def file_for(self, name: str, state_kb: int = 0) -> Path:
        """Write a cluster file for one process."""
        own = replace(self.cluster, path=self.cluster.path.with_name(f"{name}.toml"))
        own = replace(own, broadcast=(LOOPBACK,))
        if state_kb:
            own = replace(own, state_kb=state_kb, flash_kb=flash_kb_needed(state_kb))
        own.path.write_text(own.to_toml(), encoding="utf-8")
        return own.path

    def environment(self, source: Path) -> dict[str, str]:
        """What makes a process import the version in that folder, wherever it starts."""
        variables = {"PYTHONPATH": str(source), "PYTHONSAFEPATH": "1"}
        return variables if source == PROJECT else variables | {"PYTHONDONTWRITEBYTECODE": ""}

    def run(self, *nodes: int, source: Path = PROJECT, app: str = "", state_kb: int = 0) -> None:
        """Start or restart these nodes, and wait until they reply. app: its code."""
        for node in nodes:
            if node in self.nodes:
                self.kill(node)
            file = self.file_for(f"node-{node}", state_kb)
            command = [sys.executable, "-m", "host_tools.cli", "node", "--id", str(node)]
            command += ["--cluster", str(file)]
            if app:
                main = file.parent / f"app-{node}" / "mine.py"
                main.parent.mkdir(exist_ok=True)
                main.write_text(app, encoding="utf-8")
                command += ["--app", str(main)]
            self._commands[node] = command
            self.start(node, self.environment(source))
        until(lambda: self.ended() or all(map(self.status, nodes)))
        assert not self.ended(), self.lines

    def wipe(self) -> None:
        """Kill all nodes, and delete their state."""
        for node in self.nodes:
            self.kill(node)
            shutil.rmtree(launcher.state_folder(self.cluster, node))

    def status(self, node: int) -> dict[str, Any]:
        """Empty if the node doesn't reply."""
        with Client(self.cluster.path, POLL_S) as client:
            return client.statuses([node]).get(node, {})

    def field(self, node: int, name: str) -> Any:
        """Of the node's status; it waits for a reply."""
        return self.client.statuses([node])[node][name]

    def let_run(self, node: int, ms: int) -> None:
        """Wait until that much time has passed on the node's own clock."""
        end_ms = self.field(node, "uptime_ms") + ms
        until(lambda: self.field(node, "uptime_ms") > end_ms)

    def printed(self, text: str, *nodes: int) -> list[str]:
        """The lines of these nodes, or of all, that contain `text`."""
        return [line for n in nodes or list(self.lines) for line in self.lines[n] if text in line]

    def lead(self, node: int) -> None:
        def leads() -> bool:
            with suppress(ClusterError):
                self.client.transfer(node)
            return self.status(node).get("role") == "leader"

        until(leads, lambda: {id: (self.status(id), self.lines[id][-20:]) for id in self.nodes})

    def catch_up(self, *nodes: int) -> None:
        """Wait until these nodes have applied all that is committed."""
        for node in nodes:
            self.client.get("?", node)

    def compact(self, *nodes: int) -> None:
        """Write until each of these nodes has a snapshot of all that was committed before."""
        self.catch_up(*nodes)
        applied = max(self.field(node, "applied") for node in nodes)

        def is_compacted() -> bool:
            for _ in range(10):
                self.client.put("filler", b"x" * 1000)
            return all(self.field(node, "flash")["snapshot"] >= applied for node in nodes)

        until(is_compacted)
        self.client.delete("filler")

    def converge(self, limit: int) -> None:
        """Wait until all nodes report the same `state`, with that limit in bytes."""

        def is_same() -> bool:
            states = [self.status(node).get("state", [0, 0]) for node in self.nodes]
            return states[0][1] == limit and states.count(states[0]) == len(states)

        until(is_same)


@contextmanager
def cluster_of(count: int, folder: Path, **settings: Any) -> Iterator[Nodes]:
    """No node runs yet. settings: of `Cluster`."""
    settings = {"state_kb": STATE_KB} | settings
    settings["flash_kb"] = flash_kb_needed(settings["state_kb"])
    cluster = replace(on_free_ports(folder / "cluster.toml", count), **settings)
    write(cluster)
    with Nodes(cluster) as nodes, nodes.client:
        yield nodes
        assert not nodes.ended() and not nodes.printed("Traceback"), nodes.lines


def next_change(watch: Watch) -> Any:
    """`next(watch)`, or TimeoutError if the watch stays silent."""
    result: Future[Any] = Future()

    def wait() -> None:
        try:
            result.set_result(next(watch))
        except Exception as e:
            result.set_exception(e)

    threading.Thread(target=wait, daemon=True).start()
    return result.result(PATIENCE_S)


class ClientProcess:
    """A version's `Client` in a process of its own (programs/evaluate.py); a context manager."""

    def __init__(self, nodes: Nodes, source: Path) -> None:
        self._process = subprocess.Popen(
            [sys.executable, PROGRAMS / "evaluate.py", nodes.cluster.path, str(PATIENCE_S)],
            env=os.environ | nodes.environment(source),
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )

    def __enter__(self) -> "ClientProcess":
        return self

    def __exit__(self, *exc_info: object) -> None:
        self._process.kill()
        self._process.communicate()

    def __call__(self, expression: str) -> Any:
        """Its value there, or the name of the ClusterError that it raises."""
        print(expression, file=self._process.stdin, flush=True)
        assert select.select([self._process.stdout], [], [], PATIENCE_S)[0], expression
        return ast.literal_eval(self._process.stdout.readline())
