"""Mistakes with members, leases and who may lead."""

from functools import partial
from typing import Any

from raft.consensus.doubt import Recovery
from raft.consensus.leader import Leading
from raft.consensus.membership import Membership, Reconfiguration
from raft.consensus.reads import Leases
from raft.consensus.transfer import Transfer
from raft.members import Members
from raft.wire.messages import OUT, Message
from tests.cluster.board import Board
from tests.cluster.churn import ChurnPlan, ChurnWorld
from tests.cluster.mutants.mutant import Mutant

STEPS = 4000
LONG = 12_000  # for what takes boards that were replaced several times


class TwoChangesAtOnce(Reconfiguration):
    """A change is taken while the one before isn't committed."""

    def is_pending(self) -> bool:
        return self.leading.core.commit < self.leading.own_term_from


class ChangeBeforeAnEntryOfItsTerm(Reconfiguration):
    """A change is taken before an entry of the leader's own term is committed.

    Ongaro on raft-dev, 2015: two majorities that don't overlap
    """

    def is_pending(self) -> bool:
        return self.leading.core.commit < self.leading.core.members_index


class RemovedLeaderCountsItself(Leading):
    """A leader that was removed counts itself for the majority.

    Dissertation 4.2.2
    """

    def advance_commit(self) -> None:
        members = self.core.members
        matches = sorted([self._match_of(node) for node in {*members.voters, self.core.node}])
        agreed = matches[-members.quorum]
        if agreed > self.core.commit and agreed >= self.own_term_from:
            self._commit_to(agreed)


class LearnersCount(Leading):
    """Members without a vote are counted for the majority."""

    def advance_commit(self) -> None:
        members = self.core.members
        ids = [node for node in members.ids if node == self.core.node or node in self.peers]
        agreed = sorted([self._match_of(node) for node in ids])[-members.quorum]
        if agreed > self.core.commit and agreed >= self.own_term_from:
            self._commit_to(agreed)


class ConfigurationStaysWhenItsEntryIsDropped(Membership):
    """A configuration outlives the entry that it came by."""

    def adopt(self, index: int, members: Members) -> None:
        super().adopt(index, members)
        self.previous = (index, members)


class ConfigurationOfASnapshotIgnored(Membership):
    """Who is sent a snapshot doesn't take over the members in it."""

    def adopt_snapshot(self) -> None:
        pass


class RemovedLeaderDoesNotStand(Membership):
    """Those who lack a removed leader's last entry wait for it for ever.

    Dissertation 4.2.2, figure 4.6
    """

    def is_voter(self) -> bool:
        return self.core.node in self.core.members.voters


class BlankNodeVotes(Recovery):
    """A node that has forgotten that it was a member before votes at once."""

    def has_vote(self) -> bool:
        self.is_new = False
        return not self.core.doubt

    def may_vote_for(self, candidate: int) -> bool:
        return self.has_vote() or super().may_vote_for(candidate)


class LeaseOfTwoTimeouts(Leases):
    """A lease lasts longer than others wait before they elect."""

    def _length_ms(self) -> int:
        return self.leading.core.election_low * 2


class LeaseAfterTheWordToStand(Transfer):
    """A leader that hands over still trusts its lease."""

    def start(self, node: int) -> None:
        were_on = self.leading.leases.are_on
        super().start(node)
        self.leading.leases.are_on = were_on


class WhoIsOutStandsAllTheSame(Membership):
    """A node that was removed goes on to ask for votes.

    hashicorp/raft#524
    """

    def intercepts(self, m: Message) -> bool:
        return m.kind == OUT or super().intercepts(m)


def with_leases(plan: ChurnPlan) -> None:
    """Leaders that are cut off and handed over while many read, and clocks differ."""
    plan.lease = True
    plan.voters = [1, 2, 3]
    plan.clients = 8
    plan.reads = 7
    plan.watchers = 0
    plan.faults = ["cut_off_one", "cut_off_one", "restore"]
    plan.fault_ms = 300
    plan.loss = plan.doubled = plan.late = plan.garbled = 0
    plan.delay_us = (200, 900)
    plan.election_ms = [150, 300]
    plan.priorities = (0,)
    plan.changes = ["transfer"]
    plan.change_ms = 100
    plan.eager_at = 0
    plan.value_bytes = 1


def with_blank_nodes(plan: ChurnPlan) -> None:
    """Boards that are replaced again and again, while those before them are still there."""
    plan.voters = [1, 2]
    plan.remembers = False
    plan.fault_ms = 300
    plan.changes = ["add", "add", "remove", "remove_leader", "replace", "replace", "replace"]
    plan.change_ms = 100
    plan.watchers = 0


class PartedWorld(ChurnWorld):
    """Each new leader is parted from some of those who have elected it, as soon as may be.

    Nobody is removed but by a leader that is parted from others, of four voters: of an odd number
    one that comes or goes leaves no two majorities apart.
    """

    def __init__(self, *how: Any) -> None:
        self._latest = 0  # term of a leader
        super().__init__(*how)

    def _part(self) -> None:
        latest = max([board.disk.term for board in self.leaders()], default=0)
        if latest > self._latest:
            self._latest = latest
            self._cut_halves()
        elif self.dice.one_in(16):
            self.dice.pick((self._cut_off_one, self._restore))()

    def _remove(self, leader: Board) -> None:
        assert leader.node
        if self.cut and len(leader.node.core.members.voters) == 4:
            super()._remove(leader)


def with_hasty_changes(plan: ChurnPlan) -> None:
    """An administrator who is in a hurry."""
    plan.voters = [1, 2, 3, 4]
    plan.boards = 4
    plan.changes = ["add", "remove"]
    plan.change_ms = 30
    plan.remove_dead_ms = 0
    plan.priorities = (0,)
    plan.faults = ["part"]
    plan.fault_ms = 15
    plan.delay_us = (5000, 30_000)
    plan.election_ms = [150, 300]
    plan.loss = plan.doubled = plan.late = plan.garbled = 0
    plan.clients = 1
    plan.watchers = 0


_changing = partial(Mutant, kind=ChurnWorld, steps=STEPS)

MUTANTS = [
    _changing(TwoChangesAtOnce),
    _changing(ChangeBeforeAnEntryOfItsTerm, kind=PartedWorld, adapt=with_hasty_changes),
    _changing(RemovedLeaderCountsItself),
    _changing(LearnersCount),
    _changing(ConfigurationStaysWhenItsEntryIsDropped),
    _changing(ConfigurationOfASnapshotIgnored),
    _changing(RemovedLeaderDoesNotStand),
    _changing(BlankNodeVotes, adapt=with_blank_nodes, steps=LONG),
    _changing(LeaseOfTwoTimeouts, adapt=with_leases),
    _changing(LeaseAfterTheWordToStand, adapt=with_leases),
    _changing(WhoIsOutStandsAllTheSame),
]
