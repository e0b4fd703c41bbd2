"""What only a leader knows and does: what its peers have, commits, reads, changes of members.

One object for one term's leadership, of which `core.Raft` is the rest of the node. Sections and
figures as there.
"""

from raft.consensus.progress import REPLICATE
from raft.consensus.progress import SNAPSHOT as SENDING_SNAPSHOT
from raft.consensus.reconfig import Reconfiguring
from raft.consensus.replication import NEWS_MS
from raft.consensus.rpc import (
    APPEND_REJECT,
    APPEND_REPLY,
    COMMAND,
    CONFIG,
    DOUBT_REJECT,
    DOUBT_REPLY,
    MAX_DATA,
    MAX_NUMBER,
    NOOP,
    TRUST,
)
from raft.interpreter import MAY_LEASE
from raft.refusals import Busy, HandingOver, Refused, TooLong


class Leading(Reconfiguring):
    """The leadership of `core` in its term.

    peers: node id -> Progress, of all other members. round: the number of the latest round of
    messages. own_term_from: index of its term's first entry. successor: whom leadership is
    being handed over to, or 0. others_wait: whether a non-voter waits for the next tick.
    uncommitted: bytes of data proposed and not committed. clock: ms since it leads; wraps.
    """

    def __init__(self, core, known_commit):
        super().__init__(core)
        self._stamp = self._stamped_at = 0  # cluster time in s, and when it was just so much
        self._checked_at = 0  # when the quorum was looked at last
        self._settled = 0  # the commit index at the last check
        self._checked_ms = 0  # how long before that one the one before it was
        self._acked = False  # a peer may hold more than what is committed
        self.attend()
        # Entries of earlier terms commit only together with one of its own (5.4.2). The first
        # leader of all logs the configuration that it was founded with.
        if core.members_index:
            self.append(NOOP, b"")
        else:
            self.append(CONFIG, core.members.data)
            core.adopt(self.own_term_from, core.members)
        if known_commit > core.commit:
            self._learn_commit(core.node, known_commit)

    # Time

    def stamp(self):
        """Cluster time in s, by which commands are stamped."""
        seconds = self._since(self._stamped_at) // 1000
        if seconds:
            self._stamp += seconds
            self._stamped_at = (self._stamped_at + 1000 * seconds) & MAX_NUMBER
        return self._stamp

    def set_time(self, now):
        """The cluster's time is `now` at least: all before an entry of its own is applied.

        It goes on from there with the leader's own clock. So what ends by it (a session, a lock)
        may last longer, for time stands still from the last command under one leader to here;
        but ends no earlier than leaders' clocks are fast.
        """
        if now > self.stamp():
            self._stamp = now
            self._stamped_at = self.clock

    def tick(self):
        core = self.core
        if self._since(self._checked_at) >= core.election_high and not self._check_quorum():
            return
        if self.successor and self._since(self._handing_since) >= core.election_high:
            if not self._end_transfer():
                return
        if self._since(self._sent_at) >= core.heartbeat_ms:
            self._sent_at = self.clock
            self._must_send = True
            if self.successor:
                self._hand_over()
            if MAY_LEASE and self._gives_leases:
                self._renew_lease()
        elif self._held_news and self._since(self._moved_at) >= NEWS_MS:
            self._release_news()
        if self._others:
            from raft.consensus.upkeep import send_to_others

            send_to_others(self)

    def due_ms(self):
        """In how many ms the next heartbeat is due, or news that can't wait any longer."""
        due = max(0, self.core.heartbeat_ms - self._since(self._sent_at))
        return min(due, max(0, NEWS_MS - self._since(self._moved_at))) if self._held_news else due

    def _check_quorum(self):
        """Dissertation 6.2: a leader that no longer hears from a majority gives way.

        Returns whether it leads on.
        """
        core = self.core
        members = core.members
        since = self._since(self._checked_at)
        self._checked_at = self.clock
        self.set_time(0)  # before the clock wraps
        heard = int(core.node in members.voters)
        for peer in self.peers.values():
            heard += peer.check(since) and peer.votes
        if heard < members.quorum:
            core.give_way()
            return False
        self._checked_ms = since
        settled, self._settled = self._settled, core.commit
        has_duties = members.others or members.has_priorities or core.remove_dead_ms
        has_duties = has_duties or core.node not in members.voters
        if has_duties and not self.successor and not self.changes():
            from raft.consensus.upkeep import look_after_members

            try:
                look_after_members(self, settled)
            except Refused:
                pass  # no room in the flash, or nobody fit to lead just now: at the next check
        return True

    # What is asked of it

    def propose(self, kind, data):
        """As `Raft.propose`. Every command enters the log here, whoever has sent it."""
        core = self.core
        if len(data) > MAX_DATA:
            raise TooLong("an entry has at most %d bytes, this one %d" % (MAX_DATA, len(data)))
        if self.successor:
            raise HandingOver("node %d is about to lead" % self.successor)
        if kind == COMMAND and core.admit:
            core.admit(data)
        if self.uncommitted and self.uncommitted + len(data) > core.uncommitted_bytes:
            raise Busy("%d bytes wait for commit: try again" % self.uncommitted)
        if not self.log.has_room(len(data)):
            raise Busy("the flash log is being compacted: try again")
        self._follows_commit()
        self.append(kind, data)
        return self.log.last

    def age_ms(self):
        """See `Raft.age_ms`: by the lease, or the last check of the quorum."""
        if self.core.commit < self.own_term_from:
            return MAX_NUMBER
        if MAY_LEASE and self.has_lease():
            return 0
        if not self._voters:
            return 0
        return self._since(self._checked_at) + self._checked_ms

    # What peers answer

    def handle_append_reply(self, m):
        """Returns whether anything may be to do now: mostly there is nothing."""
        peer = self.peers.get(m.src)
        if peer is None or m.ctx > self.round:
            return False
        core, index = self.core, m.index
        if (
            m.kind != APPEND_REPLY or peer.doubts or peer.state != REPLICATE
            or index > self.log.last or m.commit > core.commit
        ):  # fmt: skip
            self._handle_answer(peer, m)
            return True
        peer.answered = peer.heard = True
        if m.ctx > peer.round:
            peer.round = m.ctx
            if self._reads:
                self._confirm_reads()
        if index > peer.match:
            peer.accepted(index)
            if index > core.commit:
                self._acked = True
                self.advance_commit()
            if m.src == self.successor:
                self._hand_over()
        if peer.next <= self.log.last:
            self._wants_more(peer)
        return self._more or self._news or self._must_send or core.reads or core.after

    def _handle_answer(self, peer, m):
        """One that isn't simply yes, or comes from a peer whose log is not known to match."""
        peer.answered = True
        number = m.ctx
        kind = m.kind
        doubts = kind == DOUBT_REPLY or kind == DOUBT_REJECT
        if doubts:
            peer.doubted(m.commit, self.round, self.log.last)
        elif peer.doubts and not peer.trusted(number):
            return
        else:
            peer.heard = True
            if number > peer.round:
                peer.round = number
                if self._reads:
                    self._confirm_reads()
        if m.index > self.log.last:
            return  # it claims what can't be: nothing else that it says counts either
        if not doubts and m.commit > self.core.commit and not self._learn_commit(m.src, m.commit):
            return
        if kind == APPEND_REJECT or kind == DOUBT_REJECT:
            self._handle_reject(peer, m)
        else:
            if peer.accepted(m.index) and not doubts:
                self._acked = True
                self.advance_commit()
                if m.src == self.successor:
                    self._hand_over()
            if doubts and m.index >= peer.doubt_last:
                from raft.consensus.trust import consider

                consider(self, peer, m)
        if peer.next <= self.log.last:
            self._wants_more(peer)

    def _handle_reject(self, peer, m):
        agreed = self.log.conflict(m.index, m.log_term)
        if peer.state == SENDING_SNAPSHOT and agreed < 0:
            peer.answers()
        elif m.ctx > peer.floor:
            peer.rejected(agreed + 1, self.round)

    def handle_snapshot_reply(self, m):
        peer = self.peers.get(m.src)
        if peer is None or peer.state != SENDING_SNAPSHOT or m.ctx > self.round:
            return
        peer.answered = True
        if m.index == peer.snapshot.index and m.log_term <= peer.snapshot.size:
            peer.holds(m.log_term, m.ctx)
            self._wants_more(peer)

    def _wants_more(self, peer):
        if peer.votes or peer.node in self._paced:
            self._more = True
        else:
            self.others_wait = True

    def _vouch(self, peer, m):
        """Trust a node in doubt, which has caught up, once no vote that it has lost can count.

        That is so when a later entry is committed without it, or when all other voters have
        replied since. manual/storage.md, "Why that is safe", has the argument.
        """
        last = peer.doubt_last
        # What it has promised may matter in the last configuration, as long as that isn't settled.
        if self.changes():
            return
        for voter in self._voters if self.core.commit <= last else ():
            if voter != m.src and self._answered(voter) <= peer.doubt_round:
                if self._checked_ms and not self.peers[voter].steady and self.log.last == last:
                    try:
                        self.propose(NOOP, b"")  # A quiet cluster would commit nothing.
                    except Refused:
                        pass  # The node's next reply brings another attempt.
                return
        trust = self.core.new(self.core.after, TRUST, m.src)
        trust.index = last
        trust.ctx = peer.doubt_number

    def _learn_commit(self, src, commit):
        """Take over a higher commit index that another node knows. Returns whether it can be true.

        A follower may know of commits of earlier terms that this leader doesn't know of. By Leader
        Completeness (5.4.3) the leader holds those entries; a claim of more means that something
        is broken, and is not a thing to merge.
        """
        if commit >= self.own_term_from:
            self.core.alarm = (src, commit)
            return False
        self._set_commit(commit)
        return True

    def rescue(self, entries):
        """Propose those commands of client sessions that aren't in the log yet."""
        log = self.log
        for _, kind, data in entries:
            if kind != COMMAND or not log.may_repeat(data) or self.core.has_command(data):
                continue
            try:
                now = self.stamp()
                self.propose(COMMAND, log.restamped(data, now))
            except Refused:
                continue  # its client will ask again
            self._stream = 0  # who has sent it waits for the news

    # Commit

    def _match(self, node):
        if node == self.core.node:
            return self.log.durable
        peer = self.peers[node]
        return 0 if peer.doubts else peer.match

    def advance_commit(self):
        core = self.core
        if core.members.quorum > 1 and not self._acked:
            return  # it has written by itself what no other one has yet
        if self._ahead() < core.members.quorum:
            return
        agreed = core.members.agreed(self._match)
        # Only an entry of its own term commits by counting (5.4.2, figure 8).
        if agreed > core.commit and agreed >= self.own_term_from:
            self._set_commit(agreed)

    def _ahead(self):
        """How many hold more than what is committed: that is soon counted."""
        commit = self.core.commit
        ahead = self.log.durable > commit
        for peer in self.peers.values():
            ahead += peer.match > commit
        return ahead

    def _set_commit(self, index):
        core = self.core
        if self.uncommitted:
            self._count_committed(max(core.commit + 1, self.own_term_from), index)
        core.commit = index
        if index == self.log.last:
            self._acked = False
        self._tell_commit()
        if self._others:
            self.others_wait = True
        if core.node not in core.members.voters and core.members_index <= index:
            from raft.consensus.upkeep import leave

            leave(self)

    def _count_committed(self, first, last):
        while first <= last:
            self.uncommitted -= self.log.data_bytes(first)
            first += 1
