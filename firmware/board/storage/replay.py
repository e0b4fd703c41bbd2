"""Keeps a node from leading while it still applies a long log after its start.

A leader answers nobody until it has applied its log, which takes a board seconds. Loaded for that
time only.

A winner hands over only if it has followed another leader since its start. Otherwise all boards may
have lost power together, and the successor would be replaying too.
"""

from raft.interpreter import collect_early
from raft.refusals import Refused


class Replay:
    """A part of the board's beat (tasks.py), among `parts`, until `backlog` entries are left."""

    NAME = "replay"
    EVERY = 1  # step

    def __init__(self, node, parts, backlog: int) -> None:
        self._backlog = backlog
        self._node = node
        self._parts = parts
        self._may_hand_over = False
        # Others stand first. This one still stands if they don't win, for it may have the only log
        # that can.
        node.core.delay_ms = node.core.election_high

    def step(self) -> None:
        core = self._node.core
        if self._node.compaction.restored:
            # A replay has no idle moment (memory/heap.py), so the start's frequent collections
            # would go on, and take half of its time.
            collect_early()
        if core.log.last - self._node.applied <= self._backlog:
            core.delay_ms = 0
            self._parts.remove(self)
        elif not core.leading:
            self._may_hand_over = self._may_hand_over or core.leader
        elif core.commit >= core.leading.own_term_from:  # so a follower answers
            self._hand_over(core)

    def _hand_over(self, core) -> None:
        if self._may_hand_over:
            self._may_hand_over = False
            try:
                core.transfer()
            except Refused:
                pass  # no other voter can lead
