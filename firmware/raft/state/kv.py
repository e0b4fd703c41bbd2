"""The default state machine: a key-value store.

Commands (the machine's part of them, machines.py), little endian; keys have 1 to 64 bytes, values
up to 1,024:

    PUT     u8 1, u8 key length, key, value
    DELETE  u8 2, u8 key length, key
    CAS     u8 3, u8 key length, key, expectation, new value
            expectation: u8 0: no such key
                         u8 1, u8 length, value: this value, of at most 32 bytes
                         u8 2, 32 bytes: the value with this SHA-256
    ADD     u8 4, u8 key length, key, i64 what is added to the number there
    LOCK    u8 5, u8 key length, key, u8 owner length, owner, u16 for how many seconds
    UNLOCK  u8 6, u8 key length, key, u8 owner length, owner

Results: PUT nothing; DELETE, CAS and UNLOCK u8 1 if they changed something, else u8 0; ADD i64 the
sum; LOCK u32 fencing number or 0, u32 seconds until it is free (counters.py). An unknown or broken
command, or one that the value at its key isn't made for, changes nothing and results in u8 255.

A snapshot's chunk is one key: u8 key length, key, value. The empty key holds the cluster's table
(table.py). Locks come last, between the empty key without a value and the table itself.

Queries, and their answers:

    GET     u8 1, key                              u8 0 / u8 1, value
    KEYS    u8 2, u8 prefix length, prefix, after  u8 more, then per key: u8 length, key
            keys that begin with the prefix and are greater than `after`, in order
    LOCKS   u8 3, as KEYS                          the same of the keys that are locks
    BATCH   u8 4, per key: u8 length, key          per key: u16 size or 0, its chunk
            it may end after any key
"""

from binascii import crc32
from hashlib import sha256

from raft.interpreter import IS_CLIENT, IS_CPYTHON, SMALL_HEAP
from raft.state.blobs import BLOB_BYTES, SHORT_VALUE, Blobs, of_extent, size_of
from raft.state.job_keys import JOB_PREFIXES
from raft.state.records import (
    ADD,
    BATCH,
    BROKEN,
    CAS,
    DELETE,
    GET,
    KEYS,
    LOCK,
    LOCKS,  # noqa: F401 - clients take it from here
    NO_TABLE,
    PUT,
    TABLE,
    UNLOCK,
    head_in,
    records_in,
)
from raft.version import STATE_VERSION

if not SMALL_HEAP:
    from raft.state.sorted_keys import SortedKeys

MAX_KEY = 64  # bytes
MAX_VALUE = 1024  # bytes
MAX_OWNER = 32  # bytes
MAX_EXPIRY_S = 365 * 24 * 3600  # of a key that expires
INLINE = 32  # longest expected value that is sent whole; as long as a SHA-256
ABSENT = 0
VALUE = 1
DIGEST = 2

KEY_RAM_BYTES = 40  # what a key costs in RAM beside its record
NUMBERS_BYTES = 24  # most that a number takes more in the store than in its command
BUCKET_BYTES = 256  # of the capacity, for each bucket of the index
MAX_BUCKETS = 65530 if IS_CPYTHON else 2040  # MicroPython needs their list in one block of heap.
# Every node holds this much more than its capacity: commands are admitted while others are under
# way, and counters, locks and the keys of jobs grow in a full store.
SLACK_BYTES = 3072
SETTINGS_BYTES = 512  # the start of that, which keys under `settings/` may take
JOB_BYTES = 2048  # the start of that, which the keys of jobs may take
LOCKS_BYTES = 256  # its end, in which no free lock is taken

_NOTHING = b""
_NO = b"\0"
_YES = b"\1"


