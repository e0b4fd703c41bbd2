"""Leadership transfer (dissertation 3.10).

The leader refuses new commands, waits until the target has its whole log, and sends it TRANSFER,
the dissertation's TimeoutNow. The target then campaigns at once, and is granted votes although the
voters have a leader.
"""

from raft.consensus.constants import CANDIDATE, NOBODY
from raft.consensus.rpc import MAX_DATA, TRANSFER
from raft.refusals import Busy, Refused

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.consensus.leader import Leading
    from raft.consensus.raft import Raft
    from raft.consensus.rpc import Message


class Transfer:
    def __init__(self, leading: "Leading") -> None:
        self.leading = leading
        self.target = NOBODY  # The voter that is to lead next, while a transfer is under way.
        self._started_at = 0

    def start(self, node: int) -> None:
        """See `Core.transfer`."""
        if self.target:
            raise Busy("leadership is being handed over already: try again")
        node = node or self.best(0)
        if node not in self.leading.other_voters:
            raise Refused("no other voter can lead: is a majority heard?" if not node else
                          "node %d is no other voter" % node)  # fmt: skip
        if not self.leading.peers[node].is_fit():
            raise Refused("node %d isn't fit to lead: it is not heard, or has no vote yet" % node)
        self.target = node
        self._started_at = self.leading.clock
        # The target's election ignores leases, even one that a delayed TRANSFER starts much later.
        self.leading.leases.are_on = False
        self.send_timeout_now()

    def best(self, min_match: int) -> int:
        """The fit voter with the highest priority and then the longest log, or NOBODY."""
        best = NOBODY
        for node in self.leading.other_voters:
            peer = self.leading.peers[node]
            if not peer.is_fit() or peer.is_overfull or peer.match < min_match:
                continue
            if not best or self._rank(node) > self._rank(best):
                best = node
        return best

    def _rank(self, node: int) -> "tuple[int, int]":
        return self.leading.core.members.priority(node), self.leading.peers[node].match

    def send_timeout_now(self) -> None:
        """Send TRANSFER if the target has the whole log."""
        log = self.leading.log
        if self.leading.peers[self.target].match == log.last == log.durable:
            self.leading.core.send_to(self.target, TRANSFER)

    def check_deadline(self) -> bool:
        """Give up after an election timeout. Returns False if the node has given way instead."""
        core = self.leading.core
        if self.leading.ms_since(self._started_at) >= core.election_high:
            if self.target in self.leading.peers:
                self.leading.peers[self.target].steady = 0  # Its priority has to wait again.
            self.target = NOBODY
            if core.node not in core.members.voters:
                core.give_way()
                return False
        return True


def handle_timeout_now(core: "Raft", m: "Message") -> None:
    # A node with a full log or without its state could serve no client. The leader may not know.
    can_serve = core.log.has_room(MAX_DATA) and not core.overfull_sectors
    if m.src == core.leader and core.may_campaign() and can_serve:
        core.become_candidate(True)
        if core.role == CANDIDATE and m.src not in core.members.voters:
            core.request_vote(m.src)  # A removed leader learns of the new term only by this.
