"""All settings of one board's app. It keeps their declarations in the store, for the tools.

`deploy` deletes the keys of a board whose new app declares nothing. Tools also ignore those of a
node that no longer reports settings, or was removed, but not of one that is off. If the store is
too full for them, writers may check nothing: `raftctl status` says so, and the board tries again
every 5 s.
"""

from raft.app.settings.rules import PREFIX
from raft.app.settings.setting import Setting
from raft.interpreter import IS_CLIENT, sleep_ms
from raft.requests import ClusterError
from raft.wire.messages import MAX_NUMBER

START_MS = 100  # between two checks whether the node has caught up
RETRY_MS = 5000
REVIEW_MS = 60000  # the records may have been deleted since
MAX_MISFITS = 3  # that a status names


class Declared:
    """An iterable of them, in the order of their declaration."""

    def __init__(self, node) -> None:
        self.all: list = []
        self._node = node
        self._is_published = False
        if IS_CLIENT:
            node.follow(PREFIX)
        node.beside("settings", self._keep_published)

    def __iter__(self):
        return iter(self.all)

    def add_setting(self, row: tuple) -> Setting:
        """Declare the setting of a row that `form.row_of` has made. Raises ValueError."""
        from raft.app.settings.form import added

        return added(self.all, Setting(self._node, row))

    def admitted(self, key: bytes, value):
        """What to write for that value: bytes if it is bytes. Raises ValueError."""
        for setting in self.all if key.startswith(PREFIX) else ():
            if setting.store_key() == key:
                from raft.app.settings.entry import entered, stored

                is_raw = isinstance(value, (bytes, bytearray, memoryview))
                value = entered(setting.row, value)
                return stored(value) if is_raw else value
        return value

    def status_fields(self) -> dict:
        """`settings`: whether the store has the declarations, then names whose values don't fit."""
        fields: list = [self._is_published]
        for setting in () if self._node._is_behind() else self.all:
            try:
                setting()
            except ValueError:
                fields.append(setting.row[0])
            except RuntimeError:  # a client that sleeps has no copy
                break
        return {"settings": fields[: 1 + MAX_MISFITS]}

    async def _keep_published(self) -> None:
        while True:
            if not IS_CLIENT:
                while self._node.age_ms() >= MAX_NUMBER:
                    await sleep_ms(START_MS)
            try:
                await self._publish()
            except ClusterError:  # such as a full store; the settings work anyway
                self._is_published = False
            except MemoryError:  # a fragmented heap may lack a piece for a page
                pass
            await sleep_ms(REVIEW_MS if self._is_published else RETRY_MS)

    async def publish_once(self) -> None:
        """For a client that sleeps, which may do so before its task has published them."""
        try:
            if not self._is_published:
                await self._publish()
        except ClusterError as e:
            if e.is_outage:
                raise

    async def _publish(self) -> None:
        from raft.app.settings.publish import publish

        await publish(self._node, self.all)
        self._is_published = True
