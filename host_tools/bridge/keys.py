"""The declared keys: follows their committed values, and writes commands to them."""

import asyncio
import os
from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterable

from host_tools.aio import ClusterError, Gone
from host_tools.bridge import values
from host_tools.bridge.election import Election, LeaderClient
from host_tools.config.bridge_settings import Entity

REREAD_S = 1.0  # at least, between two reads of all keys
WRITE_PAUSE_S = 0.05  # an automation in a loop must leave the boards time for others
SHOWN_BYTES = 40  # of a value in a message


class Keys:
    """show: gets each new state, as a payload. report: gets a line for the user."""

    def __init__(
        self,
        client: LeaderClient,
        entities: Iterable[Entity],
        show: Callable[[Entity, bytes], None],
        report: Callable[[str], None],
    ) -> None:
        self._client = client
        self._show = show
        self._report = report
        self.use(entities)
        self._misfits: set[Entity] = set()  # reported, until their value fits again
        self._commands: dict[str, bytes] = {}  # key -> the latest value that waits
        self._has_commands = asyncio.Event()

    def use(self, entities: Iterable[Entity]) -> None:
        """Serve these from now on. `follow` must then be started again."""
        self._entities = defaultdict[bytes, list[Entity]](list)
        for entity in entities:
            self._entities[entity.key.encode()].append(entity)

    async def follow(self, on_current: Callable[[], None]) -> None:
        """Show all keys, call `on_current`, then show each change; until cancelled."""
        if not self._entities:
            return on_current()
        # One watch for all, since a board serves few. Keys are no paths: any byte may end it.
        prefix = os.path.commonprefix(list(self._entities))  # noqa: RUF071
        now = asyncio.get_running_loop().time
        while True:
            started = now()
            try:
                async with self._client.watch(prefix) as changes:
                    for key in self._entities:
                        self._changed(key, await self._client.get(key))
                    on_current()
                    async for change in changes:
                        self._changed(change.key, change.value)
            except (Gone, ClusterError):  # a board keeps few changes
                await asyncio.sleep(started + REREAD_S - now())

    def command(self, entity: Entity, payload: bytes) -> None:
        """Queue a write, in place of an earlier one to that key."""
        try:
            self._commands[entity.key] = values.to_stored(entity, payload)
        except ValueError as e:
            self._report(f"{entity.key}: refused the command {_shown(payload)}: {e}")
        else:
            self._has_commands.set()

    async def write(self, election: Election, is_alone: Callable[[], Awaitable[bool]]) -> None:
        """Carry out commands, one at a time; until cancelled."""
        while await self._has_commands.wait():
            key = next(iter(self._commands))
            value = self._commands.pop(key)
            try:
                if not await is_alone():
                    self._report(
                        f"{key}: the command {_shown(value)} is ignored, because another bridge "
                        "uses the same topics"
                    )
                # A bridge that was suspended may find commands that its successor has carried out.
                elif await election.read():
                    await self._client.put(key, value)
            except ClusterError as e:
                self._report(f"{key}: the command {_shown(value)} failed: {e}")
            except ValueError as e:  # an app declares the key
                self._report(f"{key}: refused the command {_shown(value)}: {e}")
            if not self._commands:
                self._has_commands.clear()
            await asyncio.sleep(WRITE_PAUSE_S)

    def _changed(self, key: bytes, stored: bytes | None) -> None:
        for entity in self._entities.get(key, ()):
            try:
                state = values.to_state(entity, stored)
                self._misfits.discard(entity)
            except ValueError as e:
                state = values.unknown(entity)
                if entity not in self._misfits:
                    self._misfits.add(entity)
                    self._report(f"{entity.key}: {_shown(stored or b'')} is shown as unknown: {e}")
            self._show(entity, state)


def _shown(value: bytes) -> str:
    return repr(value[:SHOWN_BYTES].decode(errors="replace")) + "..." * (len(value) > SHOWN_BYTES)
