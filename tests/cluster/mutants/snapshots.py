"""Mistakes in what a snapshot stands for, and in how it gets to others."""

from typing import Any

from raft.consensus.raft import Raft
from raft.consensus.snapshots import Snapshots
from raft.state.sessions import CLOCK_BYTES, Sessions
from raft.storage.ring import Snapshot
from raft.wire.messages import APPEND_REPLY, SNAPSHOT_REPLY, Message
from tests.cluster.mutants.mutant import Mutant
from tests.cluster.watched import EagerCompaction, WatchedLog, WatchedStore


class SnapshotKeepsConflictingEntries(WatchedLog):
    """What conflicts with a snapshot stays behind it.

    hashicorp/raft#704
    """

    def _install(self, snapshot: Snapshot) -> None:
        super()._install(snapshot)
        self.keeps = True


class SnapshotCountsBeforeItIsDurable(Snapshots):
    """A follower's answer leaves before the piece that it acknowledges is durable."""

    def handle_chunk(self, m: Message) -> None:
        super().handle_chunk(m)
        ready = self.core.outbox.ready
        if ready.after and ready.after[-1].kind == SNAPSHOT_REPLY:
            ready.early.append(ready.after.pop())
        if ready.after and ready.after[-1].kind == APPEND_REPLY:
            ready.early.append(ready.after.pop())


class SnapshotOfWhatIsNotCommitted(EagerCompaction):
    """A snapshot is said to stand for entries that aren't committed."""

    def step(self, applied: int) -> bool:
        return bool(super().step(self._core.log.last if self.writer is None else applied))


class SnapshotWithoutTheSessions(Sessions):
    """Who is restored from a snapshot doesn't know what clients have sent already."""

    def restore_chunk(self, chunk: bytes) -> None:
        if not self._restores_sessions or len(chunk) == CLOCK_BYTES:
            super().restore_chunk(chunk)


class SnapshotWithoutTheTime(Sessions):
    """Who is restored from a snapshot has another cluster time than others."""

    def restore_chunk(self, chunk: bytes) -> None:
        time = self.time
        super().restore_chunk(chunk)
        self.time = time


class SectorsErasedBeforeTheSnapshotIsWhole(WatchedStore):
    """The log is given up while the snapshot that stands for it is only begun."""

    def begin_snapshot(self, index: int, term: int, size: int = 0, crc: int = 0) -> None:
        super().begin_snapshot(index, term, size, crc)
        self.floor = self.newest


class SnapshotNeverSent(Snapshots):
    """Who lacks what has left the leader's log is sent nothing at all.

    hashicorp/raft#212
    """

    def send_to_peer(self, leading: Any, peer: Any, is_heartbeat: bool) -> bool:
        return False


class OldEntriesAppendedAgain(Raft):
    """A doubled append of entries that are in the snapshot by now appends them once more.

    willemt/raft#118
    """

    def _handle_append_entries(self, m: Message) -> None:
        if m.entries and m.index + len(m.entries) <= self.log.snapshot().index:
            for entry in m.entries:
                self.log.append(entry)
        super()._handle_append_entries(m)


MUTANTS = [
    Mutant(SnapshotKeepsConflictingEntries),
    Mutant(SnapshotCountsBeforeItIsDurable),
    Mutant(SnapshotOfWhatIsNotCommitted),
    Mutant(SnapshotWithoutTheSessions),
    Mutant(SnapshotWithoutTheTime),
    Mutant(SectorsErasedBeforeTheSnapshotIsWhole),
    Mutant(SnapshotNeverSent),
    Mutant(OldEntriesAppendedAgain),
]
