"""Linearizable reads: by a round that a majority answers, or by a lease.

Sections and figures as in core.py.
"""

from raft.consensus.rpc import MAX_NUMBER, READ_REPLY
from raft.interpreter import MAY_LEASE

LEASE = 3, 4  # of the shortest election timeout: so long a majority's answers vouch for a leader


class Reads:
    """What a leader knows of time, of its rounds of messages, and of who has answered them."""

    def __init__(self, core):
        self.core = core
        self.log = core.log
        self.peers = {}
        self.round = 0
        self.clock = 0
        self.own_term_from = self.log.last + 1
        self._must_send = True  # a heartbeat or a read wants a round
        self._news = False  # that the commit index has moved is to be told
        self._held_news = False  # it is, with the next append
        self._reads = []  # [token, index, round, asking node or 0]; round 0: not sent yet
        # The lease: a round on its way, when it was sent, and whether leases may be given
        if MAY_LEASE:
            self._probe = self._probe_at = self._lease_until = 0
            self._has_lease = False
        self._gives_leases = core.lease

    def _since(self, time):
        """ms that have gone by since the clock stood there."""
        return (self.clock - time) & MAX_NUMBER

    def _answered(self, node):
        if node == self.core.node:
            return self.round
        peer = self.peers[node]
        return 0 if peer.doubts else peer.round

    def read(self, token, asking=0):
        """As `Raft.read`; asking: the node whose question it is, by the number `token`."""
        core = self.core
        if MAY_LEASE and self.has_lease():
            return self._answer_read(token, core.commit, asking)
        if asking:
            if [token, asking] in [[read[0], read[3]] for read in self._reads]:
                return  # a copy of a question that is being answered
            self._reads = [read for read in self._reads if read[3] != asking]  # an older one
        self._reads.append([token, 0, 0, asking])

    def _answer_read(self, token, index, asking):
        if not asking:
            self.core.reads.append((token, index))
            return
        self._release_news()  # by which whoever asks comes to know of that index
        m = self.core.new(self.core.after, READ_REPLY, asking)
        m.index = index
        m.ctx = token

    def _release_news(self):
        """It has waited long enough, or somebody needs it."""
        if self._held_news:
            self._held_news = False
            self._news = True

    def waiting_reads(self):
        """The tokens of its own reads that aren't confirmed yet."""
        return [read[0] for read in self._reads if not read[3]]

    def _number_reads(self):
        """Reads that are new go with the next round."""
        # Before an entry of its term is committed, a leader can't know the commit index (6.4).
        commit = self.core.commit
        if self._reads[-1][2] == 0 and commit >= self.own_term_from:
            for read in self._reads:
                if read[2] == 0:
                    read[1] = commit
                    read[2] = self.round + 1
            self._must_send = True

    def _confirm_reads(self):
        confirmed = self.core.members.agreed(self._answered)
        reads = self._reads
        while reads and 0 < reads[0][2] <= confirmed:
            token, index, _, asking = reads.pop(0)
            self._answer_read(token, index, asking)

    # Lease (dissertation 6.4.1): followers that have answered a round don't elect another leader
    # for the shortest election timeout since they heard it. That the lease is shorter than that
    # allows for clocks: the fastest may run by a third faster than the leader's.

    def has_lease(self):
        """Whether no other node can lead just now, and the commit index is known."""
        if not self._gives_leases or self.core.commit < self.own_term_from:
            return False
        self._take_lease()
        left = (self._lease_until - self.clock) & MAX_NUMBER
        return self._has_lease and left <= self._lease_ms()

    def _lease_ms(self):
        share, of = LEASE
        return self.core.election_low * share // of

    def _renew_lease(self):
        self._take_lease()
        if not self.has_lease():
            self._has_lease = False
        if not self._probe:
            self._probe = self.round + 1
            self._probe_at = self.clock

    def _take_lease(self):
        if self._probe and self.core.members.agreed(self._answered) >= self._probe:
            self._probe = 0
            self._has_lease = True
            self._lease_until = (self._probe_at + self._lease_ms()) & MAX_NUMBER
