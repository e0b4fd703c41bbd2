"""Decides when the leader tells its followers that the commit index has moved.

The paper leaves that to the next AppendEntries. Here a COMMIT leaves at once, since the followers'
apps wait for it. Only in a stream of commands is the notice held for the next append to carry.
"""

from raft.consensus.rpc import COMMIT

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.consensus.leader import Leading

NEWS_MS = 10  # The longest time for which a notice is held.
STREAM = 2  # So many commands in a row, each within NEWS_MS of a commit, are a stream.


class CommitNotices:
    def __init__(self, leading: "Leading") -> None:
        self.leading = leading
        self.is_due = False  # Whether the next round has to carry a notice.
        self.is_held = False  # Whether a notice waits for the next append.
        self.streak = 0  # The commands in a row that have followed a commit, up to STREAM.
        self._committed_at = 0  # When the commit index last moved.

    def on_proposal(self) -> None:
        if self.leading.ms_since(self._committed_at) >= NEWS_MS:
            self.streak = 0
        elif self.streak < STREAM:
            self.streak += 1

    def on_commit(self) -> None:
        self._committed_at = self.leading.clock
        if self.streak < STREAM:
            self.is_due = True
        else:
            self.is_held = True

    def due_ms(self) -> int:
        """The time for which a held notice may still wait."""
        return max(0, NEWS_MS - self.leading.ms_since(self._committed_at))

    def release(self) -> None:
        if self.is_held:
            self.is_held = False
            self.is_due = True

    def kind(self) -> int:
        """The message that a peer needs if it gets no append, or 0."""
        return COMMIT if self.is_due else 0
