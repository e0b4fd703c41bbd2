"""Changes of the cluster's members, by one voter at a time (dissertation 4).

A configuration is a log entry. It takes effect when it is appended, without waiting for its commit,
and is undone if it is truncated. A cluster that changes one voter at a time needs no joint
consensus, because any majorities of the old and the new voters overlap.
"""

from raft.consensus import progress, rpc
from raft.consensus.constants import LEADER, NOBODY
from raft.members import DEAD, STANDBY, VOTER, Members
from raft.refusals import Busy, Refused

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.consensus.leader import Leading
    from raft.consensus.raft import Raft
    from raft.consensus.rpc import Message

STEADY = 10  # The checks of the quorum for which a preferred voter must reply before it leads.

# Only a member may send these. Any other kind may come from a member that this node doesn't know
# yet, and such a candidate may be the only one that can win (4.1).
_FROM_MEMBERS = (
    1 << rpc.PRE_VOTE_REPLY | 1 << rpc.VOTE_REPLY | 1 << rpc.APPEND_REPLY | 1 << rpc.APPEND_REJECT
    | 1 << rpc.SNAPSHOT_REPLY | 1 << rpc.DOUBT_REPLY | 1 << rpc.DOUBT_REJECT | 1 << rpc.READ_ASK
    | 1 << rpc.RESCUE
)  # fmt: skip


class Membership:
    """Keeps any node's `members`, `members_index` and `is_out` in step with its log."""

    def __init__(self, core: "Raft") -> None:
        self.core = core
        # The configuration before the present one, with its index. At most one is uncommitted, so
        # no truncation reaches further back.
        self.previous = (0, core.members)
        for index, data in core.log.configurations():
            self.adopt(index, Members(data))

    def adopt(self, index: int, members: Members) -> None:
        """The entry at that index is now the log's last configuration."""
        self.previous = (self.core.members_index, self.core.members)
        self.core.members_index = index
        self.core.members = members
        if self.core.leading:
            self.core.leading.track_members()

    def on_truncated(self, index: int) -> None:
        if index <= self.core.members_index:
            self.core.members_index, self.core.members = self.previous

    def adopt_snapshot(self) -> None:
        """Take the snapshot's configuration, unless an entry after it has a later one."""
        index, data = self.core.log.snapshot_members()
        if index >= self.core.members_index:
            self.adopt(index, Members(data))
        elif index > self.previous[0]:
            self.previous = (index, Members(data))

    def at(self, index: int) -> "tuple[int, Members] | None":
        """The configuration in force at that entry, with its index, or None if it is forgotten."""
        if self.core.members_index <= index:
            return self.core.members_index, self.core.members
        return self.previous if self.previous[0] <= index else None

    def is_voter(self) -> bool:
        core = self.core
        if core.node in core.members.voters:
            return True
        # Until its removal is committed, it may be the only node that can be elected (4.2.2).
        return core.members_index > core.commit and core.node in self.previous[1].voters

    def force(self, data: bytes) -> None:
        """See `Core.recover`."""
        core = self.core
        if core.leading or core.leader != NOBODY:
            raise Refused("node %d has a leader: change the members in the usual way" % core.node)
        if core.doubt:
            raise Refused("node %d can't trust its flash: recover on another one" % core.node)
        core.term += 1
        core.vote = core.node
        core.members = Members(data)
        core.members_index = 0  # The new leader then logs these members.
        core.is_out = False
        core.become_leader(0)

    # A removed node gets no heartbeats, and would campaign for ever if it didn't find out (4.2.3).

    def on_election_timeout(self) -> None:
        if self._is_removed(self.core.node):
            self.core.is_out = True

    def reports_removal(self, m: "Message") -> bool:
        """Answer the pre-vote of a removed node by OUT. Returns whether it was one."""
        if self.core.leader == NOBODY or not self._is_removed(m.src):
            return False
        self.core.send_to(m.src, rpc.OUT).config_index = self.core.members_index
        return True

    def _is_removed(self, node: int) -> bool:
        return node not in self.core.members.ids and 0 < self.core.members_index <= self.core.commit

    def intercepts(self, m: "Message") -> bool:
        """Drop a message that its sender may not send, and handle OUT, which holds in any term."""
        core = self.core
        if m.src == core.node or _FROM_MEMBERS >> m.kind & 1 and m.src not in core.members.ids:
            return True
        if m.kind != rpc.OUT:
            return False
        # The node's own log may have a later configuration, which has added it again.
        known = core.members_index - (core.node not in core.members.ids)
        if m.config_index > known and core.role != LEADER:
            core.is_out = True
            core.become_follower(core.term, NOBODY, True)
        return True


