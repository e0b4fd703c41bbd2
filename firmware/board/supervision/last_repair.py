"""Chooses between a leader's copy of a long damaged record and a repair by its CRC.

The node's first write makes the repair impossible. So the node only listens until a leader has
kept a majority without it. Loaded for that.
"""

from raft.consensus.rpc import APPEND, SNAPSHOT
from raft.interpreter import ticks_diff

PROVEN_TIMEOUTS = 3  # A leader without a majority steps down within two election timeouts.


class LastRepair:
    """A part of the board's beat (tasks.py). rewrite: see raft/storage/repair.py."""

    NAME = "repair"
    EVERY = 240  # steps: 30 s

    def __init__(self, tasks, node, rewrite) -> None:
        self._tasks = tasks
        self._node = node
        self._rewrite = rewrite
        self._written = node.store.bytes
        self._term = self._since = 0  # of the latest leader, and the ticks of its first message
        node.codec.divert = self._listen

    def _listen(self, m) -> None:
        node = self._node
        if m.kind not in (APPEND, SNAPSHOT) or m.term < self._term:
            return
        if m.term > self._term:
            self._term, self._since = m.term, node.now
        if self._timeouts() >= PROVEN_TIMEOUTS:
            node.codec.divert = None

    def _timeouts(self) -> int:
        return ticks_diff(self._node.now, self._since) // self._node.core.election_high

    def step(self) -> None:
        is_proving = self._term and self._timeouts() <= PROVEN_TIMEOUTS
        if not self._is_as_found():
            self._node.codec.divert = None
            self._tasks.parts.remove(self)
        elif not (self._node.core.leader or is_proving):
            from board.supervision.self_restart import restart

            restart(self._tasks, self._node, "flash", 0, self._repair)

    def _is_as_found(self) -> bool:
        """After a write, the log goes on without the record."""
        return self._node.store.bytes == self._written

    def _repair(self) -> None:
        if self._is_as_found():
            self._rewrite()
