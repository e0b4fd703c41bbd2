"""A node's roles and default timings, and the `Ready` by which it instructs its driver."""

from raft.consensus.rpc import ENTRY_HEADER_BYTES
from raft.interpreter import SMALL_HEAP

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft._hints import Snapshot
    from raft.consensus.rpc import Entries, Message

FOLLOWER = 0
PRE_CANDIDATE = 1
CANDIDATE = 2
LEADER = 3
ROLES = ("follower", "precandidate", "candidate", "leader")

NOBODY = 0  # in place of a node's id

HEARTBEAT_MS = 50
ELECTION_MS = (150, 300)
OTHERS_BEATS = 8  # A member without a vote gets one of so many heartbeats.

# What an entry counts in a datagram beside its data. In a board's heap there are 100 bytes around
# each, and a follower takes in two datagrams of them at a time.
ENTRY_ROOM = 64 if SMALL_HEAP else ENTRY_HEADER_BYTES
# The sectors of flash that a follower keeps free for terms and votes. The leader keeps more,
# because it may have needed fewer for the same log.
FOLLOWER_RESERVE = 1


class Ready:
    """What the driver has to do, in the order of these fields. The core reuses the object."""

    def __init__(self) -> None:
        self.save = False  # Whether the next three have changed, and have to be made durable.
        self.term = 0
        self.vote = NOBODY
        self.doubt = 0
        self.chunks: list | tuple = ()  # (snapshot, offset, data) to make durable.
        self.installed: Snapshot = None  # That snapshot, if these chunks complete it.
        self.keeps = True  # Whether the entries after that snapshot stay.
        self.first = 0  # The index of `entries[0]`. The stored entries from there on are replaced.
        self.entries: Entries = ()  # To make durable.
        self.early: list[Message] = []  # These may leave before the write, unless `save` is set.
        self.after: list[Message] = []  # These may leave only when all of the above is durable.
        self.commit = 0  # The entries up to this index may be applied.
        self.reads: list[tuple] = []  # (token, index): reply once index is applied.
