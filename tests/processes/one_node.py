"""A cluster of one, run by `raftctl node` or by a script of the library, with any stdout."""

import json
import os
import subprocess
import sys
from contextlib import contextmanager

import pytest

from host_tools.client import Client
from host_tools.config import keys
from host_tools.config.cluster import on_free_ports
from host_tools.folders import FIRMWARE
from host_tools.local import launcher
from tests.support.processes.clusters import INTERPRETERS, write
from tests.support.waiting import PATIENCE_S, until

LOCAL, LIBRARY = "local", "library"
each_node = pytest.mark.parametrize("kind", [LOCAL, LIBRARY])
each_interpreter = pytest.mark.parametrize("interpreter", INTERPRETERS)

APP = """
import asyncio
from raft import Node

node = Node.from_config()
open("%s", "w").close()

@node.task
async def chatter():
    while not node.dict("d").local("chatter"):
        await asyncio.sleep(0.02)
    for number in range(1000):
        node.events("said", number=number, text="x" * 300)
    await node.dict("d").set("chatter", False, wait=True)
    raise ValueError("its traceback is printed too")

node.run()
"""


class OneNode:
    """log: its folder. file: the one there that takes the first writes."""

    def __init__(self, folder, kind, interpreter):
        self.cluster = on_free_ports(folder / "cluster.toml", 1)
        write(self.cluster)
        self.client = Client(self.cluster.path, PATIENCE_S)
        self.process = None
        self._folder, self._output = folder, folder / "output"
        app = folder / "app" / "mine.py"
        app.parent.mkdir()
        app.write_text(APP % (folder / "the-apps"), encoding="utf-8")
        if kind == LOCAL:
            self.log = launcher.state_folder(self.cluster, 1)
            self.file = self.log / launcher.FLASH_FILE
            self._command = [sys.executable, "-m", "host_tools.cli", "node", "--id", "1"]
            self._command += ["--interpreter", interpreter, "--app", app]
        else:
            config = self.cluster.desk_config(1, keys.of(self.cluster.path))
            (folder / launcher.CONFIG_FILE).write_text(json.dumps(config), "utf-8")
            self.log = folder / "raft-log-1"
            self.file = self.log / "0" / "0"
            self._command = [*launcher.interpreter_command(interpreter), app]

    def start(self, modules=None, stdout=None):
        """modules: a folder that CPython imports from first."""
        folders = ":".join(map(str, filter(None, (modules, FIRMWARE.parent, FIRMWARE))))
        paths = {"PYTHONPATH": folders, "MICROPYPATH": f".frozen:{FIRMWARE}"}
        with self._output.open("ab") as file:
            self.process = subprocess.Popen(
                self._command, cwd=self._folder, env=os.environ | paths, umask=0,
                stdin=subprocess.DEVNULL, stdout=stdout or file, stderr=subprocess.STDOUT,
            )  # fmt: skip

    def printed(self):
        return self._output.read_text("utf-8")

    def exit_status(self):
        until(lambda: self.process.poll() is not None, self.printed)
        return self.process.returncode

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()


@contextmanager
def one_node(folder, kind, interpreter=launcher.CPYTHON):
    node = OneNode(folder, kind, interpreter)
    try:
        with node.client:
            yield node
    finally:
        node.kill()
