"""Mistakes in what makes a read the latest there is."""

from raft.consensus.leader import Leading
from raft.consensus.raft import Raft
from raft.consensus.reads import ReadQueue, ReadRequests
from raft.wire.messages import APPEND, APPEND_REJECT, COMMIT, Message
from tests.cluster.mutants.mutant import Mutant


class ReadWithoutAsking(ReadQueue):
    """A leader answers reads without having heard a majority.

    etcd-io/etcd#741
    """

    def add(self, token: object, origin: int) -> None:
        self._reply(token, self.leading.core.commit, origin)


class ReadBeforeAnEntryOfItsTerm(ReadQueue):
    """A leader answers reads before it knows what is committed.

    etcd-io/etcd#7331
    """

    def add(self, token: object, origin: int) -> None:
        self.pending.append([token, self.leading.core.commit, self.leading.last_round + 1, origin])
        self.leading.is_heartbeat_due = True


class LateAnswersConfirmReads(Leading):
    """Any answer confirms a read, be it one to an earlier round.

    etcd-io/etcd#20418
    """

    def handle_append_reply(self, m: Message) -> bool:
        self.peers[m.src].acked_round = self.last_round
        self.read_queue.confirm()
        return bool(super().handle_append_reply(m))


class LateAnswersToAQuestionCount(ReadRequests):
    """A follower takes a leader's answer to an earlier question for one to its last.

    etcd-io/etcd#20418, between a follower and its leader
    """

    def handle_reply(self, m: Message) -> None:
        m.read_id = self.last_id
        super().handle_reply(m)


class AnswerToAnEarlierTermCountsAsARound(Raft):
    """An ex-leader's late heartbeat is answered as if it were of the term that it leads by now."""

    def _reject_stale(self, m: Message) -> None:
        super()._reject_stale(m)
        if m.kind in (APPEND, COMMIT):
            reply = self.outbox.after[-1]
            assert reply.kind == APPEND_REJECT
            reply.round = m.round


MUTANTS = [
    Mutant(ReadWithoutAsking),
    Mutant(ReadBeforeAnEntryOfItsTerm),
    Mutant(LateAnswersConfirmReads),
    Mutant(LateAnswersToAQuestionCount),
    Mutant(AnswerToAnEarlierTermCountsAsARound),
]
