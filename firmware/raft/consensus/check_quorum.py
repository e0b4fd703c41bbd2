"""A leader that no longer gets replies from a majority gives way (dissertation 6.2)."""

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.consensus.leader import Leading


class QuorumCheck:
    def __init__(self, leading: "Leading") -> None:
        self.leading = leading
        self.last_at = 0  # The time of the last check.
        self.interval_ms = 0  # The time between the last two checks, or 0 before the first.

    def is_due(self) -> bool:
        return self.leading.ms_since(self.last_at) >= self.leading.core.election_high

    def passes(self) -> bool:
        """Check the quorum. Returns False if the node has given way."""
        core = self.leading.core
        interval_ms = self.leading.ms_since(self.last_at)
        self.last_at = self.leading.clock
        self.leading.cluster_time.now()  # It has to be read before the leader's clock wraps.
        heard = int(core.node in core.members.voters)
        for peer in self.leading.peers.values():
            heard += peer.check(interval_ms) and peer.votes
        if heard < core.members.quorum:
            core.give_way()
            return False
        self.interval_ms = interval_ms
        self.leading.reconfiguration.on_quorum_checked()
        return True
