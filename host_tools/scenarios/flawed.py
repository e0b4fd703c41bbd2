"""Cores that lack a safety rule, for the scenes that show what it is for."""

from raft.consensus.raft import Raft
from raft.consensus.rpc import CONFIG
from raft.members import Members


class UnconfirmedReads(Raft):
    """It replies to a read from its own state, without asking whether it still leads."""

    def read(self, token: object) -> None:
        self.outbox.reads.append((token, self.commit))


class UncheckedChanges(Raft):
    """It takes any change of members, however many voters come or go."""

    def change(self, data: bytes) -> int:
        self.as_leader().append(CONFIG, data)
        self.membership.adopt(self.log.last, Members(data))
        return self.log.last
