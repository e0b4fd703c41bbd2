"""The client for a program with its own main loop, on any MicroPython that has sockets.

    client = Client("raft-client.json")
    client.put("lamp", "on")

Keys and values are str or bytes, and values come back as bytes. Each call blocks for at most about
`timeout_ms`, and may raise NotCommitted or Unknown (raft/requests.py).
"""

import json
import select

# This comes first, because deeply nested imports overflow MicroPython's stack.
from raft.wire import messages  # noqa: F401

# isort: split
from raft import requests
from raft.interpreter import ticks_ms
from raft.remote.connection import Connection
from raft.state.listing import keys_answer, keys_query


class Client:
    """config: the file that `raftctl credential --micropython` writes, or its contents (dict).

    Each call blocks for about `timeout_ms` milliseconds at most. It raises NotCommitted if it had
    no effect, Unknown if it may have one, and ValueError for a bad key or value.
    """

    def __init__(self, config: "str | dict" = "raft-client.json", timeout_ms: int = 5000) -> None:
        if isinstance(config, str):
            with open(config) as file:
                config = json.load(file)
        self.timeout_ms = timeout_ms
        self._connection = Connection(config, self._pause)
        self._connection.open()

    def get(self, key: "str | bytes") -> "bytes | None":
        """The value, or None."""
        return self._get(_bytes(key), ticks_ms())

    def _get(self, key: bytes, began):
        return requests.get_answer(self.query(requests.get_query(key), began))

    def keys(self, prefix: "str | bytes" = b"") -> "list[bytes]":
        """The keys (bytes) that begin with `prefix`, in order."""
        return self._keys(prefix, ticks_ms())

    def _keys(self, prefix, began) -> list:
        found: list = []
        has_more = True
        while has_more:
            query = keys_query(_bytes(prefix), found[-1] if found else b"")
            page, has_more = keys_answer(self.query(query, began))
            found += page
        return found

    def put(self, key: "str | bytes", value: "str | bytes", ttl_s: "int | None" = None) -> None:
        """ttl_s: delete the key after so many seconds of cluster time."""
        began = ticks_ms()
        self.command(requests.put(_bytes(key), self._admitted(key, value, began), ttl_s), began)

    def delete(self, key: "str | bytes") -> bool:
        """Whether the key existed."""
        return self.command(requests.delete(_bytes(key))) == b"\1"

    def cas(self, key: "str | bytes", expected: "str | bytes | None", new: "str | bytes") -> bool:
        """Store `new` if the value is `expected` (None: there is none); whether it was."""
        began = ticks_ms()
        new = self._admitted(key, new, began)
        return self.command(requests.cas(_bytes(key), _bytes(expected), new), began) == b"\1"

    def add(self, key: "str | bytes", delta: int = 1) -> int:
        """Add to a counter; the sum."""
        return requests.add_result(self.command(requests.add(_bytes(key), delta)))

    def lock(self, key: "str | bytes", owner: "str | bytes", ttl_s: int) -> "tuple[int, int]":
        """Take or renew a lock: (fencing number, ttl_s), or (0, seconds until it is free)."""
        command = requests.lease(_bytes(key), _bytes(owner), ttl_s)
        return requests.lease_result(self.command(command))

    def unlock(self, key: "str | bytes", owner: "str | bytes") -> bool:
        """Whether `owner` held the lock."""
        return self.command(requests.unlock(_bytes(key), _bytes(owner))) == b"\1"

    def query(self, payload: bytes, began=None) -> bytes:
        return _result(self._connection.query(payload, self.timeout_ms, False, began))

    def command(self, payload: bytes, began=None) -> bytes:
        return _result(self._connection.command(payload, self.timeout_ms, False, began))

    def close(self) -> None:
        self._connection.endpoint.close()

    def _admitted(self, key, value, began) -> bytes:
        """The value as the apps' declarations take it (settings/rules.py). Raises ValueError."""
        key, value = _bytes(key), _bytes(value)
        if key.startswith(b"settings/") and self._get(b"_settings", began) == b"1":
            from raft.app.settings.entry import entered, stored
            from raft.state.json_text import read_value

            for page in self._keys(b"_settings/", began):
                for row in read_value(self._get(page, began) or b"[]")[1:]:  # type: ignore[index]
                    if key == b"settings/" + row[0].encode():
                        value = stored(entered(row, value))
        return value

    async def _pause(self, ms: int) -> None:
        poller = select.poll()
        poller.register(self._connection.endpoint.socket, select.POLLIN)
        if poller.poll(ms):
            self._connection.receive()


def _result(coroutine):
    """Run a coroutine that blocks instead of yielding."""
    try:
        coroutine.send(None)
    except StopIteration as e:
        return e.value


def _bytes(text):
    return text.encode() if isinstance(text, str) else text
