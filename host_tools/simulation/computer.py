"""A computer in the simulated network, with the shipped clients."""

import math
import socket
from collections.abc import Coroutine
from random import Random
from typing import Any, cast

from host_tools.aio import AsyncClient
from host_tools.client import Client
from host_tools.client.transport.protocol import Exchange, HasExchange
from host_tools.client.transport.session import Session
from host_tools.config.cluster import Cluster
from host_tools.raftlib import messages
from host_tools.simulation.loop import Loop
from host_tools.simulation.network import Network, Socket


class Computer:
    """errors: what its tasks have raised."""

    def __init__(self, cluster: Cluster, network: Network, host: str, random: Random) -> None:
        self.cluster = cluster
        self.network = network
        self.host = host
        self.errors: list[BaseException] = []
        self.loop = Loop(network.timeline, self.errors.append)
        self._random = random
        network.boards[host] = self

    def client(self, timeout: float = 5.0) -> "BlockingClient":
        """Its calls run the simulation until they return, so no task or event may make them."""
        return BlockingClient(self, timeout)

    def async_client(self, timeout: float = 5.0) -> AsyncClient:
        """For a coroutine that `start` runs."""
        return _AsyncClient(self, timeout)

    def start(self, coroutine: Coroutine[Any, Any, object]) -> Any:
        """Run it as a task."""

        def note_error(task: Any) -> None:
            if not task.cancelled() and task.exception():
                self.errors.append(task.exception())

        task = self.loop.create_task(coroutine)
        task.add_done_callback(note_error)
        return task

    def exchange(self, timeout: float, cluster: Cluster | None = None) -> Exchange:
        return Exchange(cluster or self.cluster, timeout, self.loop.time, self._random.randint)

    def socket(self) -> Socket:
        return Socket(self.network, self.host, self.loop.now)

    def is_deaf(self) -> bool:
        return False

    def is_saving(self) -> bool:
        return False


class BlockingClient(Client):
    def __init__(self, computer: Computer, timeout: float, cluster: Cluster | None = None) -> None:
        HasExchange.__init__(self, computer.exchange(timeout, cluster))
        self._computer = computer
        self._locks = {}
        self._session = Session()
        self._timeline = computer.network.timeline
        self._socket = computer.socket()
        self._asks.open(cast(socket.socket, self._socket))

    def _sleep(self, seconds: float) -> None:
        self._timeline.run_until(self._timeline.now + round(1000 * seconds))

    def _utc(self) -> float:
        return self._timeline.utc()

    def _client_statuses(self, timeout: float) -> dict[int, dict[str, Any]]:
        statuses: dict[int, dict[str, Any]] = {}
        for board in self.cluster.clients.values():
            if not board.sleeps:
                with BlockingClient(self._computer, timeout, self.cluster.around(board.id)) as own:
                    statuses |= own.statuses([board.id])
        return statuses

    def _wait(self) -> None:
        asks, timeline = self._asks, self._timeline
        left_ms = math.ceil(1000 * (asks.wake_at - asks.now())) if asks.wake_at < math.inf else 1000
        if left_ms <= 0:
            return asks.go_on()
        if timeline.run_until(timeline.now + left_ms, lambda: self._socket.waiting):
            asks.hear(*self._socket.recvfrom(messages.MAX_DATAGRAM + 1))


class _AsyncClient(AsyncClient):
    def __init__(self, computer: Computer, timeout: float) -> None:
        HasExchange.__init__(self, computer.exchange(timeout))
        self._computer = computer
        self._start()

    def _connect(self) -> socket.socket:
        own, loop = self._computer.socket(), self._computer.loop
        own.on_arrival = lambda: loop.poll(own.fileno(), lambda: bool(own.waiting))
        return cast(socket.socket, own)
