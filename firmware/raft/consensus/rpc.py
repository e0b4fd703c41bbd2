"""The messages between nodes. raft/wire/messages.py encodes them, as may any other transport."""

from raft.interpreter import SMALL_HEAP
from raft.limits import SMALL_ENTRIES_BYTES

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Sequence

    Entries = Sequence[tuple[int, int, bytes]]  # Each entry is (term, kind, data).

MAX_NUMBER = (1 << 30) - 1  # of terms, indexes and rounds: a small integer on a 32-bit MicroPython
MAX_DATA = 1200  # bytes of one entry's data
ENTRY_HEADER_BYTES = 7
# Of the entries in one message; a longer entry goes alone. 1,320 bytes fill a datagram.
ENTRIES_BYTES = SMALL_ENTRIES_BYTES if SMALL_HEAP else 1320

# The kinds of messages, each with the fields that it has beside `src`, `dst`, `term` and `commit`
PRE_VOTE = 1  # As VOTE, but `term` is the one that the sender would start.
PRE_VOTE_REPLY = 2  # As VOTE_REPLY. If it is granted, `term` is that of the request.
VOTE = 3  # RequestVote: last_log_index, last_log_term, is_transfer
VOTE_REPLY = 4  # granted
APPEND = 5  # AppendEntries: prev_log_index, prev_log_term, entries, round
COMMIT = 6  # An APPEND without entries that gets no reply if it succeeds.
APPEND_REPLY = 7  # success: match_index, round
APPEND_REJECT = 8  # no success: match_index, match_term, round
RESCUE = 9  # entries, for the leader to propose (forwarding.py)
SNAPSHOT = 10  # InstallSnapshot: snapshot_index, snapshot_term, round, offset, size, crc, data
SNAPSHOT_REPLY = 11  # snapshot_index, bytes_held, round
TRUST = 12  # trusted_nonce, and the leader's last_log_index when it learned of that doubt
DOUBT_REPLY = 13  # An APPEND_REPLY of a node in doubt, with a nonce in place of `commit`.
DOUBT_REJECT = 14  # The same for an APPEND_REJECT.
TRANSFER = 15  # TimeoutNow (transfer.py)
READ_ASK = 16  # read_id
READ_REPLY = 17  # read_id, confirmed_index
OUT = 18  # config_index, of a committed configuration that lacks the receiver

# The kinds of log entries
NOOP = 0
COMMAND = 1
CONFIG = 2


def _alias(field: str) -> int:
    # Another name for a field. The linker replaces it by the field, so it costs a board nothing.
    # No other class of the firmware may therefore use that name, such as `nonce`.
    return property(lambda m: getattr(m, field), lambda m, value: setattr(m, field, value))  # type: ignore[return-value]


_INDEX = _alias("index")
_LOG_TERM = _alias("log_term")
_COMMIT = _alias("commit")
_CTX = _alias("ctx")


class Message:
    """One message. The core reuses it, so whoever keeps one takes a `copy_of` it."""

    # Every kind travels in the same five numbers, which `__init__` lists. The core calls them by
    # these names. The paper's `success` is the kind of the reply.
    last_log_index = _INDEX  # lastLogIndex
    last_log_term = _LOG_TERM  # lastLogTerm
    is_transfer = _CTX  # 1 if the leader has ordered this election
    granted = _INDEX  # voteGranted: 1 or 0
    prev_log_index = _INDEX  # prevLogIndex
    prev_log_term = _LOG_TERM  # prevLogTerm
    round = _CTX  # The leader's round, which the reply gives back.
    match_index = _INDEX  # The logs match up to here. In a rejection, they match at most so far.
    match_term = _LOG_TERM  # The follower's term at that index.
    snapshot_index = _INDEX  # lastIncludedIndex
    snapshot_term = _LOG_TERM  # lastIncludedTerm
    bytes_held = _LOG_TERM  # How much of the snapshot is durable on the follower.
    nonce = _COMMIT  # It names the sender's doubt.
    trusted_nonce = _CTX  # It names the doubt that ends.
    read_id = _CTX
    confirmed_index = _INDEX  # readIndex
    config_index = _INDEX

    # A snapshot's chunk. As class attributes they take no heap in the other messages.
    offset = 0
    size = 0  # of the whole snapshot
    crc = 0  # of the whole snapshot
    data = b""

    def __init__(self) -> None:
        self.kind = 0
        self.src = 0  # The sender's id: candidateId or leaderId.
        self.dst = 0
        self.term = 0
        self.index = 0
        self.log_term = 0
        self.commit = 0  # The sender's commit index: leaderCommit.
        self.ctx = 0
        self.entries: Entries = ()
        self.twin: Message | None = None  # An earlier one that differs only in `dst`.


def copy_of(m: Message) -> Message:
    """A message that stays valid when the core reuses `m`."""
    copy = Message()
    copy.kind, copy.src, copy.dst, copy.term = m.kind, m.src, m.dst, m.term
    copy.index, copy.log_term, copy.commit, copy.ctx = m.index, m.log_term, m.commit, m.ctx
    copy.entries = m.entries
    copy.offset, copy.size, copy.crc, copy.data = m.offset, m.size, m.crc, m.data
    return copy
