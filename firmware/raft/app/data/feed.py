"""The changes of a shared dict, as this node applies them: see `shared.Dict.changes`."""

from binascii import crc32

from raft.consensus.rpc import MAX_NUMBER
from raft.interpreter import IS_CLIENT, IS_CPYTHON, SMALL_HEAP, sleep_ms
from raft.requests import require_running
from raft.state.changes import has_prefix

LOOK_MS = 50  # between two looks for changes
START_LOOKS = 60  # in which a starting node may catch up, before its stale copy is reported
# In a large heap, the node gets a turn after so many keys were searched or reported.
STEP_KEYS = 500 if IS_CPYTHON else 50


class Feed:
    """An async iterator of (key, value); the value of a key that was deleted is None.

    It reports all keys at first. After a snapshot, or when more has changed at once than the node
    remembers (changes.py), it reports the keys whose values differ from those reported last.
    """

    _subject = ""  # by which the verdict names its callback, while the last call has failed

    def __init__(self, node, prefix: bytes, decoded) -> None:
        self._node = node
        self._decoded = decoded
        self._prefix = prefix
        self._after = -1  # the index up to which all is reported
        self._looks = 0
        self._reported = {}  # key -> a checksum of the value that it was last reported with
        self._found = []
        if not SMALL_HEAP:
            self._paused: tuple = ()  # or the state of `_find_all` between two steps
        if IS_CLIENT:
            self._store = None  # of the cache, which gets another one whenever it is reloaded
        else:
            node.keep_changes()

    def __aiter__(self):
        return self

    async def __anext__(self):
        while True:
            if not SMALL_HEAP:
                while self._paused:
                    await sleep_ms(1)
                    self._find_all(self._paused[0])
            while self._found:
                if not SMALL_HEAP and len(self._found) % STEP_KEYS == 0:
                    await sleep_ms(1)
                change = self._changes().read(self._found.pop(0))
                if not change:  # the app was so slow that the value has left the flash
                    self._after = -1
                    break
                _, key, value = change
                if value is None:
                    self._reported.pop(key, None)
                else:
                    self._reported[key] = _checksum(value)
                try:
                    value = None if value is None else self._decoded(value)
                    return key[len(self._prefix) :].decode(), value
                except UnicodeError:
                    pass  # another client's key: those of a dict are text
            self._found = []
            self._look()
            if not self._found and (SMALL_HEAP or not self._paused):
                if not SMALL_HEAP:
                    require_running(self._node)
                await sleep_ms(LOOK_MS)

    async def call_each(self, call) -> None:
        self._looks = self._looks or START_LOOKS - 1  # This task's start has waited already.
        async for key, value in self:
            try:
                result = call(key, value)
                if hasattr(result, "send"):  # a coroutine
                    await result
            except Exception as e:  # The task starts again, but the app has lost this change.
                if not getattr(e, "is_outage", False):
                    self._subject = "on_change of " + self._prefix[:-1].decode()
                    self._node.runner.dead_code()[self._subject] = None
                raise
            if self._subject:
                self._node.runner.dead_code().pop(self._subject, None)
                self._subject = ""

    def _changes(self):
        if IS_CLIENT:
            return self._node.cached().changes
        return self._node.changes

    def _look(self) -> None:
        node = self._node
        if IS_CLIENT:
            return self._look_at(node.cached())
        if not node.core or not node.compaction.restored:
            return
        if self._after >= node.changes.floor:
            self._found = node.changes.since(self._after, self._prefix)
        elif self._after >= 0 or node.age_ms() < MAX_NUMBER:
            self._find_all(self._after < 0)
        else:
            # The log of a node that has just started is history: skip to the present state.
            self._looks += 1
            is_early = node.applied < node.core.commit or node._started_with == MAX_NUMBER
            if self._looks == START_LOOKS and is_early:
                self._looks -= 1
            elif self._looks == START_LOOKS:
                self._find_all(True)
            return
        self._after = node.applied

    def _look_at(self, cache) -> None:
        if cache.is_current:
            if cache.store is self._store and self._after >= cache.changes.floor:
                self._found = cache.changes.since(self._after, self._prefix)
            else:
                self._store = cache.store
                self._find_all(self._after < 0)
            self._after = cache.index

    def _find_all(self, even_unchanged: bool) -> None:
        if not SMALL_HEAP and self._paused:
            _, found, records = self._paused
            self._paused = ()
        else:
            found = {key: (-1, bytes((len(key),)) + key) for key in self._reported}
            store = self._store if IS_CLIENT else self._node.sessions.machine.default
            is_behind = not IS_CLIENT and self._node._is_behind()
            records = self._latest_records() if is_behind else store.snapshot()
        if not SMALL_HEAP:
            left, records = STEP_KEYS, iter(records)
        for record in records:
            if has_prefix(record, self._prefix):
                _, key, value = self._changes().read((1, record))
                found[key] = 1, record  # no copy of the whole store
                if not even_unchanged and self._reported.get(key) == _checksum(value):
                    del found[key]
            if not SMALL_HEAP:
                left -= 1
                if not left:
                    self._paused = even_unchanged, found, records
                    return
        self._found = [found[key] for key in sorted(found)]

    def _latest_records(self) -> list:
        from raft.app.data.preview import latest_records

        return latest_records(self._node, self._prefix)


def _checksum(value) -> int:
    return crc32(value) & MAX_NUMBER  # a small integer takes no heap
