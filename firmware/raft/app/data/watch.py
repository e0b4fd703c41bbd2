"""The changes of some keys, for a program on a board: see `client.Client.watch`."""

from raft.interpreter import IS_CLIENT, SMALL_HEAP, sleep_ms
from raft.requests import Gone, require_running

WATCH_MS = 50  # between two looks for changes


class Watch:
    """See `Client.watch`. after: the index up to which all changes were told."""

    def __init__(self, node, prefix, after):
        if not SMALL_HEAP and not isinstance(prefix, (bytes, bytearray, memoryview)):
            raise TypeError("a prefix is bytes, not %r" % (prefix,))
        self.after = after
        self._node = node
        self._prefix = prefix
        self._found = []
        if IS_CLIENT:
            node.follow(prefix)
            self._logs = None  # see Cache.logs
        else:
            node.keep_changes()

    def __aiter__(self):
        return self

    async def __anext__(self):
        while True:
            if IS_CLIENT:
                cache = self._node.cached()
                changes = cache.changes
            else:
                changes = self._node.changes
            change = self._found and changes.read(self._found.pop(0))
            if change:
                self.after = change[0]
                return change
            self._found = []
            if IS_CLIENT:
                while not cache.is_current:
                    await sleep_ms(WATCH_MS)
                if self.after is None:
                    self.after = cache.index
                if self._logs not in (None, cache.logs):
                    self.after = -1
                self._logs = cache.logs
            if self.after < changes.floor:
                self.after = changes.floor
                raise Gone(changes.floor)
            self._found = changes.since(self.after, self._prefix)
            if not self._found:
                if not SMALL_HEAP:
                    require_running(self._node)
                self.after = max(self.after, self._node.applied)
                await sleep_ms(WATCH_MS)
