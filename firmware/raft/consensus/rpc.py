"""The messages between nodes, as the core sends and takes them.

raft/wire/messages.py lists what the fields mean in each kind, and encodes them. A driver with its
own transport may encode them in any way.
"""

from raft.interpreter import SMALL_HEAP
from raft.limits import SMALL_ENTRIES_BYTES

MAX_NUMBER = (1 << 30) - 1  # of terms, indexes and rounds: a small integer on a 32-bit MicroPython
MAX_DATA = 1200  # bytes of one entry's data
ENTRY_HEADER_BYTES = 7
# Of the entries in one message; a longer entry goes alone. 1,320 bytes fill a datagram.
ENTRIES_BYTES = SMALL_ENTRIES_BYTES if SMALL_HEAP else 1320

# Kinds of messages
PRE_VOTE = 1
PRE_VOTE_REPLY = 2
VOTE = 3
VOTE_REPLY = 4
APPEND = 5
COMMIT = 6
APPEND_REPLY = 7
APPEND_REJECT = 8
RESCUE = 9
SNAPSHOT = 10
SNAPSHOT_REPLY = 11
TRUST = 12
DOUBT_REPLY = 13
DOUBT_REJECT = 14
TRANSFER = 15
READ_ASK = 16
READ_REPLY = 17
OUT = 18

# Kinds of log entries
NOOP = 0
COMMAND = 1
CONFIG = 2


class Message:
    """What one node says to another. Reused: whoever keeps one copies what it needs.

    twin: another one that says the same, to another node, or None.
    """

    # SNAPSHOT; here, where they take no heap for each of all the others
    offset = 0
    size = 0
    crc = 0
    data = b""

    def __init__(self):
        self.kind = 0
        self.src = 0
        self.dst = 0
        self.term = 0
        self.index = 0
        self.log_term = 0
        self.commit = 0
        self.ctx = 0
        self.entries = ()  # of (term: int, kind: int, data: bytes)
        self.twin = None


def copy_of(m: Message) -> Message:
    """A message that stays valid when the core reuses `m`."""
    copy = Message()
    copy.kind, copy.src, copy.dst, copy.term = m.kind, m.src, m.dst, m.term
    copy.index, copy.log_term, copy.commit, copy.ctx = m.index, m.log_term, m.commit, m.ctx
    copy.entries = m.entries
    copy.offset, copy.size, copy.crc, copy.data = m.offset, m.size, m.crc, m.data
    return copy
