"""Finds the latest values in a node's own flash, while its copy of the store is behind that.

The copy is behind while a snapshot is read back, and after a start until the log is applied. Until
it hears a leader, a node applies its log only up to the commit index that it has stored. The rest
may be committed too, so the app sees its effect. Nothing here changes the node's state.

One scan finds the *changes* of a whole dict: by key, the value that the log's end gives it.
"""

import struct

from raft.consensus.rpc import COMMAND, MAX_DATA, MAX_NUMBER
from raft.interpreter import SMALL_HEAP, ticks_diff, ticks_ms
from raft.loader import keep
from raft.requests import outage, own_value
from raft.state.blobs import HEAD_BYTES
from raft.state.kv import is_expected, value_at
from raft.state.machines import EXPIRING
from raft.state.records import ADD, DELETE, PUT
from raft.state.sessions import CLOCK_BYTES

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.app.data import DataNode

    Value = bytes | bool | None  # The only bool is LEFT_OUT.

# Bounds of one dict's changes: their number, and the bytes of their values
MAX_KEYS, MAX_BYTES = (32, 512) if SMALL_HEAP else (4096, 65536)
LEFT_OUT = True  # in place of a value, which then takes a scan of its own
MORE = b""  # This key is among the changes if further keys were left out.
TTL_BYTES = 4


def latest_value(node: "DataNode", key: bytes) -> "bytes | None":
    """Raises NotCommitted if the node has no values, or a callback has interrupted its step."""
    changes = _changes(node, key[: key.find(b"/") + 1] or key)
    value = changes[key] if key in changes else _applied_value(node, key)
    is_unknown = value is LEFT_OUT or value is None and MORE in changes and key not in changes
    return _scanned(node, key, False).get(key) if is_unknown else value


def latest_records(node: "DataNode", prefix: bytes) -> list:
    """The records of that dict, as kv.py has them. Beyond MAX_KEYS changes, some are older."""
    changes, records = _changes(node, prefix), []
    for record in node.own_kv.snapshot() if node.compaction.restored else ():
        key = bytes(record[1 : 1 + record[0]])
        if key.startswith(prefix) and key not in changes:
            records.append(record)
    for key in changes:
        if key and (value := latest_value(node, key)) is not None:
            records.append(bytes((len(key),)) + key + value)
    return records


def latest_keys(node: "DataNode", prefix: bytes) -> "list[bytes]":
    """The keys of those records, in order."""
    return sorted([bytes(record[1 : 1 + record[0]]) for record in latest_records(node, prefix)])


def _applied_value(node: "DataNode", key: bytes) -> "bytes | None":
    return own_value(node, key) if node.compaction.restored else None


def _changes(node: "DataNode", prefix: bytes) -> dict:
    """prefix: of a dict, or a counter's key."""
    if node._started_with == MAX_NUMBER:
        from raft.app.data.first_copy import require_values

        require_values(node, prefix)
    keep(__name__)  # A board that is alone may read in a loop for hours.
    known = node.known_previews()
    if prefix not in known:
        known[prefix] = _scanned(node, prefix, prefix[-1:] == b"/")
    return known[prefix]


def _scanned(node: "DataNode", wanted: bytes, is_prefix: bool) -> dict:
    if node._is_amid:  # That step may be using the store's buffers.
        raise outage("shared data isn't loaded yet: read it in a task")
    began, scan = ticks_ms(), _Scan(node, wanted, is_prefix)
    node.read_flash(lambda: scan.read_log(scan.read_base() + 1))
    if node.runner:  # This time doesn't count against the app's task.
        node.runner.excused_ms += ticks_diff(ticks_ms(), began)
    return scan.found


