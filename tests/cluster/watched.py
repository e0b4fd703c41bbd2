"""Parts of a node that report their changes to its checks (`life.py`); portable."""

from raft.state.kv import KeyValue
from raft.storage.compaction import Compaction
from raft.storage.log import Log
from raft.storage.ring import Snapshot
from raft.storage.store import Store
from tests.firmware.storage.model import Write

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from tests.cluster.life import Life

MACHINE_BYTES = 4096  # more than the clients' keys and values ever take


class WatchedStore(Store):
    """Tells its node's life what is to be written and what has been."""

    life: "Life | None" = None  # not yet while the node is being made
    forgets = False  # as if all sectors that aren't needed were erased at once
    founds = True  # see `Plan.founds`

    def save_founding(self, record):
        if self.founds:
            super().save_founding(record)

    def _put_founding(self):
        if self.founds:
            super()._put_founding()

    def _forget_oldest(self) -> None:
        super()._forget_oldest()
        if self.forgets:
            self.oldest = max(self.oldest, self.safe)

    def append(self, save, term, vote, first, entries, doubt=None):  # type: ignore[no-untyped-def]
        if self.life:
            self.life.writes(Write(save, term, vote, first, list(entries)))
        super().append(save, term, vote, first, entries, doubt)
        if self.life:
            self.life.has_written()

    def end_snapshot(self, keeps: bool) -> None:
        if self.life:
            self.life.ends_snapshot(self.coming, keeps)
        super().end_snapshot(keeps)
        if self.life:
            self.life.has_written()


class EagerCompaction(Compaction):
    """Writes a snapshot whenever so many sectors are in use."""

    eager_at = 0

    def is_due(self) -> bool:
        if 0 < self.eager_at <= self._store.used_sectors() and not self._is_moving():
            return True
        return bool(super().is_due())


class WatchedLog(Log):
    """Tells its node's life how it changes."""

    life: "Life"

    def append(self, entry: tuple[int, int, bytes]) -> None:
        self.life.appends(self.last + 1, entry)
        super().append(entry)

    def truncate(self, index: int) -> None:
        self.life.truncates(index)
        super().truncate(index)

    def _install(self, snapshot: Snapshot) -> None:
        super()._install(snapshot)
        if not self.keeps:
            self.life.begins_anew(snapshot.index)


class WatchedMachine(KeyValue):
    """A key-value store that knows its own history.

    life: of the node that it belongs to, if it isn't the reference.
    """

    def __init__(self, life: "Life | None" = None) -> None:
        super().__init__(MACHINE_BYTES)
        self.life = life
        self.executed: list[bytes] = []  # all commands
        self.versions: dict[bytes, list[tuple[int, bytes | None]]] = {}  # (index, value) per key
        self.index = 0  # of the entry being applied

    def apply(self, payload: memoryview, now: int) -> bytes:
        command = bytes(payload)
        self.executed.append(command)
        if self.life:
            self.life.executes()
        result: bytes = super().apply(payload, now)
        head = command[1 : 2 + command[1]]
        self.versions.setdefault(head[1:], [(0, None)]).append((self.index, self.get(head)))
        return result
