"""The cluster's time in seconds, with which the leader stamps commands.

It stands still from the last command of one leader until the next leader has applied the log. So a
session or a lock may last longer than planned, but ends early only as far as a clock runs fast.
"""

from raft.consensus.rpc import MAX_NUMBER

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.consensus.leader import Leading


class ClusterTime:
    def __init__(self, leading: "Leading") -> None:
        self.leading = leading
        self._seconds = 0  # It never decreases.
        self._reached_at = 0  # The leader's clock when the time was exactly that.

    def now(self) -> int:
        passed = self.leading.ms_since(self._reached_at) // 1000
        if passed:
            self._seconds += passed
            self._reached_at = (self._reached_at + 1000 * passed) & MAX_NUMBER
        return self._seconds

    def advance_to(self, seconds: int) -> None:
        """The driver has applied a command with that stamp."""
        if seconds > self.now():
            self._seconds = seconds
            self._reached_at = self.leading.clock
