"""firmware/main.py as a process that behaves like a board."""

import json
import shutil
import signal
from pathlib import Path
from typing import Any

from host_tools.config.cluster import on_free_ports
from host_tools.local import launcher
from host_tools.raftlib import FIRMWARE
from tests.support.processes.clusters import KEYS
from tests.support.processes.node_process import PROJECT, Process

WIFI = {"ssid": "home", "password": "secret"}
ENOUGH_KB, TOO_SMALL_KB = 128, 32
BEGINNING = """\
from raft import Node

node = Node.from_config()
"""
APPS = {
    "hangs": """
@node.task
async def run():
    while True:
        pass

node.run()
""",
    "fails": """
@node.task
async def run():
    raise ValueError(node.settings["what"])

node.run()
""",
    "is_wrong": """
raise ValueError(node.settings["what"])
""",
    "swallows": """
try:
    node.run()
except BaseException as e:
    print("swallowed", repr(e))
""",
    "forgets": """
node.on_role(print)
""",
}


class Board:
    """A folder that takes the place of a board's file system, and what runs there."""

    def __init__(self, folder: Path, interpreter: str) -> None:
        self.folder = folder
        self.project = PROJECT
        self._interpreter = launcher.interpreter_command(interpreter)
        self._running: list[Process] = []

    def deploy(self, flash_kb: int = ENOUGH_KB, **settings: Any) -> None:
        """A node that is alone in its cluster, with these settings."""
        cluster = on_free_ports(self.folder / "cluster.toml", 1)
        config = {**cluster.config(1, KEYS), "state_kb": 1, **settings}
        (self.folder / "raft-node.json").write_text(json.dumps(config))
        (self.folder / "raft.flash").write_bytes(b"\xff" * flash_kb * 1024)

    def add_apps(self) -> None:
        """Run a copy of the project, with apps that do what none should."""
        self.project = self.folder / "project"
        shutil.copytree(FIRMWARE, self.project / "firmware")
        for name in "host_tools/virtual", "host_tools/local":
            shutil.copytree(PROJECT / name, self.project / name)
        (self.project / "host_tools" / "__init__.py").touch()
        shutil.copytree(PROJECT / "tests" / "support", self.project / "tests" / "support")
        (self.project / "tests" / "__init__.py").touch()
        for name, text in APPS.items():
            (self.project / "firmware" / "apps" / f"{name}.py").write_text(BEGINNING + text)

    def start(self) -> Process:
        run = self.project / "tests" / "support" / "processes" / "faulty_run.py"
        command = [*self._interpreter, str(run), str(self.folder), "0", *self._interpreter]
        self._running.append(Process(command))
        return self._running[-1]

    def stop(self) -> None:
        for process in self._running:
            process.end(signal.SIGKILL)
