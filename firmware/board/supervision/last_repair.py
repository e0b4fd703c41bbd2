"""Repairs a long record by its CRC after all, if no leader comes with a copy. Loaded for that."""


class LastRepair:
    """A part of the board's beat (tasks.py). rewrite: see raft/storage/repair.py."""

    NAME = "repair"
    EVERY = 240  # steps: 30 s

    def __init__(self, tasks, node, rewrite) -> None:
        self._tasks = tasks
        self._node = node
        self._rewrite = rewrite
        self._written = node.store.bytes

    def step(self) -> None:
        if not self._is_as_found():
            self._tasks.parts.remove(self)
        elif not self._node.core.leader:
            from board.supervision.self_restart import restart

            restart(self._tasks, self._node, "flash", 0, self._repair)

    def _is_as_found(self) -> bool:
        """After a write, the log goes on without the record."""
        return self._node.store.bytes == self._written

    def _repair(self) -> None:
        if self._is_as_found():
            self._rewrite()
