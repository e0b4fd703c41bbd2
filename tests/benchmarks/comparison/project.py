"""This project in the comparison: `raftctl node` under CPython, and the asyncio client."""

from pathlib import Path

from host_tools.aio import AsyncClient
from host_tools.local.launcher import CPYTHON
from host_tools.local.supervisor import Processes
from tests.benchmarks.comparison.system import Status, System
from tests.benchmarks.desk import TIMEOUT_S
from tests.benchmarks.processes import VALUE, key
from tests.support.processes import clusters


class Project(System):
    name = "project"

    def __init__(self, folder: Path) -> None:
        super().__init__(folder)
        clusters.write(self.cluster)
        self._client = AsyncClient(self.cluster.path, TIMEOUT_S)

    @staticmethod
    def title() -> str:
        return "this project"

    def command(self, node: int) -> list[str]:
        return Processes(self.cluster, CPYTHON, print).command(node)

    def client(self) -> AsyncClient:
        return self._client

    async def status(self, node: int) -> Status | None:
        status = (await self._client.statuses([node])).get(node)
        return Status(status["leader"] == node, status["applied"]) if status else None

    async def put(self, node: int, number: int) -> None:
        """The client finds the leader and retries by itself, so `node` is unused."""
        await self._client.put(key(number), VALUE)

    async def write_after_kill(self) -> None:
        await self.write(0)
