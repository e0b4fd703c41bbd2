"""asyncio and its client (host_tools/aio.py) in the virtual time of boards, for one `Caller`."""

import asyncio
import math
import selectors
from types import SimpleNamespace
from unittest.mock import patch

from host_tools import aio
from host_tools.client.transport import connection
from tests.boards import callers


class _Socket(callers.Socket):
    """Never blocks: the loop calls `on_readable` while datagrams wait."""

    on_readable = None

    def setblocking(self, flag):
        pass

    def fileno(self):
        return 0

    def arrived(self, data, sender):
        self._letters.append((data, sender))
        self._caller.wake()

    def recvfrom(self, most):
        if not self._letters:
            raise BlockingIOError
        return self._letters.pop(0)


class _Loop(asyncio.SelectorEventLoop):
    def __init__(self, timeline):
        selector = selectors.SelectSelector()
        selector.select = self._wait
        super().__init__(selector)
        self._timeline = timeline
        self._socket = None

    def time(self):
        return self._timeline.now / 1000

    def add_reader(self, own, callback):
        self._socket, own.on_readable = own, callback

    def remove_reader(self, own):
        self._socket = None

    def _wait(self, timeout_s):
        own = self._socket
        if timeout_s != 0 and not (own and own._letters):
            callers.sleep(math.ceil(1000 * (timeout_s or 1)))
        if own and own._letters:
            self.call_soon(own.on_readable)
        return []


def run(world, main):
    """Run the coroutine function `main`, which may have one `AsyncClient`."""
    loop = _Loop(world.timeline)
    # Never the same time twice: a timer that is due within a rounding error would spin.
    clock = SimpleNamespace(monotonic=lambda: loop.time() + 1e-6)
    own = SimpleNamespace(**vars(connection) | {"connect": _Socket})
    try:
        with patch.multiple(aio, time=clock, connection=own):
            loop.run_until_complete(main())
    finally:
        loop.close()
