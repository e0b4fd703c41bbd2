"""What a large heap remembers of the sessions that have left the replicated table (sessions.py).

The table's size is part of the state's format, and a crowd of clients turns it over in less than a
second. With these records a leader can still tell each client what became of its command
(server/crowd.py). Every node collects them as it applies the log; snapshots don't have them.
"""

from raft.limits import ENDED_S, MAX_ENDED, MAX_WAITING


class Ended:
    """Two generations of records, of which the older is dropped as a whole.

    since: it has every session that has ended after that cluster time (s).
    """

    def __init__(self, time: int) -> None:
        self.since = self._young_since = time
        self._young: dict = {}
        self._old: dict = {}

    def add(self, session: int, known: bytes, time: int) -> None:
        # The count is reached only under a leader that doesn't ask `is_full`.
        if time - self._young_since >= ENDED_S or len(self._young) >= MAX_ENDED + 2 * MAX_WAITING:
            self._old, self._young = self._young, {}
            self.since, self._young_since = self._young_since, time
        self._young[session] = known

    def get(self, session: int) -> "bytes | None":
        return self._young.get(session) or self._old.get(session)

    def is_full(self, now: int) -> bool:
        """Whether a new session has to wait, so that none is forgotten within ENDED_S."""
        return len(self._young) >= MAX_ENDED and now - self._young_since < ENDED_S
