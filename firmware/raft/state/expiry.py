"""Keys that expire: a built-in state machine that keeps deadlines for keys of the store.

It is loaded by its first command (machines.py), so a cluster without such keys has neither its code
in the heap nor its chunks in snapshots.

A command is a u32 number of seconds, little endian, and then a command of kv.py:

    1 to MAX_EXPIRY_S, PUT   stores the value, and sets the key's deadline
    0, DELETE                removes the key if its deadline has come; only leaders log it

Any other change of the key removes its deadline. Below, a head is a key with its u8 length.

    chunk of a snapshot   head, u32 deadline in cluster time, u32 seconds
    query                 a head, or nothing
    its answer            u8 more, then the chunks of the following heads, in order
"""

import struct

from raft.interpreter import SMALL_HEAP
from raft.state.kv import KEY_RAM_BYTES, MAX_EXPIRY_S, KeyValue
from raft.state.records import BROKEN, DELETE, MAX_ANSWER, PUT

if not SMALL_HEAP:
    from raft.state.sorted_keys import SortedKeys

# Counted as contents of the store, so that they fit on the smallest member:
CODE_BYTES = 3072  # this module and reaper.py, while any key expires
DEADLINE_RAM_BYTES = 80  # each deadline, beside its head

SECONDS_BYTES = 4
RECORD_BYTES = 8  # of a chunk, behind its head


class Expiry:
    """Enters itself in the store `kv`, and in `machines` under `name`, until it is closed.

    deadlines: by head, the rest of its chunk. For reaper.py: idle_ticks, since there last was a
    deadline; checked_at, the cluster time (s) of its last full scan; proposed, the index of its
    last entry.
    """

    max_bytes = 0  # the store has counted it

    def __init__(self, kv, machines: dict, name: bytes) -> None:
        self.deadlines = {}
        if not SMALL_HEAP:
            self._head_order = SortedKeys()
        self.idle_ticks = self.checked_at = self.proposed = 0
        self._kv = kv
        self._machines = machines
        self._name = name
        if isinstance(kv, KeyValue):  # else an app has put its own machine in the store's place
            kv.expiry = machines[name] = self

    def close(self) -> None:
        self._kv.expiry = None
        del self._machines[self._name]

    def is_valid(self, payload) -> bool:
        command = payload[SECONDS_BYTES:]
        if not self._kv.is_valid(command):
            return False
        return command[0] == PUT and 1 <= struct.unpack_from("<I", payload)[0] <= MAX_EXPIRY_S

    def room_for(self, payload) -> bool:
        kv = self._kv
        if _head(payload) in self.deadlines:
            return kv.room_for(payload[SECONDS_BYTES:])
        needed = KEY_RAM_BYTES + len(payload) + _cost(_head(payload), not self.deadlines)
        return needed <= kv.free()

    def apply(self, payload, now: int) -> bytes:
        kv, command = self._kv, payload[SECONDS_BYTES:]
        if self.is_valid(payload):
            kv.apply(command, now)
            seconds = struct.unpack_from("<I", payload)[0]
            # One more, because the second `now` may be nearly over.
            self._keep(_head(payload), struct.pack("<II", now + seconds + 1, seconds))
            return b""
        if kv.is_valid(command) and command[0] == DELETE and self.is_due(_head(payload), now):
            return kv.apply(command, now)
        return BROKEN

    def is_due(self, head: bytes, now: int) -> bool:
        record = self.deadlines.get(head)
        return record is not None and struct.unpack_from("<I", record)[0] <= now

    def _keep(self, head: bytes, record: bytes) -> None:
        self._kv.used += _cost(head, not self.deadlines)
        self.deadlines[head] = record
        if not SMALL_HEAP:
            self._head_order.add(head)

    def discard(self, head: bytes) -> None:
        """The store has changed that key."""
        if self.deadlines.pop(head, None):
            self._kv.used -= _cost(head, not self.deadlines)
            if not SMALL_HEAP:
                self._head_order.remove(head)

    def query(self, payload) -> bytes:
        answer, after = bytearray(1), bytes(payload)
        for head in sorted(self.deadlines) if SMALL_HEAP else self._head_order.above(after):
            if len(answer) >= MAX_ANSWER:
                answer[0] = 1
                break
            if head > after:
                answer.extend(head + self.deadlines[head])
        return bytes(answer)

    def snapshot(self):
        return iter([head + self.deadlines[head] for head in self.deadlines])

    def reset(self) -> None:
        self.deadlines.clear()
        if not SMALL_HEAP:
            self._head_order = SortedKeys()

    def restore(self, chunk: bytes) -> None:
        self._keep(chunk[:-RECORD_BYTES], chunk[-RECORD_BYTES:])


def growth(kv, payload: bytes) -> int:
    """By how many bytes a logged command would make the store grow, at most."""
    deadlines, command = kv.expiry and kv.expiry.deadlines or (), payload[SECONDS_BYTES:]
    is_new = command[0] == PUT and _head(payload) not in deadlines
    return kv.growth(command) + is_new * _cost(_head(payload), not deadlines)


def _cost(head: bytes, is_first: bool) -> int:
    return DEADLINE_RAM_BYTES + len(head) + is_first * CODE_BYTES


def _head(payload) -> bytes:
    return bytes(payload[SECONDS_BYTES + 1 : SECONDS_BYTES + 2 + payload[SECONDS_BYTES + 1]])