class _Scan:
    """Follows some keys through snapshot and log."""

    def __init__(self, node: "DataNode", wanted: bytes, is_prefix: bool) -> None:
        self.found: dict = {}
        self._node = node
        self._wanted = wanted
        self._is_prefix = is_prefix
        self._free_bytes = MAX_BYTES
        self._newest: dict = {}  # by session: the number of its newest command
        self._is_in_sessions = True

    def read_base(self) -> int:
        """Start from the node's copy, or else from its snapshot. Returns the index of that."""
        node = self._node
        if node.compaction.restored:
            for session in node.sessions._sessions.values():
                self._note_session(session)
            return node.applied
        from raft.storage.read_back import read_back

        pieces = read_back(node.store, node.sessions, self._take_chunk)
        while node.store.snapshot.index and next(pieces):
            pass
        return node.store.snapshot.index

    def _note_session(self, known: "bytes | bytearray") -> None:
        session, number = struct.unpack_from(">II", known, 4)
        self._newest[session] = number

    def _take_chunk(self, chunk: "bytes | bytearray") -> None:
        """Take a chunk of the snapshot (sessions.py and machines.py in state/ have the format)."""
        if self._is_in_sessions:
            self._is_in_sessions = len(chunk) > CLOCK_BYTES
            if self._is_in_sessions:
                self._note_session(chunk)
        elif type(chunk) is bytearray or not chunk[0]:
            record = chunk if type(chunk) is bytearray else chunk[1:]
            key = bytes(record[1 : 1 + record[0]])
            if self._wants(key):
                self._note(key, self._loaded(record)[1 + len(key) :])

    def read_log(self, index: int) -> None:
        core, log = self._node.core, self._node.core.log
        last = min(log.last, self._node._started_with)
        if core.overfull_sectors:  # It has dropped its copy, and applies nothing for now.
            last = max(last, core.commit)
        while index <= last:
            for _, kind, data in log.slice(index, MAX_DATA // 4, HEAD_BYTES):
                if kind == COMMAND and index <= last:
                    self._follow(self._loaded(data))
                index += 1

    def _loaded(self, data: "bytes | bytearray") -> bytes:
        if SMALL_HEAP and isinstance(data, bytearray):
            return bytes(self._node.store.blobs.load(data))
        return bytes(data)

    def _wants(self, key: bytes) -> bool:
        return key.startswith(self._wanted) if self._is_prefix else key == self._wanted

    def _follow(self, data: bytes) -> None:
        """data: of a log entry. kv.py has the format of its command."""
        if data[HEAD_BYTES : HEAD_BYTES + len(EXPIRING)] == EXPIRING:
            command = data[HEAD_BYTES + len(EXPIRING) + TTL_BYTES :]
        else:
            command = data[HEAD_BYTES + 1 :] * (data[HEAD_BYTES : HEAD_BYTES + 1] == b"\0")
        at = value_at(command)
        key = command[2 : 2 + command[1]] if at and command[0] <= ADD else b""
        if self._wants(key):
            session, number = struct.unpack_from("<II", data, 4)
            if not number or number > self._newest.get(session, 0):  # It is no repetition.
                self._newest[session] = number
                self._note(key, self._result(key, command, at))

    def _result(self, key: bytes, command: bytes, at: int) -> "Value":
        """The key's value after that command, whose operand begins at `at`."""
        if command[0] in (PUT, DELETE):
            return command[at:] if command[0] == PUT else None
        old = self.found[key] if key in self.found else _applied_value(self._node, key)
        if old is LEFT_OUT:
            return old
        if command[0] == ADD:
            from raft.state.counters import add

            return add(old, command[at:])[0] or old
        return command[at:] if is_expected(command[2 + len(key) : at], old) else old

    def _note(self, key: bytes, value: "Value") -> None:
        if key not in self.found and len(self.found) >= MAX_KEYS:
            self.found[MORE] = None
            return
        self._free_bytes += _size(self.found.get(key))
        if self._is_prefix and _size(value) > self._free_bytes:
            value = LEFT_OUT
        self._free_bytes -= _size(value)
        self.found[key] = value


def _size(value: "Value") -> int:
    return len(value) if isinstance(value, bytes) else 0
