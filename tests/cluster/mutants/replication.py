"""Mistakes in how logs become the same, and in what is committed."""

from raft.consensus.leader import Leading
from raft.consensus.raft import Raft
from raft.wire.messages import APPEND, APPEND_REJECT, COMMIT, Message
from tests.cluster.mutants.mutant import Mutant


class EarlierTermCommittedByCounting(Leading):
    """An entry of an earlier term is committed because a majority has it.

    logcabin#44, canonical/raft#220, async-raft#108; figure 8 of the paper
    """

    def advance_commit(self) -> None:
        agreed = self.core.members.agreed(self._match_of)
        if agreed > self.core.commit:
            self._commit_to(agreed)


class TruncatedAfterPrev(Raft):
    """An append drops all behind it, and not only what conflicts.

    openraft 9540c904
    """

    def _handle_append_entries(self, m: Message) -> None:
        if m.entries and self.commit <= m.index < self.log.last:
            if self.log.matches(m.index, m.log_term):
                self.log.truncate(m.index + 1)
        super()._handle_append_entries(m)


class PrevNotCompared(Raft):
    """Entries are taken whatever the term of the entry before them is."""

    def _handle_append_entries(self, m: Message) -> None:
        if self.commit <= m.index <= self.log.last:
            m.log_term = self.log.term(m.index)
        super()._handle_append_entries(m)


class EarlierTermsObeyed(Raft):
    """A leader of an earlier term is followed still."""

    def _reject_stale(self, m: Message) -> None:
        if m.kind in (APPEND, COMMIT) and not self.leading:
            self._handle_append_entries(m)
        else:
            super()._reject_stale(m)


class NewLeaderDropsWhatIsNotCommitted(Leading):
    """Who is elected drops what it doesn't know to be committed, and begins anew there."""

    def __init__(self, core: Raft, known_commit: int) -> None:
        if core.log.last > core.commit and core.members_index <= core.commit:
            core.log.truncate(core.commit + 1)
        super().__init__(core, known_commit)


class AcknowledgesAllThatItHas(Raft):
    """A follower acknowledges its whole log, and not only what it knows to match."""

    def acknowledge(self, m: Message, index: int) -> None:
        super().acknowledge(m, self.log.last)


class CommitBeyondWhatMatches(Raft):
    """A follower commits what the leader has, be its own entries others."""

    def _handle_append_entries(self, m: Message) -> None:
        super()._handle_append_entries(m)
        self.commit = max(self.commit, min(m.commit, self.log.last))


class CommitGoesBack(Raft):
    """A follower takes the leader's commit index for its own, be it a lower one.

    PySyncObj#166
    """

    def _handle_append_entries(self, m: Message) -> None:
        super()._handle_append_entries(m)
        if m.src == self.leader:
            self.commit = min(self.commit, m.commit)


class WhatWasSentIsCommitted(Leading):
    """What a majority was sent is committed, and not what it has.

    willemt/raft#15
    """

    def advance_commit(self) -> None:
        core = self.core
        sent = [peer.next - 1 for peer in self.peers.values() if peer.votes]
        agreed = sorted([self.log.durable, *sent])[-core.members.quorum]
        if agreed > core.commit and agreed >= self.own_term_from:
            self._commit_to(agreed)


class RejectionsIgnored(Leading):
    """A leader doesn't step back to where the logs agree."""

    def handle_append_reply(self, m: Message) -> bool:
        return m.kind != APPEND_REJECT and bool(super().handle_append_reply(m))


MUTANTS = [
    Mutant(EarlierTermCommittedByCounting, is_of_ten=True),
    Mutant(TruncatedAfterPrev, is_of_ten=True),
    Mutant(PrevNotCompared),
    Mutant(EarlierTermsObeyed),
    Mutant(NewLeaderDropsWhatIsNotCommitted, is_of_ten=True),
    Mutant(AcknowledgesAllThatItHas),
    Mutant(CommitBeyondWhatMatches, is_of_ten=True),
    Mutant(CommitGoesBack),
    Mutant(WhatWasSentIsCommitted),
    Mutant(RejectionsIgnored),
]
