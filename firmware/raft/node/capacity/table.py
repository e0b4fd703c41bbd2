"""The cluster's table. The capacity of the cluster is the smallest one in it.

Each member announces its room in the log, as a command without a session and without a payload.
Behind the stamp (sessions.py), little endian:

    offset  size  what
    0       2     nonce: a leader drops a command that is among its newest entries already
    2       1     flags: SMALL, OVERFULL; in the upper four bits, its room in flash for long values,
                  in units of 8 KB (kv.py). The two bits between are ignored: versions up to 0.9.0
                  set them.
    3       1     255: no session has such a number
    4       1     the member's id
    5       3     its room in RAM for keys and values, in KB

Flags, id and room are a record of the cluster's *table*, which has the latest one of each member,
and the cluster's epoch under the id 0. It is kept in the key-value store under the empty key, which
no client can name: so it is in snapshots too. A member that doesn't find its own record there
announces it again, and leaders repair the rest (publisher.py).

Leaders add a record for each member's version of the state: the version, 255, the member's id, and
two zeros.
"""

from raft.state.kv import SLACK_BYTES, TABLE
from raft.state.sessions import ANNOUNCEMENT_BYTES
from raft.version import STATE_VERSION
from raft.wire.seal import version_in

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.node.capacity import CapacityNode
    from raft.state.kv import KeyValue

SMALL = 1  # it has a small heap, and the lower bounds that go with that
OVERFULL = 2  # it has dropped its copy of the state (overfull.py)
FLASH_SHIFT = 9  # from the upper bits of the flags to bytes
FLASH_MASK = 0xF0
UNKNOWN_ROOM = 1 << 29  # bytes; of a member that has announced none

RECORD_BYTES = 5  # of the table: flags, id, room
MAX_RECORDS = 64  # twice the members that there may be; the oldest are those of former ones
EPOCH_ID, VERSION_ID = 0, 255
UNLOGGED_VERSION = 3  # of a member whose version isn't in the table


def table_of(kv: "KeyValue") -> bytes:
    return kv.get(TABLE) or b""


def announcement(nonce: int, flags: int, member: int, room: int) -> bytes:
    """The data of the log entry. room: in bytes."""
    head = bytes((0, 0, 0, 0, nonce & 255, nonce >> 8 & 255, flags, 255, member))
    return head + (room >> 10).to_bytes(3, "little")


def record_in(data: bytes) -> bytes:
    """The record that a command's data announces; empty if it is no announcement."""
    return data[6:7] + data[8:] if len(data) == ANNOUNCEMENT_BYTES and data[7] == 255 else b""


def apply(kv: "KeyValue", data: bytes) -> bool:
    """Keep the announcement in an entry's data; whether it is one."""
    record = record_in(data)
    if record:
        kv.restore(TABLE + with_record(table_of(kv), record))
    return bool(record)


def with_record(table: bytes, record: bytes) -> bytes:
    """The table with that record in place of an older one of the same id."""
    epoch = others = b""
    for at in range(0, len(table), RECORD_BYTES):
        if table[at + 1] == record[1]:
            continue
        if table[at + 1] == EPOCH_ID:
            epoch = table[at : at + RECORD_BYTES]
        else:
            others += table[at : at + RECORD_BYTES]
    return epoch + others[RECORD_BYTES * (1 - MAX_RECORDS) :] + record


def announced(table: bytes) -> dict:
    """By id, (flags, room in bytes) of all nodes in the table."""
    found = {}
    for at in range(0, len(table), RECORD_BYTES):
        if EPOCH_ID < table[at + 1] < VERSION_ID:
            found[table[at + 1]] = table[at], int.from_bytes(table[at + 2 : at + 5], "little") << 10
    return found


def epoch_in(table: bytes) -> bytes:
    """Empty if the table has none."""
    for at in range(0, len(table), RECORD_BYTES):
        if table[at + 1] == EPOCH_ID:
            return table[at : at + 1] + table[at + 2 : at + 5]
    return b""


def logged_version(table: bytes, member: int) -> int:
    for at in range(0, len(table), RECORD_BYTES):
        if table[at + 1] == VERSION_ID and table[at + 2] == member:
            return table[at]
    return UNLOGGED_VERSION


def shown_version(node: "CapacityNode", member: int) -> int:
    """What the member has shown when it was last met; this node's own if it never was."""
    session = node.seal.sessions.get(member)
    return version_in(session.incarnation) if session else STATE_VERSION


def flash_in(flags: int) -> int:
    """The member's room in flash, in bytes."""
    return (flags & FLASH_MASK) << FLASH_SHIFT


def can_hold(kv: "KeyValue", flags: int, room: int) -> bool:
    """Whether a member that has announced these holds the store's contents."""
    return kv.counted(flash_in(flags)) <= room + SLACK_BYTES
