"""Keeps a node from leading while it still applies a long log after its start.

A leader answers nobody until it has applied its log, which takes a board seconds. Loaded for that
time only.
"""

from raft.refusals import Refused


class Replay:
    """A part of the board's beat (tasks.py), among `parts`, until `backlog` entries are left."""

    NAME = "replay"
    EVERY = 1  # step

    def __init__(self, node, parts, backlog: int) -> None:
        self._backlog = backlog
        self._node = node
        self._parts = parts
        self._has_handed_over = False
        # Others stand first. This one still stands if they don't win, for it may have the only log
        # that can.
        node.core.delay_ms = node.core.election_high

    def step(self) -> None:
        core = self._node.core
        if core.log.last - self._node.applied <= self._backlog:
            core.delay_ms = 0
            self._parts.remove(self)
        elif core.leading and core.commit >= core.leading.own_term_from:  # so a follower answers
            self._hand_over(core)

    def _hand_over(self, core) -> None:
        if not self._has_handed_over:
            self._has_handed_over = True  # once: after a power cut the others are no quicker
            try:
                core.transfer()
            except Refused:
                pass  # no other voter can lead
