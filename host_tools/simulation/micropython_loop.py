"""What `asyncio.get_event_loop()` returns on a simulated board."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from host_tools.simulation.boot import Boot

Context = dict[str, Any]


class MicroPythonLoop:
    """The methods of `Loop` in MicroPython's asyncio/core.py. Others are the simulated loop's."""

    def __init__(self, boot: Boot) -> None:
        self._boot = boot
        self._stopped = asyncio.Event()
        self._handler: Callable[[Any, Context], object] | None = None

    def __getattr__(self, name: str) -> Any:
        return getattr(self._boot.loop, name)

    def run_forever(self) -> None:
        self._stopped.clear()
        self._boot.run(self._stopped.wait())

    def run_until_complete(self, aw: Awaitable[Any]) -> Any:
        async def wait() -> Any:
            return await aw

        return self._boot.run(aw if asyncio.iscoroutine(aw) else wait())

    def stop(self) -> None:
        self._stopped.set()

    def close(self) -> None:
        """As on a board, the tasks go on at the next run."""

    def set_exception_handler(self, handler: Callable[[Any, Context], object] | None) -> None:
        self._handler = handler

    def get_exception_handler(self) -> Callable[[Any, Context], object] | None:
        return self._handler

    def default_exception_handler(self, loop: object, context: Context) -> None:
        self._boot.loop.call_exception_handler(context)

    def call_exception_handler(self, context: Context) -> None:
        """The firmware calls it for a task that has failed."""
        (self._handler or self.default_exception_handler)(self, context)
