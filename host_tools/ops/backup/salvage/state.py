"""A key-value store that knows which of its keys may have missed a change."""

# mypy: allow-untyped-calls

import struct

from host_tools.config.bridge_settings import LOCK_KEY
from host_tools.config.export_file import Contents, Entry
from host_tools.ops.backup import fencing
from host_tools.ops.backup.salvage import chunks
from host_tools.ops.backup.salvage.snapshots import Fragment
from host_tools.raftlib import EXPIRING, Machines, expiry, kv, records

INDEX_BYTES = 1 << 18  # sizes the store's hash table; committed commands apply beyond it


class State:
    """The machine of a `Sessions`. It skips the commands of apps' own machines.

    is_complete: nothing was lost. Else only the keys in `current` are known to be up to date, or to
    be absent. seen: all keys that were named. unverified: values that may never have been stored.
    may_be_copy: the next command may have been applied before, in an entry that is lost.
    """

    def __init__(self) -> None:
        self.is_complete = True
        self.may_be_copy = False
        self.current: set[bytes] = set()
        self.seen: set[bytes] = set()
        self.unverified: dict[bytes, bytes] = {}
        self._kv = kv.KeyValue(INDEX_BYTES)
        self._machines = Machines(self._kv)
        self._locks: set[bytes] = set()
        self._unknown_ttls: set[bytes] = set()

    def lose_entries(self) -> None:
        self.is_complete = False
        self.current.clear()

    def skip(self, payload: bytes) -> bytes:
        """A command may or may not have had its effect. Returns its key, if it has one."""
        key = self._parsed(payload)[1]
        self.seen.add(key)
        self.current.discard(key)
        return key

    def suspect(self, payload: bytes) -> None:
        """As `skip`, for a command that is intact."""
        operation, key, operand = self._parsed(payload)
        if self.skip(payload) and operation == records.PUT:
            self.unverified[key] = operand

    def apply(self, view: bytes | memoryview, now: int) -> bytes:
        payload = bytes(view)
        operation, key, _ = self._parsed(payload)
        if not key:
            return b""
        self.seen.add(key)
        is_known = self.is_complete or (key in self.current and not self.may_be_copy)
        if operation == records.DELETE and payload.startswith(EXPIRING):
            if is_known and key not in self._unknown_ttls:
                self._machines.apply(payload, now)
            else:  # its deadline is lost, but the leader found it due
                self._kv.mirror(self.skip(payload), None)
                self.unverified.pop(key, None)
        elif operation in (records.PUT, records.DELETE):
            self._machines.apply(payload, now)
            self._unknown_ttls.discard(key)
            self._locks.discard(key)
            self.unverified.pop(key, None)
            self.current.add(key)
            if self.may_be_copy:
                self.skip(payload)
        elif is_known:
            self._machines.apply(payload, now)
        else:  # from a stale value it would compute one that never existed
            self.skip(payload)
            if operation in (records.LOCK, records.UNLOCK):
                self._locks.add(key)
        return b""

    def restore(self, fragment: Fragment) -> None:
        """Take in a part of a snapshot, after all entries up to its index."""
        self.is_complete = fragment.is_whole
        self._kv.restore(records.TABLE + b"-")  # ends the locks of an earlier fragment
        for chunk in sorted(fragment.state, key=lambda chunk: chunk[:1]):  # keys before deadlines
            if key := chunks.key_of(chunk):
                if not fragment.is_whole and key not in self.current:
                    self._drop_stale_ttl(key)
                self.current.add(key)
                self.unverified.pop(key, None)
            if chunk.startswith((b"\0", EXPIRING)):
                self._machines.restore(chunk)
        self.seen |= set(map(chunks.key_of, fragment.damaged + fragment.probable))
        for chunk in fragment.probable:
            if (key := chunks.key_of(chunk)) and key not in self.current:
                self.unverified[key] = chunk[2 + len(key) :]

    def _drop_stale_ttl(self, key: bytes) -> None:
        """A lost entry may have made the key permanent."""
        self._unknown_ttls.add(key)
        head = bytes((len(key),)) + key
        if self._kv.record(head):
            self._deadlines().pop(head, None)

    def _deadlines(self) -> dict[bytes, bytes]:
        return getattr(self._kv.expiry, "deadlines", {})

    def contents(self, with_unverified: bool) -> Contents:
        """As `raftctl export` would write them."""
        values = {r[1 : 1 + r[0]]: r[1 + r[0] :] for r in self._kv.snapshot() if r[0]}
        values |= self.unverified if with_unverified else {}
        values.pop(LOCK_KEY.encode(), None)
        deadlines = self._deadlines()
        ttls = {head[1:]: struct.unpack("<II", rest)[1] for head, rest in deadlines.items()}
        locks = self._locks | {head[1:] for head in self._kv.locks}
        if not self.is_complete:
            locks |= {key for key, value in values.items() if fencing.has_generated_owner(value)}
        return Contents(
            {key: Entry(value, ttls.get(key)) for key, value in values.items()},
            locks=frozenset(
                key for key in locks - ttls.keys() if fencing.number(values.get(key)) is not None
            ),
        )

    def _parsed(self, payload: bytes) -> tuple[int, bytes, bytes]:
        """Operation, key and operand. The key is empty unless it is a command for the store."""
        start = len(EXPIRING) + expiry.SECONDS_BYTES if payload.startswith(EXPIRING) else 1
        command = payload[start:]
        if not payload.startswith((b"\0", EXPIRING)) or not self._kv.is_valid(command):
            return 0, b"", b""
        return command[0], command[2 : 2 + command[1]], command[2 + command[1] :]
