"""A setting as its app has it."""

from raft import requests
from raft.app.data.shared import decoded, shown_value
from raft.app.settings.rules import DEFAULT, NAME, PREFIX, described, fitting
from raft.interpreter import IS_CLIENT

# It omits the allowed values, whose code an app that only reads would have to load. Its name keeps
# it in the heap (the linker's error_texts.py), because each read may raise it.
BAD_VALUE = "settings/%s has a bad value: see `raftctl settings`"


class Setting:
    """See `Node.setting`. row: its declaration (rules.py)."""

    def __init__(self, node, row: tuple) -> None:
        self._node = node
        self.row = row

    @property
    def name(self) -> str:
        return self.row[NAME]

    @property
    def declaration(self) -> dict:
        """The arguments of `Node.setting`, and `type`."""
        return described(self.row)

    @property
    def value(self):
        """From the local copy. Raises ValueError if the stored value doesn't fit."""
        return self._checked(shown_value(self._node, self.store_key()))

    def __call__(self):
        """The same as `value`, so that a schedule can take the setting itself."""
        return self.value

    # An app that forgets `.value` must not take a switch that is off for true.

    def __bool__(self) -> bool:
        return bool(self.value)

    def __eq__(self, other) -> bool:
        return self.value == other

    async def get(self):
        """As `value`, but the latest one."""
        if IS_CLIENT and self._node.sleeps:
            await self._node.declared.publish_once()
        answer = await self._node.client().query(requests.get_query(self.store_key()))
        return self._checked(requests.get_answer(answer))

    async def set(self, value, wait: bool = False) -> None:
        """Store a value, or typed text. Raises ValueError if it isn't allowed."""
        await self._node.client().command(self._put_command(value), wait)

    def _put_command(self, value) -> bytes:
        """An import in `set` would keep that code in the heap until the write is committed."""
        from raft.app.settings.entry import entered, stored

        return requests.put(self.store_key(), stored(entered(self.row, value)))

    def store_key(self) -> bytes:
        return PREFIX + self.row[NAME].encode()

    def _checked(self, seen):
        row = self.row
        value = row[DEFAULT] if seen is None else fitting(row, decoded(seen))
        if value is None:
            raise ValueError(BAD_VALUE % row[NAME])
        return value
