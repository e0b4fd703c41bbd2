"""Collects what a node has decided into a `Ready`, and reuses messages, which spares the heap."""

from raft.consensus.constants import ENTRY_ROOM
from raft.consensus.ready import Ready
from raft.consensus.rpc import ENTRIES_BYTES, Message

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.consensus.leader import Leading
    from raft.consensus.raft import Raft
    from raft.consensus.rpc import Entries

SPARE = 5  # Sent messages are kept only while the pool is smaller, or a burst would stay for good.


class Outbox:
    def __init__(self, core: "Raft") -> None:
        self.core = core
        self.ready = Ready()
        self.early = self.ready.early
        self.after = self.ready.after
        self.reads = self.ready.reads
        # The persistent state as it is on stable storage
        self.saved_term = core.term
        self.saved_vote = core.vote
        self.saved_doubt = core.doubt
        self._pool: list[Message] = []

    def new(self, messages: "list[Message]", kind: int, peer: int) -> Message:
        """Append a message with the node's term and commit index to that list, and return it."""
        m = self._pool.pop() if self._pool else Message()
        m.kind = kind
        m.src = self.core.node
        m.dst = peer
        m.term = self.core.term
        m.commit = self.core.commit
        m.index = m.log_term = m.ctx = 0
        messages.append(m)
        return m

    def is_unsaved(self) -> bool:
        return (
            self.core.term != self.saved_term or self.core.vote != self.saved_vote
            or self.core.doubt != self.saved_doubt
        )  # fmt: skip

    def collect(self) -> "Ready | None":
        """The Ready, or None if the driver has nothing to do."""
        ready, log = self.ready, self.core.log
        ready.save = self.is_unsaved()
        if not (
            ready.save or log.durable < log.last or ready.early or ready.after
            or ready.reads or ready.commit != self.core.commit or log.chunks
        ):  # fmt: skip
            return None
        ready.term = self.core.term
        ready.vote = self.core.vote
        ready.doubt = self.core.doubt
        ready.chunks = log.chunks
        ready.installed = log.installed
        ready.keeps = log.keeps
        ready.first = log.durable + 1
        ready.entries = log.unstable() if log.durable < log.last else ()
        ready.commit = self.core.commit
        return ready

    def clear(self) -> None:
        """The driver has carried out the Ready."""
        ready = self.ready
        self.saved_term = ready.term
        self.saved_vote = ready.vote
        self.saved_doubt = ready.doubt
        if ready.early:
            self._reuse(ready.early)
        if ready.after:
            self._reuse(ready.after)
        ready.reads.clear()
        ready.entries = ()

    def _reuse(self, messages: "list[Message]") -> None:
        if len(self._pool) < SPARE:
            for m in messages:
                m.entries = ()
                if m.data:  # Most messages lack this attribute, and would need heap for it.
                    m.data = b""
                m.twin = None
            self._pool.extend(messages)
        messages.clear()


class Twins:
    """Finds the appends of a round that differ only in their receivers, as most of them do.

    Their entries are then read once, and the driver encodes them once.
    """

    def __init__(self, leading: "Leading") -> None:
        self.leading = leading
        self._first: Message | None = None  # The round's latest append that has no twin.

    def reset(self) -> None:
        self._first = None

    def entries_at(self, index: int) -> "Entries":
        """The entries from that index on that fit into one datagram."""
        first = self._first
        if first and first.entries and first.prev_log_index == index - 1:
            return first.entries
        return self.leading.log.slice(index, ENTRIES_BYTES, ENTRY_ROOM)

    def pair(self, m: Message) -> None:
        first = self._first
        if (
            first and first.prev_log_index == m.prev_log_index and first.entries is m.entries
            and first.kind == m.kind
        ):  # fmt: skip
            m.twin = first
        else:
            self._first = m
