"""A cluster of two virtual boards and a computer, used through raftctl."""

import os
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

from click.testing import CliRunner, Result

from host_tools.cli import main
from host_tools.client import Client
from host_tools.config import boards, cluster
from host_tools.config.cluster import AUTO, on_free_ports
from host_tools.config.secrets_file import Wifi
from host_tools.local.supervisor import PROJECT
from tests.boards.board import Board, several
from tests.support.processes.clusters import write

CHIP = "esp32c3"
KIND = boards.load(f"{CHIP}_generic")
COMPUTER = 3
ROOM_KB = 8
PATIENCE_S = 60.0


class Mixed:
    """Nodes 1 and 2 are the boards. All three found the cluster."""

    def __init__(self, folder: Path, made: list[Board]) -> None:
        self.file = folder / "cluster.toml"
        self.boards = made
        self._computer: subprocess.Popen[bytes] | None = None
        described = on_free_ports(self.file, COMPUTER)
        nodes = dict(described.nodes)
        for node, board in enumerate(made, 1):
            nodes[node] = replace(nodes[node], host=AUTO, mac=board.mac, board=KIND.name)
        timing: dict[str, Any] = {
            "heartbeat_ms": KIND.heartbeat_ms,
            "election_ms": KIND.election_ms,
        }
        write(replace(described, nodes=nodes, **timing), Wifi("home", ""))
        text = self.file.read_text().replace("[cluster]\n", f"[cluster]\nroom_kb = {ROOM_KB}\n")
        self.file.write_text(text)

    @property
    def ports(self) -> list[str]:
        return [word for board in self.boards for word in ("--port", str(board.port))]

    def run(self, command: str, *arguments: str) -> Result:
        return CliRunner().invoke(main, [*command.split(), "--cluster", str(self.file), *arguments])

    def done(self, command: str, *arguments: str) -> str:
        """What is printed by a command that succeeds."""
        result = self.run(command, *arguments)
        assert result.exit_code == 0, (result.output, result.exception, self.said())
        return result.stdout

    def start_computer(self, project: Path = PROJECT, node: int = COMPUTER) -> None:
        """project: the folder of the source that it is to run."""
        self.stop_computer()
        command = [sys.executable, "-m", "host_tools.cli", "node", "--id", str(node)]
        command += ["--cluster", str(self.file)]
        environment = os.environ | {"PYTHONPATH": str(project)}
        with self.file.with_name("computer.log").open("ab") as log:
            self._computer = subprocess.Popen(
                command, cwd=project, env=environment, stdout=log, stderr=log
            )

    def stop_computer(self) -> None:
        if self._computer:
            self._computer.kill()
            self._computer.wait()
        self._computer = None

    def statuses(self) -> dict[int, dict[str, Any]]:
        with Client(self.file, 1.0) as client:
            return client.statuses()

    def until(self, holds: Callable[[dict[int, dict[str, Any]]], object]) -> None:
        """Until all nodes of the file answer, and that holds of their statuses."""
        end = time.monotonic() + PATIENCE_S
        nodes = cluster.load(self.file).nodes.keys()
        while (told := self.statuses()).keys() != nodes or not holds(told):
            assert time.monotonic() < end, (told, self.said())
            time.sleep(0.1)

    def lead(self, node: int) -> None:
        def leads(told: dict[int, dict[str, Any]]) -> bool:
            is_led = all(status["leader"] == node for status in told.values())
            return is_led or self.run("transfer", str(node)) is None

        self.until(leads)

    def said(self) -> list[str]:
        return [board.text[-1500:] for board in self.boards]


@contextmanager
def running(folder: Path) -> Iterator[Mixed]:
    with several(folder, 2, CHIP) as made:
        mixed = Mixed(folder, made)
        try:
            mixed.start_computer()
            mixed.done("deploy", *mixed.ports)
            yield mixed
        finally:
            mixed.stop_computer()
