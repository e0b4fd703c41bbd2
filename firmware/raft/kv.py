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
(capacity.py). Locks come last, between the empty key without a value and the table itself. Earlier
versions overwrite the first with the second, so they only lose which keys are locks.

Queries, and their answers:

    GET     u8 1, key                              u8 0 / u8 1, value
    KEYS    u8 2, u8 prefix length, prefix, after  u8 more, then per key: u8 length, key
            keys that begin with the prefix and are greater than `after`, in order
    LOCKS   u8 3, as KEYS                          the same of the keys that are locks
"""

from hashlib import sha256

from raft.fsm.machines import BROKEN

PUT = 1
DELETE = 2
CAS = 3
ADD = 4
LOCK = 5
UNLOCK = 6
GET = 1
KEYS = 2
LOCKS = 3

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
MAX_ANSWER = 1024  # bytes of keys in one answer to KEYS
TABLE = b"\0"  # the head of the empty key
# Every node holds this much more than its capacity: commands are admitted while others are under
# way, and counters and locks grow in a full store.
SLACK_BYTES = 3072
LOCKS_BYTES = 256  # the end of that, in which no free lock is taken

_NOTHING = b""
_NO = b"\0"
_YES = b"\1"


class KeyValue:
    """max_bytes: how much RAM its contents may take, by its own estimate (`used`).

    The leader refuses commands that would lead beyond (`room_for`); what is committed is
    applied on every node, whatever its own limit. on_change(head, record): called with what a
    command changes; record: None if the key was removed. expiry: None, or the deadlines of its
    keys (expiry.py). outdated: 0, or a member that may not know those (capacity.py).
    locks: the records that a LOCK or UNLOCK has used since they were last written otherwise, each
    with the cluster time until which it is held (counters.py).
    """

    def __init__(self, max_bytes):
        self.max_bytes = max_bytes
        self.used = self.outdated = 0
        self.on_change = self.expiry = None
        # A record is what a snapshot's chunk is, and never changed: one object takes less heap
        # than a key and a value. Its head is the key with its length, by whose hash it is found,
        # or behind others with that hash.
        self._records = {}
        self.locks = {}
        self._restores_locks = 0

    def is_valid(self, payload):
        """Whether `payload` is a well-formed command."""
        return _value_at(payload) > 0

    def room_for(self, payload):
        """Whether there is room to apply `payload`: bytes or memoryview.

        A full store takes whatever doesn't make it grow. It also lets a counter count and a lock
        change hands. Only so many free locks as would use up SLACK_BYTES can't be taken together.
        """
        kind, end = payload[0], 2 + payload[1]
        if kind == DELETE or kind == UNLOCK:
            return True
        if self.used + KEY_RAM_BYTES + len(payload) + NUMBERS_BYTES <= self.max_bytes:
            return True  # without the garbage of a look-up
        old = self.get(bytes(payload[1:end]))
        if kind > CAS:
            needed = len(payload) - end + NUMBERS_BYTES
            if old:
                is_at_limit = SLACK_BYTES - LOCKS_BYTES < self.used - self.max_bytes <= SLACK_BYTES
                return kind == ADD or b" " in old or not is_at_limit
        else:
            needed = len(payload) - _value_at(payload)
        needed += KEY_RAM_BYTES + end if old is None else -len(old)
        return needed <= 0 or self.used + needed <= self.max_bytes

    def growth(self, payload: bytes) -> int:
        """By how many bytes `payload` would make it grow, at most, unless it always has room."""
        at = _value_at(payload)
        if not at or payload[0] in (DELETE, UNLOCK):
            return 0
        end = 2 + payload[1]
        old = self.get(payload[1:end])
        size = len(payload) - at + (NUMBERS_BYTES if payload[0] > CAS else 0)
        if old is None:
            return KEY_RAM_BYTES + end + size
        return 0 if payload[0] > CAS else max(0, size - len(old))

    def apply(self, payload, now):
        """Apply one command at `now` (s); returns its result."""
        at = _value_at(payload)
        if not at:
            return BROKEN
        kind = payload[0]
        if kind == PUT:
            record = bytes(payload[1:])
            self.change(record[: at - 1], record)
            return _NOTHING
        end = 2 + payload[1]
        head = bytes(payload[1:end])
        if kind > CAS:
            from raft.fsm.counters import calculate  # here: only who uses them pays the heap

            return calculate(self, kind, head, bytes(payload[at:]), now)
        old = self.get(head)
        if old is None if kind == DELETE else not _is_expected(bytes(payload[end:at]), old):
            return _NO
        self.change(head, None if kind == DELETE else head + bytes(payload[at:]))
        return _YES

    def mirror(self, key: bytes, value) -> None:
        """Take over a change of another store. value: None if the key was removed."""
        head = bytes((len(key),)) + key
        if value is not None:
            self.change(head, head + value)
        elif self.get(head) is not None:
            self.change(head, None)

    def get(self, head):
        """The value of the key with that head, or None."""
        record = self.record(head)
        return record and record[len(head) :]

    def record(self, head: bytes):
        """The same with the head in front, as it is stored."""
        return self._records.get(self._place(head))

    def _place(self, head):
        """Where the record with that head is; or, if there is none, where it belongs."""
        records, place = self._records, hash(head)
        while place in records and not records[place].startswith(head):
            place += 1
        return place

    def change(self, head: bytes, record) -> None:
        """Store the record with that head; None removes it."""
        place = self._place(head)
        self.locks.pop(self._records.get(place), None)
        if record is None:
            self._remove(place)
        else:
            self._store(place, record)
        if self.expiry:
            self.expiry.discard(head)
        if self.on_change:
            self.on_change(head, record)

    def _store(self, place, record):
        old = self._records.get(place)
        self.used += len(record) + (KEY_RAM_BYTES if old is None else -len(old))
        self._records[place] = record

    def _remove(self, place):
        records = self._records
        self.used -= KEY_RAM_BYTES + len(records.pop(place))
        # Those behind it may belong there.
        while place + 1 in records:
            place += 1
            record = records.pop(place)
            records[self._place(_head(record))] = record

    def snapshot(self):
        """An iterator of chunks (bytes) that make up the contents as they are now."""
        records = list(self._records.values())
        if self.locks:
            from raft.fsm.counters import put_locks_last

            put_locks_last(self, records)
        return iter(records)

    def reset(self):
        """Forget everything."""
        self._records.clear()
        self.locks.clear()
        self.used = self._restores_locks = 0

    def restore(self, chunk):
        """Take in one chunk of a snapshot."""
        self._store(self._place(_head(chunk)), chunk)
        if not chunk[0]:
            self._restores_locks = chunk == TABLE
        elif self._restores_locks:
            from raft.fsm.counters import mark_lock

            mark_lock(self, chunk)

    def query(self, payload):
        """Answer one query, or None if it is malformed."""
        if len(payload) < 2:
            return None
        if payload[0] == GET:
            size = len(payload) - 1
            value = self.get(bytes((size,)) + payload[1:]) if size <= MAX_KEY else None
            return _NO if value is None else _YES + value
        if payload[0] != KEYS and payload[0] != LOCKS:
            return None
        from raft.fsm.listing import page  # here: few clusters are asked for their keys

        return page(self._records.values() if payload[0] == KEYS else self.locks, payload)


def _head(record):
    return record[: 1 + record[0]]


def _value_at(payload):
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


def _is_expected(expectation, value):
    if expectation[0] == ABSENT or value is None:
        return expectation[0] == ABSENT and value is None
    if expectation[0] == VALUE:
        return value == expectation[2:]
    return sha256(value).digest() == expectation[1:]
