"""A declared button, which starts a run of a schedule."""

import asyncio
from collections.abc import Awaitable, Callable
from pathlib import Path

from host_tools.client import Client, ClusterError
from host_tools.config.bridge_settings import JOBS, Entity
from host_tools.config.tomlfile import FileError
from host_tools.ops import run_request

PRESS = b"PRESS"
# A press has no id, so a copy of it can be recognised only by coming soon after it.
REPEAT_S = 30
START_S = 15  # for a board to start the run; it must not start hours after the press


class Button:
    """report: gets a line for the user."""

    def __init__(self, cluster_file: Path, entity: Entity, report: Callable[[str], None]) -> None:
        self._cluster_file = cluster_file
        self._job = entity.key.removeprefix(JOBS)
        self._name = entity.name
        self._report = report
        self._now = asyncio.get_running_loop().time
        self._ready_at = 0.0
        self._is_pressed = asyncio.Event()

    def command(self, payload: bytes) -> None:
        if payload != PRESS:
            self._report(f"{self._name}: refused the command: it must be {PRESS.decode()}")
        elif self._is_pressed.is_set() or self._now() < self._ready_at:
            self._report(f"{self._name}: ignored a second press within {REPEAT_S} s")
        else:
            self._ready_at = self._now() + REPEAT_S
            self._is_pressed.set()

    async def serve(
        self, may_write: Callable[[], Awaitable[bool]], on_started: Callable[[], None]
    ) -> None:
        """Carry out presses; until cancelled."""
        while await self._is_pressed.wait():
            try:
                if not await may_write():
                    raise ValueError("another bridge is active, or uses the same topics")
                await asyncio.to_thread(self._start)
                on_started()
            except (ClusterError, FileError, OSError, ValueError) as e:
                self._report(f"{self._name}: the press failed: {e}")
            self._is_pressed.clear()

    def _start(self) -> None:
        """In a thread, which still withdraws its request if the bridge's session ends."""
        with Client(self._cluster_file) as client:
            run_request.start(client, self._job, START_S)
