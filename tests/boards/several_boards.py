"""Several virtual boards on one desk, used through raftctl."""

import json
import os
import re
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

from host_tools.config.boards import FIRMWARE_OFFSETS
from host_tools.config.cluster import LOOPBACK
from tests.boards.board import Board
from tests.boards.images import firmware
from tests.support.processes.clusters import free_cluster

PROJECT = Path(__file__).resolve().parent.parent.parent
CHIP = "esp32c3"
PASSWORD = "correct horse"
PATIENCE_S = 600.0


class Desk:
    """A desk with boards on it, all of one chip, seen by whoever uses raftctl of that project.

    raftctl: the command.
    """

    def __init__(
        self,
        folder: Path,
        boards: list[Board],
        project: Path = PROJECT,
        raftctl: Sequence[str] = (sys.executable, "-m", "host_tools.cli"),
    ) -> None:
        self.boards = boards
        self.project = project
        self.raftctl = raftctl
        self.file = folder / "cluster.toml"
        self.said: list[str] = []  # by raftctl
        self.firmware = folder / "firmware.bin"
        self.firmware.write_bytes(firmware(boards[0].chip, FIRMWARE_OFFSETS[boards[0].chip]))

    @property
    def ports(self) -> list[str]:
        return [word for board in self.boards for word in ("--port", str(board.port))]

    def run(self, command: str, *arguments: str | Path) -> "subprocess.CompletedProcess[str]":
        words = [*command.split(), "--cluster", self.file, *arguments]
        return subprocess.run(
            [*self.raftctl, *words],
            cwd=self.project,
            capture_output=True,
            text=True,
            timeout=PATIENCE_S,
            env=os.environ | {"RAFTCTL_WIFI_PASSWORD": PASSWORD},
        )

    def told(self, command: str, *arguments: str | Path) -> str:
        """What is printed by a command that succeeds."""
        done = self.run(command, *arguments)
        if done.returncode:
            for board in self.boards:  # printed, for pytest shortens what `assert` tells
                print(board, board.text[-3000:], sep="\n")
        assert done.returncode == 0, (done.stdout, done.stderr)
        self.said.append(done.stdout + done.stderr)
        return done.stdout

    def init(self, *options: str) -> str:
        """As a person would, but for UDP ports that nobody else uses, on this machine alone."""
        said = self.told("init", *self.ports, "--ssid", "home", *options)
        self.keep_to_loopback()
        return said

    def keep_to_loopback(self):
        """Give the nodes of cluster.toml free UDP ports, and let them broadcast on loopback."""
        nodes = free_cluster(self.file.with_name("free.toml"), len(self.boards)).nodes.values()
        free = iter([port for member in nodes for port in (member.port, member.client_port)])
        text = re.sub(r"port = \d+", lambda match: f"port = {next(free)}", self.file.read_text())
        self.file.write_text(text.replace("[cluster]\n", f'[cluster]\nbroadcast = "{LOOPBACK}"\n'))

    def up(self) -> list[dict[str, Any]]:
        said = self.told("up", *self.ports, "--firmware", self.firmware, "--json")
        rows: list[dict[str, Any]] = json.loads(said)
        return rows


class Monitor:
    """`raftctl monitor --json`, for as long as the context lasts."""

    def __init__(self, boards: list[Board], *options: str | Path) -> None:
        command = [sys.executable, "-m", "host_tools.cli", "monitor", "--json", *options]
        self._process = subprocess.Popen(
            [*command, *(str(board.port) for board in boards)],
            cwd=PROJECT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
        )  # fmt: skip
        self.items: list[dict[str, Any]] = []
        self._reader = threading.Thread(target=self._read)

    def __enter__(self) -> "Monitor":
        self._reader.start()
        return self

    def __exit__(self, *exc_info: object) -> None:
        self._process.terminate()
        self._process.wait()
        self._reader.join()

    def _read(self) -> None:
        assert self._process.stdout
        with self._process.stdout:
            for line in self._process.stdout:
                self.items.append(json.loads(line))

    def until(self, condition: Callable[[], object]) -> None:
        end = time.monotonic() + PATIENCE_S
        while not condition():
            assert time.monotonic() < end, self.items[-40:]
            assert self._process.poll() is None, self.items[-5:]
            time.sleep(0.02)

    def leaders(self) -> set[int]:
        """Those that have led in the newest term that any node has told of."""
        items = [item for item in list(self.items) if "term" in item["facts"]]
        newest = max((item["facts"]["term"] for item in items), default=None)
        return {
            item["node"]
            for item in items
            if item["facts"]["term"] == newest
            and "leader" in (item["event"], item["facts"].get("role"))
        }

    def statuses(self) -> dict[int, tuple[str, int]]:
        """Role and leader of each node since it was started last, as far as it has said."""
        found: dict[int, tuple[str, int]] = {}
        for item in list(self.items):
            if item.get("event") == "boot":
                found.pop(item["node"], None)
            elif item.get("event") == "stat":
                found[item["node"]] = item["facts"]["role"], item["facts"]["leader"]
        return found

    def told(self, what: str) -> list[dict[str, Any]]:
        """The events of that name, and what has happened to ports."""
        items = list(self.items)
        return [i for i in items if what in (i.get("event"), i["facts"].get("state"))]
