"""The `Ready`, by which the core instructs its driver."""

from raft.consensus.constants import NOBODY

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft._hints import Snapshot
    from raft.consensus.rpc import Entries, Message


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