class KeyValue:
    """max_bytes: how much RAM its contents may take, by its own estimate.

    used: what they take if all are in RAM. outside: how much of that is long values, which a board
    leaves in its flash (`blobs`, or None). flash_bytes: how much of those needn't be counted,
    because every member either does so or has the RAM.

    The leader refuses commands that would lead beyond (`room_for`); what is committed is
    applied on every node, whatever its own limit. on_change(head, record): called with what a
    command changes; record: None if the key was removed. expiry: None, or the deadlines of its
    keys (expiry.py). version: the lowest version of the state among the members. outdated: 0, or
    a member that has it, if that is below this node's (table.py).
    locks: the heads that a LOCK or UNLOCK has used since they were last written otherwise, each
    with the cluster time until which it is held (counters.py).
    key_order, lock_order: in a large heap, all keys and those of the locks, for listings.
    """

    def __init__(self, max_bytes):
        self.max_bytes = max_bytes
        self.used = self.outside = self.flash_bytes = self.outdated = 0
        self.version = STATE_VERSION
        self.on_change = self.expiry = None
        self.blobs: Blobs = None  # type: ignore[assignment]
        # A record is what a snapshot's chunk is, or a blob for that: one object takes less heap
        # than a key and a value. Its head is the key with its length, whose hash chooses a bucket.
        # Buckets are small tuples, so no table grows, and a snapshot only copies this list.
        self._buckets = [()] * (min(max_bytes // BUCKET_BYTES, MAX_BUCKETS) + 6 | 1)
        self.locks = {}
        self._restores_locks = 0
        if not SMALL_HEAP:
            self.key_order, self.lock_order = SortedKeys(), SortedKeys()

    def counted(self, flash_bytes: int) -> int:
        """The bytes of RAM that a member needs which has that much flash for long values."""
        return self.used - min(self.outside, flash_bytes)

    def free(self) -> int:
        """For keys and short values, in bytes."""
        return self.max_bytes - self.counted(self.flash_bytes)

    def is_valid(self, payload):
        """Whether `payload` is a well-formed command."""
        return value_at(payload) > 0

    def room_for(self, payload):
        """Whether there is room to apply `payload`: bytes or memoryview.

        A full store takes whatever doesn't make it grow. It also lets a counter count and a lock
        change hands. Only so many free locks as would use up SLACK_BYTES can't be taken together.
        The keys of jobs may go JOB_BYTES beyond the capacity, where no other key can take the room.
        """
        kind, end = payload[0], 2 + payload[1]
        if kind == DELETE or kind == UNLOCK:
            return True
        free = self.free()
        if KEY_RAM_BYTES + len(payload) + NUMBERS_BYTES <= free:
            return True  # without the garbage of a look-up
        head = bytes(payload[1:end])
        old = self.record(head)
        if kind > CAS and old and size_of(old) >= end:
            is_at_limit = SLACK_BYTES - LOCKS_BYTES < -free <= SLACK_BYTES
            return kind == ADD or b" " in old[end - 1 :] or not is_at_limit
        # A job's lock may have any name, but its owner starts with a board's id (locking.py).
        is_of_board = kind == LOCK and bytes(payload[end + 1 :]).split(b"-")[0].isdigit()
        if is_of_board or b"/" + head[1:].split(b"/")[0] + b"/" in JOB_PREFIXES + b"_clock/":
            free += JOB_BYTES
        elif head.startswith(b"settings/", 1):
            free += SETTINGS_BYTES
        return self._needed(payload, old) <= max(0, free)

    def _needed(self, payload, old) -> int:
        """By how much `free` would fall if the command replaced the record `old`, or None."""
        size = len(payload) - value_at(payload) + NUMBERS_BYTES * (payload[0] > CAS)
        before = size_of(old) - 1 - old[0] if old else -KEY_RAM_BYTES - 2 - payload[1]
        outside = min(self.outside + outside_of(size) - outside_of(before), self.flash_bytes)
        return size - before - outside + min(self.outside, self.flash_bytes)

    def growth(self, payload: bytes) -> int:
        """By how many bytes `payload` may lower `free`, unless it always has room.

        It is an upper bound, whatever other keys are changed before.
        """
        at = value_at(payload)
        if not at or payload[0] in (DELETE, UNLOCK):
            return 0
        end = 2 + payload[1]
        old = self.record(payload[1:end])
        size = len(payload) - at + (NUMBERS_BYTES if payload[0] > CAS else 0)
        if old is None:
            return KEY_RAM_BYTES + end + size
        before = size_of(old) - 1 - old[0]
        in_ram = size - outside_of(size) - before + outside_of(before) if self.flash_bytes else 0
        return 0 if payload[0] > CAS else max(0, size - before, in_ram)

    def apply(self, payload, now):
        """Apply one command at `now` (s); returns its result."""
        at = value_at(payload)
        if not at:
            return BROKEN
        kind, end = payload[0], 2 + payload[1]
        head = bytes(payload[1:end])
        if kind > CAS:
            from raft.state.counters import calculate  # here: only who uses them pays the heap

            return calculate(self, kind, head, bytes(payload[at:]), now)
        if kind == DELETE:
            if self.record(head) is None:
                return _NO
            self.change(head, None)
        elif kind == PUT or is_expected(bytes(payload[end:at]), self.view_of(head)):
            self.change(head, self._new_record(head, payload[at:]))
        else:
            return _NO
        return _NOTHING if kind == PUT else _YES

    def _new_record(self, head: bytes, value):
        """value: the end of the command that is being applied."""
        if self.blobs and len(value) > SHORT_VALUE:
            return of_extent(head, value, self.blobs.end - len(value))
        return head + bytes(value)

    def view_of(self, head: bytes):
        """As `get`, but without a copy of a long value in the heap: see `Blobs.see`."""
        record = self.record(head)
        if type(record) is bytearray:
            return self.blobs.see(record)
        return record and record[len(head) :]

    def mirror(self, key: bytes, value) -> None:
        """Take over a change of another store. value: None if the key was removed."""
        head = bytes((len(key),)) + key
        if value is not None:
            self.change(head, head + value)
        elif self.record(head):
            self.change(head, None)

    def get(self, head):
        """The value of the key with that head, or None."""
        record = self.record(head)
        if not IS_CLIENT and type(record) is bytearray:
            record = self.blobs.load(record)
        return record and bytes(record[len(head) :])

    def record(self, head: bytes):
        """The same with the head in front, as it is stored."""
        for record in self._buckets[self._bucket(head)]:
            if record.startswith(head):
                return record
        return None

    def _bucket(self, head: bytes) -> int:
        # CPython's hash differs from run to run, and so would the snapshots of a seeded simulation.
        return (crc32(head) if IS_CPYTHON else hash(head)) % len(self._buckets)

    def change(self, head: bytes, record) -> None:
        """Store the record with that head; None removes it."""
        if not SMALL_HEAP and head in self.locks:
            self.lock_order.remove(head[1:])
        self.locks.pop(head, None)
        self._store(head, record)
        if self.expiry:
            self.expiry.discard(head)
        if self.on_change:
            self.on_change(head, record)

    def _store(self, head: bytes, record) -> None:
        at = self._bucket(head)
        bucket: tuple = ()
        for other in self._buckets[at]:
            if other.startswith(head):
                self._count(other, -1)
            else:
                bucket += (other,)
        if record:
            self._count(record, 1)
            bucket += (record,)
        if not SMALL_HEAP and len(bucket) != len(self._buckets[at]):
            if record:
                self.key_order.add(head[1:])
            else:
                self.key_order.remove(head[1:])
        self._buckets[at] = bucket

    def _count(self, record, sign: int) -> None:
        size = size_of(record)
        self.used += sign * (KEY_RAM_BYTES + size)
        if record[0]:  # the table stays in RAM
            self.outside += sign * outside_of(size - 1 - record[0])

    def snapshot(self):
        """An iterator of the records as they are now."""
        if self.locks:
            from raft.state.counters import with_locks_last

            return with_locks_last(self._buckets[:], self.locks.copy(), self.record(TABLE))
        return records_in(self._buckets[:])

    def reset(self):
        """Forget everything."""
        for at in range(len(self._buckets)):
            self._buckets[at] = ()
        self.locks.clear()
        self.used = self.outside = self._restores_locks = 0
        if not SMALL_HEAP:
            self.key_order, self.lock_order = SortedKeys(), SortedKeys()

    def restore(self, chunk):
        """Take in one chunk of a snapshot."""
        self._store(head_in(chunk), None if chunk == NO_TABLE else chunk)
        if not chunk[0]:
            self._restores_locks = chunk == TABLE
        elif self._restores_locks:
            from raft.state.counters import mark_lock

            mark_lock(self, head_in(chunk))

    def query(self, payload):
        """Answer one query, or None if it is malformed."""
        if len(payload) < 2:
            return None
        if payload[0] == GET:
            size = len(payload) - 1
            value = self.get(bytes((size,)) + payload[1:]) if size <= MAX_KEY else None
            return _NO if value is None else _YES + value
        if not KEYS <= payload[0] <= BATCH:
            return None
        from raft.state.listing import page  # here: few clusters are asked for their keys

        return page(self, payload)


def outside_of(value_bytes: int) -> int:
    """How much RAM a board saves by leaving a value of that length in its flash."""
    return value_bytes - BLOB_BYTES if value_bytes > SHORT_VALUE else 0


def value_at(payload):
    """Where the value of a command begins, or what it has in place of one; 0: it is malformed."""
    n = len(payload)
    if n < 3 or not 1 <= payload[1] <= MAX_KEY or n < 2 + payload[1]:
        return 0
    kind = payload[0]
    end = 2 + payload[1]
    if kind == CAS:
        size = _expectation_bytes(payload, end, n)
        end += size
        if not size or end > n:
            return 0
    elif kind == DELETE:
        return end if n == end else 0
    elif kind != PUT:
        return end if _is_operand(kind, payload, end, n) else 0
    return end if n - end <= MAX_VALUE else 0


def _is_operand(kind, payload, at, n):
    """Whether an ADD, LOCK or UNLOCK goes on well-formed from `at` on."""
    if kind == ADD:
        return n == at + 8
    if kind not in (LOCK, UNLOCK) or at == n or not 1 <= payload[at] <= MAX_OWNER:
        return False
    return n == at + 1 + payload[at] + (2 if kind == LOCK else 0)


def _expectation_bytes(payload, at, n):
    if at >= n:
        return 0
    if payload[at] == ABSENT:
        return 1
    if payload[at] == VALUE and at + 1 < n and payload[at + 1] <= INLINE:
        return 2 + payload[at + 1]
    return 1 + 32 if payload[at] == DIGEST else 0


def is_expected(expectation, value):
    if expectation[0] == ABSENT or value is None:
        return expectation[0] == ABSENT and value is None
    if expectation[0] == VALUE:
        return value == expectation[2:]
    return sha256(value).digest() == expectation[1:]
