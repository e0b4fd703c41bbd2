"""A declared button, which starts a run of a schedule."""

import asyncio
from collections.abc import Awaitable, Callable

from host_tools.aio import AsyncClient, ClusterError
from host_tools.config.bridge_settings import Entity
from host_tools.ops import schedules

PRESS = b"PRESS"
# A press has no id, so a copy of it can be recognised only by coming soon after it.
REPEAT_S = 30
START_S = 15  # for a board to start the run; it must not start hours after the press
POLL_S = 0.5


class Button:
    """report: gets a line for the user."""

    def __init__(self, client: AsyncClient, entity: Entity, report: Callable[[str], None]) -> None:
        self._client = client
        self._key = entity.key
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
                await self._start()
                on_started()
            except (ClusterError, ValueError) as e:
                self._report(f"{self._name}: the press failed: {e}")
            self._is_pressed.clear()

    async def _start(self) -> None:
        """Raises ValueError if no run starts, and ClusterError."""
        client, key, end = self._client, self._key, self._now() + START_S
        value = await client.get(key)
        while not await client.cas(key, value, schedules.requesting(value)):
            value = await client.get(key)
        while True:
            await asyncio.sleep(POLL_S)
            try:
                value = await client.get(key)
                if not (record := schedules.record(value)) or not record.asked:
                    return
                withdrawn = schedules.requesting(value, False)
                if self._now() >= end and await client.cas(key, value, withdrawn):
                    raise ValueError(
                        f"no board has started it in {START_S} s: see `raftctl status`"
                    )
            except ClusterError:
                continue  # the request has to be withdrawn once there is a majority again
