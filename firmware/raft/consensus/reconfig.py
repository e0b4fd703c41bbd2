"""Changes of members and leader. Those that a leader decides by itself are in upkeep.py.

Sections and figures as in core.py.
"""

from raft.consensus.progress import Progress
from raft.consensus.replication import Sending
from raft.consensus.rpc import TRANSFER
from raft.interpreter import MAY_LEASE
from raft.refusals import Busy, Refused


class Reconfiguring(Sending):
    """Looks after who belongs to the cluster, and who leads it next."""

    def __init__(self, core):
        super().__init__(core)
        self.uncommitted = 0
        self._handing_since = 0

    def append(self, kind, data):
        self.uncommitted += len(data)
        self._more = True
        self._release_news()  # to whom an append doesn't go
        self.log.append((self.core.term, kind, data))

    def attend(self):
        """The configuration is another one."""
        core, peers = self.core, self.peers
        members = core.members
        for node in members.ids:
            if node != core.node:
                votes = node in members.voters
                if node not in peers:
                    peers[node] = Progress(node, self.log.last + 1)
                    peers[node].heard = votes  # who has none waits until it really is
                peers[node].votes = votes
        for node in list(peers):
            if node not in members.ids:
                del peers[node]
        self._voters = tuple([node for node in members.voters if node != core.node])
        self._others = tuple([node for node in members.others if node != core.node])
        self.others_wait = len(self._others) > 0

    def changes(self):
        """Whether a change now could be one too many.

        One at a time, and none before an entry of the own term is committed: or else two
        majorities that don't overlap could be counted (Ongaro 2015, raft-dev).
        """
        return self.core.commit < max(self.own_term_from, self.core.members_index)

    def change(self, data):
        """Append another configuration (bytes, valid), which takes effect; returns its index.

        Raises Busy, or Refused if it may not follow on this one.
        """
        from raft.consensus.conf_change import change

        return change(self, data)

    def _best(self, settled):
        """The voter that should lead if this node didn't; 0 if none is fit."""
        best = 0
        for node in self._voters:
            peer = self.peers[node]
            if not peer.is_fit() or peer.is_overfull or peer.match < settled:
                continue
            if not best or self._rank(node) > self._rank(best):
                best = node
        return best

    def _rank(self, node):
        return self.core.members.priority(node), self.peers[node].match

    # Handing over (dissertation 3.10)

    def start_transfer(self, node=0):
        """Make that voter the leader, or with 0 whoever is fit; proposals wait meanwhile.

        Raises Busy, or Refused if there is none that could. Given up after an election timeout.
        """
        if self.successor:
            raise Busy("leadership is being handed over already: try again")
        node = node or self._best(0)
        if node not in self._voters:
            raise Refused("no other voter can lead: is a majority heard?" if not node else
                          "node %d is no other voter" % node)  # fmt: skip
        peer = self.peers[node]
        if not peer.is_fit():
            raise Refused("node %d isn't fit to lead: it is not heard, or has no vote yet" % node)
        self.successor = node
        self._handing_since = self.clock
        # Its election takes no notice of any lease; nor does one that begins later, by a copy.
        self._gives_leases = False
        if MAY_LEASE:
            self._has_lease = False
        self._hand_over()

    def _hand_over(self):
        if self.peers[self.successor].match == self.log.last == self.log.durable:
            self.core.new(self.core.after, TRANSFER, self.successor)

    def _end_transfer(self):
        """The successor isn't elected in time. Returns whether this node leads on."""
        if self.successor in self.peers:
            self.peers[self.successor].steady = 0  # it has to be steady again, to be preferred
        self.successor = 0
        if self.core.node in self.core.members.voters:
            return True
        self.core.give_way()
        return False
