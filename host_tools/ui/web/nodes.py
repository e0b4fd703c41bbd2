"""Nodes on this machine that tell what they do (local/runtime/tracing.py)."""

import asyncio
import json
import secrets
from collections.abc import Callable
from typing import Any

from host_tools.config.cluster import LOOPBACK, Cluster
from host_tools.local.supervisor import Processes
from host_tools.ui.web.history import Record

Address = tuple[str, int]


class Nodes(asyncio.DatagramProtocol):
    """Starts them, hears them, and tells them how their network and their clock are to be.

    An async context manager that leaves none behind. on_records(records, text): what one has told,
    and the same as JSON without the brackets. on_line(node, line): what one has printed.
    begun: see `History`. options: for each one's `raftctl node`.
    """

    def __init__(
        self,
        cluster: Cluster,
        interpreter: str,
        begun: int,
        on_records: Callable[[list[Record], str], None],
        on_line: Callable[[int, str], None],
    ) -> None:
        self._begun = begun
        self._on_records = on_records
        self._secret = secrets.token_hex(8)
        self._addresses: dict[int, Address] = {}
        self._world: dict[int, dict[str, Any]] = {}  # the orders that hold
        self._paused: set[int] = set()
        self._on_line = on_line
        self.options: dict[int, list[str]] = {}
        self.processes = Processes(cluster, interpreter, self._hear_line)

    async def __aenter__(self) -> "Nodes":
        self._loop = asyncio.get_running_loop()
        self._transport, _ = await self._loop.create_datagram_endpoint(
            lambda: self, local_addr=(LOOPBACK, 0)
        )
        return self

    async def __aexit__(self, *exc_info: object) -> None:
        self.processes.__exit__()
        self._transport.close()

    @property
    def running(self) -> set[int]:
        return self.processes.nodes - self._paused

    @property
    def paused(self) -> set[int]:
        return set(self._paused)

    def start(self, node: int, is_bitten: bool = False) -> None:
        """is_bitten: its watchdog has ended it (local/runtime/process.py)."""
        port = self._transport.get_extra_info("sockname")[1]
        slow = self._world.get(node, {}).get("slow", 1)
        view = f"{port} {self._secret} {self._begun} {slow}"
        environment = {"RAFT_DESK_VIEW": view} | ({"RAFT_DESK_RESET": "3"} if is_bitten else {})
        self.processes.start(node, environment, self.options.get(node, ()))

    def kill(self, node: int) -> None:
        self._paused.discard(node)
        self._addresses.pop(node, None)
        self.processes.kill(node)

    def pause(self, node: int) -> None:
        self._paused.add(node)
        self.processes.pause(node)

    def resume(self, node: int) -> None:
        self._paused.discard(node)
        self.processes.resume(node)

    def order(self, node: int, **world: Any) -> None:
        """From now on, after a restart too."""
        self._world.setdefault(node, {}).update(world)
        self.tell(node, **world)

    def tell(self, node: int, **order: Any) -> None:
        """Once, if it runs."""
        address = self._addresses.get(node)
        if address:
            self._transport.sendto(json.dumps(order).encode(), address)

    def _hear_line(self, node: int, line: str) -> None:
        """In another thread."""
        self._loop.call_soon_threadsafe(self._on_line, node, line)

    # asyncio calls these

    def datagram_received(self, data: bytes, address: Address) -> None:
        start = len(self._secret)
        if data[:start] != self._secret.encode():
            return  # nobody that was started here
        text = data[start:].decode()
        records = json.loads(text)
        for record in records:
            if record[0] == "s" and address != self._addresses.get(record[2]):
                self._addresses[record[2]] = address
                self.tell(record[2], **self._world.get(record[2], {}))
        self._on_records(records, text[1:-1])

    def error_received(self, error: Exception) -> None:
        """A node that was told something has just ended."""
