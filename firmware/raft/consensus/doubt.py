"""Recovery from damage. The paper assumes that stable storage loses nothing, but a flash may.

A node that may have lost entries or votes is *in doubt*: `Raft.doubt` is the highest index that it
may have acknowledged. It neither votes nor campaigns, and its replies are marked so that they don't
count. The doubt ends when that index is committed without it, or when the leader sends TRUST.
design/storage.md, "Why that is safe", has the argument.
"""

from raft.consensus import rpc
from raft.consensus.constants import NOBODY
from raft.refusals import Refused

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.consensus.leader import Leading
    from raft.consensus.progress import Progress
    from raft.consensus.raft import Raft
    from raft.consensus.rpc import Message


class Recovery:
    # The only other member, if the driver knows that its log is intact. A node in doubt votes for
    # its partner and counts for it, since the two would have no majority otherwise.
    partner = NOBODY

    def __init__(self, core: "Raft") -> None:
        self.core = core
        # It names this doubt, so that a delayed TRUST for an earlier one can't end it.
        self.own_nonce = core.draw(1, rpc.MAX_NUMBER) if core.doubt else 0
        # A node that joins may have been a member before, with another flash. It has no vote until
        # its first leader has put it in doubt, and that is durable.
        self.is_new = not (core.members.ids or core.log.last or core.doubt)
        if core.commit >= core.doubt:
            core.doubt = 0

    def accept_partner(self, node: int) -> None:
        self.partner = node

    def has_vote(self) -> bool:
        return not self.core.doubt and not self.is_new

    def may_vote_for(self, candidate: int) -> bool:
        return candidate == self.partner if self.core.doubt else not self.is_new

    def has_all_commits(self, candidate: int) -> bool:
        """A partner has them all, unless an entry that it lacks has removed it."""
        is_partner = self.core.doubt != 0 and candidate == self.partner
        return is_partner and candidate in self.core.members.voters

    # How a doubt starts, other than by the constructor's argument

    def start(self, m: "Message") -> None:
        """A new node has its first leader, whose log reaches the entry that added the node.

        The message may be a SNAPSHOT, whose index has the place of `prev_log_index`.
        """
        core = self.core
        self.own_nonce = self.own_nonce or core.draw(1, rpc.MAX_NUMBER)
        core.doubt = max(1, core.doubt, m.prev_log_index)
        if core.members.ids:
            # A founder may have lost a log. Only a later commit shows that this leader hasn't
            # been replaced with the help of that log.
            core.doubt = max(core.doubt, m.prev_log_index + 1, m.commit + 1)
        # A doubt that is durable already, as after a wipe, brings no write that would clear this.
        self.is_new = core.doubt > core.outbox.saved_doubt

    def withhold_vote(self, is_withheld: bool) -> None:
        """Set whether a node with an empty log has no vote until it has caught up."""
        self.is_new = is_withheld
        if is_withheld:
            self.core.give_way()

    def distrust_log(self) -> None:
        """The log is an older copy, so the node may have lost any vote and any entry."""
        self.core.doubt = rpc.MAX_NUMBER
        self.partner = NOBODY
        self.own_nonce = self.core.draw(1, rpc.MAX_NUMBER)
        self.core.give_way()

    def lose_uncommitted(self, doubt: int) -> None:
        """To make room for a snapshot, the store has dropped the entries after the commit index."""
        core = self.core
        core.doubt = core.outbox.saved_doubt = doubt
        self.partner = NOBODY
        self.own_nonce = core.draw(1, rpc.MAX_NUMBER)
        core.log.restart_behind(core.log.snapshot())
        core.members_index = 0
        core.membership.adopt_snapshot()

    def durable_at(self, node: int) -> "tuple[int, int]":
        """The term and index that a peer is known to have stored, and must still have."""
        core = self.core
        if node in core.peers and core.peers[node].match:
            return core.term, core.peers[node].match
        if node == core.last_leader and core.leader_commit < rpc.MAX_NUMBER:
            return core.leader_term, core.leader_commit
        # The vote of a node that has none now may stem from another founding.
        return core.term if node == core.vote and self.has_vote() else 0, 0

    # The node in doubt

    def mark(self, reply: "Message") -> None:
        if reply.dst != self.partner:
            reply.kind = rpc.DOUBT_REPLY if reply.kind == rpc.APPEND_REPLY else rpc.DOUBT_REJECT
            reply.nonce = self.own_nonce

    def on_commit(self) -> None:
        # A leader that has committed so far without this node has all that the node may have
        # acknowledged. So has a partner, up to its own term and its commit index.
        core = self.core
        if core.commit >= core.doubt or (
            self.partner and core.commit >= core.leader_commit and core.log.last_term == core.term
        ):
            core.doubt = 0

    def handle_trust(self, m: "Message") -> None:
        core = self.core
        if core.doubt and m.trusted_nonce == self.own_nonce:
            if m.src == core.leader and m.last_log_index <= core.log.durable:
                core.doubt = 0
                core.vote = core.vote or m.src  # It may have lost a vote of this term.

    # Its leader

    def handle_doubt_reply(self, leading: "Leading", m: "Message") -> None:
        """Replicate as after any reply, but confirm no read, quorum or commit by it."""
        peer = leading.peers.get(m.src)
        if peer is None or m.round > leading.last_round:
            return
        peer.answered = True
        peer.doubted(m.nonce, leading.last_round, leading.log.last)
        if m.match_index > leading.log.last:
            return
        if m.kind == rpc.DOUBT_REJECT:
            leading.handle_rejection(peer, m)
        else:
            peer.accepted(m.match_index)
            if m.match_index >= peer.doubt_last:
                self._restore_vote(leading, peer)
        if peer.next <= leading.log.last:
            leading.send_more(peer)

    def _restore_vote(self, leading: "Leading", peer: "Progress") -> None:
        """Send TRUST to a peer that has caught up, once no vote that it has lost can count.

        That is so when a later entry is committed without it, or all other voters have replied.
        """
        if leading.reconfiguration.is_pending():
            return  # Its promises may still matter in the previous configuration.
        last = peer.doubt_last
        for voter in leading.other_voters if self.core.commit <= last else ():
            if voter != peer.node and leading.read_queue.round_of(voter) <= peer.doubt_round:
                is_silent = leading.quorum_check.interval_ms and not leading.peers[voter].steady
                if is_silent and leading.log.last == last:
                    try:
                        leading.propose(rpc.NOOP, b"")  # A quiet cluster would commit nothing.
                    except Refused:
                        pass  # The peer's next reply brings another attempt.
                return
        trust = self.core.send_to(peer.node, rpc.TRUST)
        trust.last_log_index = last
        trust.trusted_nonce = peer.doubt_number
