"""A local node that prints an event `voted` for each vote that it gives to another node.

`raftctl demo` asks for it with RAFT_DESK_VOTES in the environment. Boards can't spare the heap.
"""

from raft.consensus.state import NOBODY


def reporting(base: type) -> type:
    """The class of nodes to use in place of `base`."""

    class VoteReporter(base):  # type: ignore[misc]
        def open(self, *args: object) -> None:
            super().open(*args)
            self._reported_vote = self.core.term, self.core.vote

        def _drive(self) -> None:
            super()._drive()  # the vote is in the flash after this
            term, vote = self.core.term, self.core.vote
            if (term, vote) != self._reported_vote and vote not in (NOBODY, self.id):
                self._reported_vote = term, vote
                self.events("voted", term=term, candidate=vote)

    return VoteReporter
