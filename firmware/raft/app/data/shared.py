"""What the programs of all nodes share: dicts and counters.

What isn't awaited is read from the node's own copy: at once, and perhaps old, for a node that is
cut off doesn't know what it misses. What is awaited asks the leader, and may raise what
`client.Client` does: NotCommitted, Unknown, OSError.
A write with `wait=True` outlasts an outage, and takes effect once.
"""

import json

from raft import requests
from raft.interpreter import IS_CLIENT, IS_CPYTHON, MAY_DECLARE


class Dict:
    """A dict from str to whatever JSON can say, at the keys "NAME/..." of the store.

    `raftctl put settings/blink_ms 100` and `await settings.set("blink_ms", 100)` are the same.
    What was put and is no JSON reads as the str that it is. "NAME/key" has at most 64 bytes, and a
    value 1,024, as JSON: else ValueError.
    """

    def __init__(self, node, prefix):
        self._node = node
        self._prefix = prefix
        if IS_CLIENT:
            node.follow(prefix.encode())

    # The node's own copy

    def __getitem__(self, key):
        value = self.local(key, self)
        if value is self:
            raise KeyError(key)
        return value

    def __setitem__(self, key, value=None):
        raise TypeError("use await d.set(key, value) or await d.delete(key)")

    __delitem__ = __setitem__

    def __contains__(self, key):
        return self.local(key, self) is not self

    def __iter__(self):
        from raft.app.data.local_keys import texts  # few programs want it

        return texts(self._node, self._prefix)

    def __len__(self):
        from raft.app.data.local_keys import count_texts

        return count_texts(self._node, self._prefix)

    def keys(self):
        return list(iter(self))

    def values(self):
        if IS_CPYTHON:
            return [value for _, value in self.items()]
        return [self[key] for key in self]

    def items(self):
        if IS_CPYTHON:  # A computer may have so many keys that a query for each takes too long.
            from raft.app.data.local_keys import stored_items

            if (items := stored_items(self._node, self._prefix)) is not None:
                return items
        return [(key, self[key]) for key in self]

    def local(self, key, default=None):
        """The value of `key`, or `default` if there is none."""
        value = shown_value(self._node, self._key(key))
        return default if value is None else decoded(value)

    def changes(self):
        """An async iterator of (key, value): all keys at first, then each change (feed.Feed)."""
        from raft.app.data.feed import Feed

        return Feed(self._node, self._prefix.encode(), decoded)

    def on_change(self, call):
        """Call `call(key, value)`, which may be a coroutine function, for all of `changes`."""
        self._node._start_loaded("on_change", self.changes().call_each, call)
        return call

    # The cluster

    async def get(self, key, default=None):
        """The value of `key` at some time during the call, or `default` if there was none."""
        value = await self._get(key, False, None)
        return default if value is None else decoded(value)

    async def set(self, key, value, ttl_s=None, wait=False):
        """Store what JSON can say under `key`. ttl_s: delete it after so many seconds."""
        if MAY_DECLARE:
            value = self._admitted(key, value)
        await self._node.client().command(requests.put(self._key(key), encoded(value), ttl_s), wait)

    async def delete(self, key, wait=False):
        """Remove `key`; whether it was there."""
        return await self._node.client().command(requests.delete(self._key(key)), wait) == b"\1"

    async def cas(self, key, expected, new, wait=False):
        """Store `new` if the value of `key` is `expected` (None: there is none); whether it was."""
        began = await self._node.client().opened()
        # Equal values can be spelled differently, so the command names the bytes that are stored.
        value = None if IS_CLIENT else requests.own_value(self._node, self._key(key))
        if IS_CLIENT or (value and decoded(value)) != expected:
            value = await self._get(key, wait, began)
        if (None if value is None else decoded(value)) != expected:
            value = None if expected is None else encoded(expected)
        return await self._cas(key, value, new, wait, began)

    async def update(self, key, function, default=None, wait=False):
        """Store `function(value)`, of `default` if there is no value; what was stored.

        When others change the value meanwhile, `function` is called again.
        """
        began = await self._node.client().opened()
        while True:
            value = await self._get(key, wait, began)
            new = function(default if value is None else decoded(value))
            if await self._cas(key, value, new, wait, began):
                return new

    async def _get(self, key, wait: bool, began):
        query = requests.get_query(self._key(key))
        return requests.get_answer(await self._node.client().query(query, wait, began))

    async def _cas(self, key, value, new, wait, began):
        if MAY_DECLARE:
            new = self._admitted(key, new)
        command = requests.cas(self._key(key), value, encoded(new))
        return await self._node.client().command(command, wait, began) == b"\1"

    def _admitted(self, key, value):
        """The value as a declared setting takes it. Raises ValueError."""
        declared = getattr(self._node, "declared", None)
        return declared.admitted(self._key(key), value) if declared else value

    def _key(self, key):
        return (self._prefix + key).encode()


class Counter:
    """A whole number of 64 bits, at the key NAME of the store, as text; 0 if there is none.

    Each `add` counts once, whatever fails. Raises ValueError where the text is no number.
    """

    def __init__(self, node, key):
        self._node = node
        self._key = key
        if IS_CLIENT:
            node.follow(key)

    @property
    def value(self):
        """The number in the node's own copy."""
        return int(shown_value(self._node, self._key) or 0)

    async def get(self):
        """The number at some time during the call."""
        answer = await self._node.client().query(requests.get_query(self._key))
        return int(requests.get_answer(answer) or 0)

    async def add(self, delta=1, wait=False):
        """Add `delta`; the sum."""
        command = requests.add(self._key, delta)
        return requests.add_result(await self._node.client().command(command, wait))


def shown_value(node, key: bytes):
    """The latest value (bytes or None) that the node has, even if it has yet to apply that.

    Raises NotCommitted on a board that has no values yet.
    """
    if node._is_behind():
        if IS_CLIENT:
            node._require_values(key)
        else:
            from raft.app.data.preview import latest_value

            return latest_value(node, key)
    return requests.own_value(node, key)


def encoded(value):
    """The value as JSON that both interpreters read alike. Raises TypeError or ValueError."""
    if not IS_CPYTHON:
        data = json.dumps(value).encode()
        if _is_ordinary(data):
            return data
    from raft.state.json_text import write_value

    return write_value(value)


def decoded(value):
    """What the bytes say as JSON; if they are none, as text; or the bytes themselves."""
    if not IS_CPYTHON and _is_ordinary(value):
        return json.loads(value)
    if not IS_CPYTHON and value.isalpha():  # A typed word is common, and needs no code loaded.
        return value.decode()
    from raft.state.json_text import read_value

    return read_value(value)


def _is_ordinary(data: bytes):
    """Whether MicroPython reads this rightly: it would write the same, in any order and spacing."""
    try:
        again = json.dumps(json.loads(data.decode())).encode()
        spaces = len(again) - len(data)
        return sum(again) - sum(data) == 32 * spaces and b"\xed" not in data  # a surrogate's start
    except Exception:  # It is no JSON, or too deep or too long for this check.
        return False
