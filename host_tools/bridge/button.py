"""A declared button, which runs or stops a schedule, or pauses or unpauses any job."""

import asyncio
from collections.abc import Awaitable, Callable

from host_tools.aio import AsyncClient, ClusterError
from host_tools.config.bridge_settings import PAUSE, RUN, STOP, Entity
from host_tools.config.tomlfile import FileError

PRESS = b"PRESS"
# A press has no id, so a copy of it can be recognised only by coming soon after it. Only a run
# does harm when it is repeated.
REPEAT_S = 30
START_S = 15  # for a board to start the run; it must not start hours after the press


class Button:
    """report: gets a line for the user."""

    def __init__(self, client: AsyncClient, entity: Entity, report: Callable[[str], None]) -> None:
        self._client = client
        self._entity = entity
        self._name = entity.name
        self._report = report
        self._now = asyncio.get_running_loop().time
        self._ready_at = 0.0
        self._is_pressed = asyncio.Event()

    def command(self, payload: bytes) -> None:
        if payload != PRESS:
            self._report(f"{self._name}: refused the command: it must be {PRESS.decode()}")
        elif self._entity.action != RUN:
            self._is_pressed.set()
        elif self._is_pressed.is_set() or self._now() < self._ready_at:
            self._report(f"{self._name}: ignored a second press within {REPEAT_S} s")
        else:
            self._ready_at = self._now() + REPEAT_S
            self._is_pressed.set()

    async def serve(
        self, may_write: Callable[[], Awaitable[bool]], on_done: Callable[[], None]
    ) -> None:
        """Carry out presses; until cancelled."""
        while await self._is_pressed.wait():
            try:
                if not await may_write():
                    raise ValueError("another bridge is active, or uses the same topics")
                await self._act()
                on_done()
            except (ClusterError, FileError, OSError, ValueError) as e:
                self._report(f"{self._name}: the press failed: {e}")
            self._is_pressed.clear()

    async def _act(self) -> None:
        client, entity = self._client, self._entity
        if entity.action == RUN:
            await client.run_job(entity.job, wait_s=START_S)
        elif entity.action == STOP:
            await client.stop_job(entity.job)
        elif entity.action == PAUSE:
            await client.pause_job(entity.job, entity.for_s or None)
        else:
            await client.unpause_job(entity.job)
