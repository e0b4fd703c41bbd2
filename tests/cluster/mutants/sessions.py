"""Mistakes in what makes a command take effect once, whenever its client sends it again."""

import struct

from raft.consensus.leader import Leading
from raft.consensus.raft import Raft
from raft.state.sessions import HEADER_BYTES, STAMP_BYTES, Sessions, is_distinct
from tests.cluster.mutants.mutant import Mutant


class RetriesAppliedAgain(Sessions):
    """A session forgets what it has done: a command that comes twice takes effect twice."""

    def apply(self, index: int, data: bytes) -> bytes:
        result = bytes(super().apply(index, data))
        if len(data) > STAMP_BYTES + HEADER_BYTES and is_distinct(data):
            session = int.from_bytes(data[STAMP_BYTES : STAMP_BYTES + 4], "little")
            if session in self._sessions:
                self._sessions[session] = struct.pack(">IIIH", self.time, session, 0, 0)
        return result


class SessionsExpireByTheNodesOwnClock(Sessions):
    """Nodes don't agree on when a session has ended."""

    lives = 0

    def _is_over(self, known: bytes) -> bool:
        type(self).lives += 1
        return self.lives % 3 == 0


class TimeThatLeapsAtEachElection(Leading):
    """A new leader's clock is ahead of what the cluster's time can be."""

    def __init__(self, core: Raft, known_commit: int) -> None:
        super().__init__(core, known_commit)
        self.cluster_time._seconds = 5 * core.term


MUTANTS = [
    Mutant(RetriesAppliedAgain),
    Mutant(SessionsExpireByTheNodesOwnClock),
    Mutant(TimeThatLeapsAtEachElection),
]
