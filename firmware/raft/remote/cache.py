"""A client board's copy of the keys that its app uses, kept current by a watch.

A node allows each client one watch (raft/node/server/watchers.py), so the watch is for what all
prefixes have in common, and other keys are dropped here.
"""

import struct

from raft import requests
from raft.interpreter import sleep_ms, ticks_diff, ticks_ms
from raft.remote.connection import FIRST_WAIT_MS
from raft.requests import ANY_EPOCH, ClusterError, Unknown
from raft.state.changes import Changes
from raft.state.kv import KeyValue
from raft.state.listing import keys_answer, keys_query
from raft.wire import messages

TIMEOUT_MS = 5000
ANSWER_MS = 1500  # a node holds a watch for a second
NODE_LAG_MS = 2000  # a node that has heard no leader for so long refuses watches
POLL_MS = 20
FIND_MS = 300
RETRY_MS = 1000
FULL_MS = 30000  # before keys that didn't fit are read again
HISTORY_BYTES = 1024


class Cache:
    """store: the keys. index: the entry of the log that they are as of; 0 until they are loaded.

    changes: the latest ones, for the app's watches. turn: which of the nodes is watched.
    logs: rises whenever `index` is one of another log, because the cluster was wiped or recovered.
    missing: the prefixes whose keys it has never had. is_overfull: whether they once didn't fit.
    current_at: by `uptime()`, when the keys were last known to be current; None: never.
    """

    def __init__(self, connection, max_bytes: int, turn: int, uptime) -> None:
        self.store = KeyValue(max_bytes)
        self.changes = Changes(HISTORY_BYTES)
        self.index = self.logs = 0
        self.is_current = False  # whether it has all prefixes, and has missed no change
        self.current_at: "int | None" = None
        self._uptime = uptime
        self._connection = connection
        self._prefixes: list = []
        self.missing: list[bytes] = []
        self.is_overfull = False
        self._common = b""
        self._turn = turn
        self._has_failed = False
        self._epoch = ANY_EPOCH

    def follow(self, prefix: bytes) -> None:
        """Also keep the keys that begin with that."""
        if not self.has(prefix):
            if not self._prefixes:
                self._common = prefix
            while not prefix.startswith(self._common):
                self._common = self._common[:-1]
            self._prefixes.append(prefix)
            self.missing.append(prefix)
            self.is_current = False

    def has(self, key: bytes) -> bool:
        return any([key.startswith(prefix) for prefix in self._prefixes])

    async def catch_up(self, wait: bool, began, timeout_ms: int) -> None:
        """Wait until the cache has a write that was just acknowledged. Raises Unknown."""
        while True:
            try:
                return await self._catch_up(ticks_ms() if wait else began, timeout_ms)
            except ClusterError:
                if not wait:
                    raise Unknown("the write has happened, but this board's copy may still lack it")
                await sleep_ms(RETRY_MS)

    async def _catch_up(self, began, timeout_ms: int) -> None:
        index, epoch = await self._leaders_position(began, timeout_ms)
        while not self._has_failed:
            is_same_log = epoch == self._epoch or not (any(epoch) and any(self._epoch))
            if self.is_current and is_same_log and self.index >= index:
                return
            if ticks_diff(ticks_ms(), began) >= timeout_ms:
                raise ClusterError
            await sleep_ms(POLL_MS)

    async def run(self) -> None:
        """Raises RuntimeError if the keys don't fit."""
        if self._has_failed:
            await sleep_ms(FULL_MS)
        self._has_failed = False
        try:
            await self._connection.find(FIND_MS, True)
            while True:
                await self._keep_current()
        except RuntimeError:
            self.is_overfull = True
            raise
        finally:
            self._has_failed = True
            self.is_current = False  # it has only a part of the last changes

    async def _keep_current(self) -> None:
        if not self._prefixes:
            return await sleep_ms(FIND_MS)
        try:
            await self._load()
            while self.is_current:
                self.current_at = self._uptime() - NODE_LAG_MS
                self.index = await self._watch(self.store, self.index)
        except ClusterError:
            self.is_current = False
            await sleep_ms(RETRY_MS)

    async def _load(self) -> None:
        """Read all keys. The app sees the old ones until the new ones are consistent."""
        prefixes = len(self._prefixes)
        store = KeyValue(self.store.max_bytes)
        index = await self._watch(store, None)
        for prefix in self._prefixes:
            after, has_more = b"", True
            while has_more:
                keys, has_more = keys_answer(await self._query(keys_query(prefix, after)))
                for after in keys:
                    value = requests.get_answer(await self._query(requests.get_query(after)))
                    _keep(store, after, value)
        end, epoch = await self._leaders_position(ticks_ms(), TIMEOUT_MS)
        while index < end:
            index = await self._watch(store, index)
        if any(epoch) and epoch != self._epoch:
            self._adopt(epoch)
            raise ClusterError  # the keys may be of two logs
        store.on_change = self.changes.add
        self.changes.reset(index)
        self.store, self.index = store, index
        self.missing = self._prefixes[prefixes:]
        self.is_current = not self.missing

    def _adopt(self, epoch: bytes) -> None:
        """epoch: of a node's reply; zeros if the node knows none."""
        if any(epoch):
            self.logs += any(self._epoch) and epoch != self._epoch
            self._epoch = epoch

    async def _watch(self, store, after) -> int:
        """Apply the next changes behind that index; the index that `store` is then as of.

        after: None only asks for the present index. Raises ClusterError if the keys must be read
        again: changes were missed, or no node replies, and the cluster may come back with an
        emptied log.
        """
        connection = self._connection
        for _ in range(3 * len(connection.addresses) + 2):
            nodes = sorted(connection.addresses)
            node, reply = nodes[self._turn % len(nodes)] if nodes else 0, None
            if node:
                request = requests.watch(after, self._common, self._epoch)
                reply = await connection.ask(node, messages.WATCH, request, ANSWER_MS, POLL_MS)
            status, result = reply or (None, b"")
            if status in (messages.OK, messages.GONE):
                self._adopt(result[-len(ANY_EPOCH) :])
                result = result[: -len(ANY_EPOCH)]
            if status == messages.OK:
                index, changes = requests.watch_answer(result)
                for changed_at, key, value in changes:
                    if self.has(key):
                        self.changes.index = changed_at
                        _keep(store, key, value)
                return index
            if status == messages.GONE:
                break
            if status != messages.STALE:
                await connection.find(FIND_MS, True)
                self._turn += 1
        raise ClusterError()

    async def _query(self, query: bytes) -> bytes:
        return await self._connection.query(query, TIMEOUT_MS)

    async def _leaders_position(self, began, timeout_ms: int) -> tuple:
        """(index, epoch), no earlier than any reply that the connection has had."""
        asked = ticks_ms()
        reply = await self._ask_position(began, timeout_ms)
        if ticks_diff(ticks_ms(), asked) >= FIRST_WAIT_MS:
            # Another node may have replied. After a read, it has applied all that is committed.
            await self._connection.query(requests.get_query(b"?"), timeout_ms, False, began)
            reply = await self._ask_position(began, timeout_ms)
        return struct.unpack_from("<I", reply)[0], reply[4:]

    async def _ask_position(self, began, timeout_ms: int) -> bytes:
        request = requests.watch(None, b"", ANY_EPOCH)
        return await self._connection.call(messages.WATCH, request, began, timeout_ms)


def _keep(store, key: bytes, value) -> None:
    store.mirror(key, value)
    if store.used > store.max_bytes:
        raise RuntimeError(
            "the app's dicts and counters take more than %d KB: raise cache_kb, or use "
            "node.client()" % (store.max_bytes // 1024)
        )
