"""The settings that all compared systems share, and the base class that runs their nodes."""

import asyncio
import subprocess
from abc import ABC, abstractmethod
from collections.abc import Mapping
from contextlib import AbstractAsyncContextManager, suppress
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from host_tools.config.cluster import Cluster, on_free_ports
from host_tools.local.supervisor import PROJECT
from tests.benchmarks.desk import NODES

HEARTBEAT_MS = 50
ELECTION_MS = (5 * HEARTBEAT_MS, 10 * HEARTBEAT_MS)  # the shortest range that etcd accepts
RETRY_S = 0.02  # the first resend interval of this project's client
POLL_S = 0.05


class Status(NamedTuple):
    is_leader: bool
    applied: int  # log index


class WriteFailed(Exception):
    """A node has reported an error for a write."""


def free_cluster(path: Path) -> Cluster:
    """A cluster with the shared timeouts, on ports that are free for both UDP and TCP."""
    return replace(on_free_ports(path, NODES), heartbeat_ms=HEARTBEAT_MS, election_ms=ELECTION_MS)


class System(ABC):
    """Three node processes with their data in `folder`, and a client for them."""

    name: str  # in build/bench.json
    environment: Mapping[str, str] | None = None  # of the nodes; None inherits ours

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.cluster = free_cluster(folder / "cluster.toml")
        self.running: dict[int, subprocess.Popen[bytes]] = {}
        self.leader = 0

    @staticmethod
    def missing() -> str | None:
        """If the system isn't installed, one line that says how to install it."""
        return None

    @staticmethod
    @abstractmethod
    def title() -> str:
        """The heading of its column."""

    @abstractmethod
    def command(self, node: int) -> list[str]:
        """The command that starts or restarts a node."""

    @abstractmethod
    def client(self) -> AbstractAsyncContextManager[object]:
        """Keep the client open; `status` and `put` need it."""

    @abstractmethod
    async def status(self, node: int) -> Status | None:
        """None if the node doesn't reply."""

    @abstractmethod
    async def put(self, node: int, number: int) -> None:
        """Write once, starting at this node. Raises WriteFailed."""

    async def write(self, number: int) -> None:
        """Write to the last known leader until it acknowledges."""
        while True:
            with suppress(WriteFailed):
                return await self.put(self.leader, number)
            await asyncio.sleep(RETRY_S)

    async def write_after_kill(self) -> None:
        """Send a new write to each survivor every RETRY_S until one is acknowledged.

        A write forwarded to the dead leader can hang for seconds, so waiting for each attempt
        would measure a request timeout instead of the election.
        """
        acknowledged = asyncio.Event()

        async def attempt(node: int) -> None:
            with suppress(WriteFailed):
                await self.put(node, 0)
                acknowledged.set()

        async with asyncio.TaskGroup() as group:
            attempts = []
            while not acknowledged.is_set():
                attempts += [group.create_task(attempt(node)) for node in self.running]
                with suppress(TimeoutError):
                    await asyncio.wait_for(acknowledged.wait(), RETRY_S)
            for task in attempts:
                task.cancel()

    async def settle(self) -> None:
        """Wait until one node leads and all have applied the same entries; set `leader`."""
        while True:
            for node, process in self.running.items():
                if process.poll() is not None:
                    log = self._log(node).read_text(errors="replace")[-2000:]
                    raise RuntimeError(f"node {node} of {self.name} has exited:\n{log}")
            statuses = {n: status for n in self.running if (status := await self.status(n))}
            leaders = [node for node, status in statuses.items() if status.is_leader]
            applied = {status.applied for status in statuses.values()}
            if len(statuses) == NODES and len(leaders) == len(applied) == 1:
                self.leader = leaders[0]
                return
            await asyncio.sleep(POLL_S)

    def start(self, node: int) -> None:
        with self._log(node).open("ab") as log:
            self.running[node] = subprocess.Popen(
                self.command(node),
                cwd=PROJECT,
                env=self.environment,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )

    def kill(self, node: int) -> None:
        process = self.running.pop(node)
        process.kill()
        process.wait()

    def resident_mb(self, node: int) -> float:
        command = ["ps", "-o", "rss=", "-p", str(self.running[node].pid)]
        return int(subprocess.check_output(command)) / 1024

    def _log(self, node: int) -> Path:
        return self.folder / f"{node}.log"