class Reconfiguration:
    """The changes that a leader is asked for, and those that it decides by itself."""

    def __init__(self, leading: "Leading") -> None:
        self.leading = leading
        self.settled = 0  # The commit index at the last check of the quorum.

    def is_pending(self) -> bool:
        """Whether a change is uncommitted, or may be: a deposed leader may have appended one.

        Two at once could make majorities that don't overlap (Ongaro, raft-dev, 2015).
        """
        core = self.leading.core
        return core.commit < max(self.leading.own_term_from, core.members_index)

    def propose(self, data: bytes) -> int:
        """See `Core.change`."""
        core = self.leading.core
        if self.is_pending() or self.leading.leadership_transfer.target:
            raise Busy("another change of members or leader is under way: try again")
        new = Members(data)
        before = core.members.voters
        moved = [node for node in before if node not in new.voters]
        moved += [node for node in new.voters if node not in before]
        if len(moved) > 1 or not new.voters:
            raise Refused("one voter at a time comes or goes, and the last one stays")
        if moved and not self._has_quorum(new):
            raise Refused("of the voters that there would be, no majority is heard just now")
        if not core.log.has_room(len(data)):
            raise Busy("the flash log is being compacted: try again")
        self.leading.append(rpc.CONFIG, data)
        core.membership.adopt(core.log.last, new)
        return core.log.last

    def _has_quorum(self, members: Members) -> bool:
        fit = 0
        for node in members.voters:
            peer = self.leading.peers.get(node)
            fit += node == self.leading.core.node or bool(peer and peer.is_fit())
        return fit >= members.quorum

    def on_commit(self) -> None:
        core = self.leading.core
        if core.node not in core.members.voters and core.members_index <= core.commit:
            self._leave()

    def _leave(self) -> None:
        """The leader has committed the loss of its own vote (4.2.2)."""
        try:
            self.leading.leadership_transfer.start(NOBODY)
        except Refused:
            pass  # The next commit or check of the quorum tries again.

    def on_quorum_checked(self) -> None:
        core = self.leading.core
        settled, self.settled = self.settled, core.commit
        members = core.members
        has_duties = members.others or members.has_priorities or core.remove_dead_ms
        if has_duties or core.node not in members.voters:
            if not self.leading.leadership_transfer.target and not self.is_pending():
                try:
                    self._start_next_change(settled)
                except Refused:
                    pass  # The flash is full, or no voter is fit to lead. The next check retries.

    def _start_next_change(self, settled: int) -> None:
        """A peer that has the entry `settled` has caught up (4.2.1). Raises Refused."""
        leading = self.leading
        members = leading.core.members
        if leading.core.node not in members.voters:
            leading.leadership_transfer.start(NOBODY)
            return
        data = self._with_promotion(settled) or self._without_dead_voter()
        if data:
            self.propose(data)
        elif members.has_priorities:
            best = leading.leadership_transfer.best(settled)
            if best and members.priority(best) > members.priority(leading.core.node):
                if leading.peers[best].steady >= STEADY:
                    leading.leadership_transfer.start(best)

    def _with_promotion(self, settled: int) -> bytes:
        members = self.leading.core.members
        for node in members.others:
            peer = self.leading.peers.get(node)
            if peer is None or peer.silent:
                continue
            if members.role(node) == DEAD:
                return members.with_role(node, STANDBY)
            if members.role(node) == STANDBY and peer.state == progress.REPLICATE:
                if peer.match >= max(settled, self.leading.own_term_from) and not peer.doubts:
                    return members.with_role(node, VOTER)
        return b""

    def _without_dead_voter(self) -> bytes:
        core = self.leading.core
        if core.remove_dead_ms and len(core.members.voters) > core.least_voters:
            for node in self.leading.other_voters:
                if self.leading.peers[node].silent >= core.remove_dead_ms:
                    return core.members.with_role(node, DEAD)
        return b""
