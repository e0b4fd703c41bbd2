"""The cluster of processes on which export and import are tested."""

import json
import shutil
from collections import deque
from collections.abc import Callable
from pathlib import Path

import pytest
from click.testing import Result

from host_tools.client import Refused, operations
from host_tools.local import launcher
from tests.support.clients.backups import raftctl
from tests.support.processes.local_cluster import LocalCluster
from tests.support.waiting import PATIENCE_S

STATE_KB = 32


class Store(LocalCluster):
    """A cluster whose keys are exported, imported and wiped."""

    def run(self, *words: str | Path, status: int = 0, stdin: bytes | None = None) -> Result:
        timeout = () if "--timeout" in words else ("--timeout", str(PATIENCE_S))
        return raftctl(self.cluster.path, *words, *timeout, status=status, stdin=stdin)

    def load(self, values: object, *options: str, status: int = 0) -> Result:
        data = values if isinstance(values, bytes) else json.dumps(values).encode()
        return self.run("import", "-", *options, status=status, stdin=data)

    def export(self, *words: str) -> bytes:
        return self.run("export", *words).stdout_bytes

    def is_announced(self) -> bool:
        """Whether all nodes have announced their room, and that they know keys that expire."""
        try:
            self.client.put("probe", "", ttl_s=600)
        except Refused:
            return False
        return self.client.delete("probe")

    def clear(self) -> None:
        for key in self.client.keys(b""):
            self.client.delete(key)

    def wipe(self) -> None:
        for node in self.cluster.nodes:
            self.processes.kill(node)
            shutil.rmtree(launcher.state_folder(self.cluster, node))
        self.start_all()
        self.close_client()


def after_reading(monkeypatch: pytest.MonkeyPatch, call: Callable[[bytes], object]) -> None:
    """Call it with each key that any client has read. A batch then has only one key."""
    get, get_next = operations.get, operations.get_next

    def singly(asks, missing, deadline=0.0):
        return get_next(asks, deque([missing.popleft()]), deadline)

    def hooked(asks, key, node, deadline=0.0):
        value = yield from get(asks, key, node, deadline)
        call(key)
        return value

    monkeypatch.setattr(operations, "get", hooked)
    monkeypatch.setattr(operations, "get_next", singly)
