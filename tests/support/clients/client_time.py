"""Virtual time for clients of fake nodes, so that a busy computer causes no timeout or retry.

The sockets are real. A wait advances the client's clock only if nothing has arrived by the time
the nodes have handled every request.
"""

import asyncio
import select
import selectors
import socket
import time
from typing import Any

import pytest

from host_tools import aio
from host_tools.client.transport import connection
from tests.support.clients import fake

TICK_S = 1e-5  # for each reading, so that a client that never waits still reaches its deadline


class Clock:
    def __init__(self) -> None:
        self._now = time.monotonic()

    def monotonic(self) -> float:
        self._now += TICK_S
        return self._now

    def wait(self, descriptor: int, seconds: float) -> bool:
        """Wait until the descriptor is readable, and return whether it is."""
        select.select([descriptor], [], [], seconds)
        for cluster in fake.running:
            cluster.answer_all()
        if select.select([descriptor], [], [], 0)[0]:
            return True
        self._now += seconds
        return False


@pytest.fixture(autouse=True)
def client_time(monkeypatch: pytest.MonkeyPatch) -> Clock:
    """In a test module that imports this, both the blocking and the asyncio client use it."""
    clock, connect = Clock(), connection.connect

    class Socket(socket.socket):
        def recvfrom(self, size: int) -> tuple[bytes, Any]:
            if (timeout := self.gettimeout()) and not clock.wait(self.fileno(), timeout):
                raise TimeoutError
            return super().recvfrom(size)

    class Selector(selectors.DefaultSelector):
        def select(self, timeout: float | None = None) -> list[Any]:
            if timeout:
                clock.wait(self.fileno(), timeout)
                timeout = 0
            return super().select(timeout)

    class Loop(asyncio.SelectorEventLoop):
        def time(self) -> float:
            return clock.monotonic()

    monkeypatch.setattr(connection, "time", clock)
    monkeypatch.setattr(connection, "connect", lambda: Socket(fileno=connect().detach()))
    monkeypatch.setattr(aio, "time", clock)
    monkeypatch.setattr(asyncio.events, "new_event_loop", lambda: Loop(Selector()))
    return clock
