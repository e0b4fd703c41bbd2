"""Writes a snapshot (compaction.py): the node's own, or its leader's. Loaded for that time.

The linker moves here the methods of the store that nothing else calls.
"""

import struct

from raft.loader import keep
from raft.state.blobs import size_of
from raft.storage.ring import RESERVE
from raft.storage.sector import DATA_AT, HEADER_BYTES, SLICED_BYTES
from raft.wire.messages import MAX_PIECE


def write_received(store, ready) -> None:
    keep(__name__, not ready.installed)
    store._write_chunks(ready)


class Writer:
    """Begins the snapshot of `machine` after the entry `index`. coming: as the store has it.

    members: (index, Members) of the configuration at that entry. core: whose log it is.
    """

    def __init__(self, core, machine, index: int, members: tuple) -> None:
        self._core = core
        self._store = store = core.log.store
        self._chunks = machine.snapshot()
        data = members[1].data
        self._rest = struct.pack("<HI", 4 + len(data), members[0]) + data  # of the last chunk
        # The blob whose value follows that, how much of it was copied, and where to
        self._blob: bytearray | None = None
        self._copied, self._extents = 0, bytearray()
        store.begin_snapshot(index, core.log.term(index))
        self.coming = store.coming

    def write_slice(self) -> bool:
        """Returns whether the snapshot is whole."""
        store = self._store
        # One record, so that its blobs have one position. It is put together at the end of the
        # store's buffer, which a record on its way to the flash doesn't reach.
        slice = store.reader.view[-store.piece_bytes(MAX_PIECE) :]
        size = self._fill(slice)
        store.add_to_snapshot(slice[:size])
        if size < len(slice):
            self._end()
        return size < len(slice)

    def count_sectors(self) -> int:
        """Note how many sectors it has taken. Returns how many a start would get back of them.

        reclaim.py merges whole sectors, so entries between the slices may keep twice their size.
        """
        taken = self.coming.next // SLICED_BYTES
        self._core.log.spent = taken + 1
        return max(0, min(taken, 2 * taken - (self._store.newest - self.coming.first)))

    def _end(self) -> None:
        """Keep the entries behind the snapshot, unless they block the ring for good.

        A follower that lags too far can't learn whether its last entries are committed. They then
        keep all later sectors in use, also those of transfers that were broken off. If that leaves
        no room for the leader's snapshot, which replaces them, the node gives them up.
        """
        store, log = self._store, self._core.log
        keeps = True
        if log.offered > log.last == log.durable > self._core.commit == self.coming.index:
            # The leader's snapshot, and the room that is kept for the next own one
            needed = 2 * (store.newest - self.coming.first + 2) + RESERVE
            keeps = store.newest - store.needed_from(self.coming, True) + needed < store.sectors
        if not keeps:
            store.append(True, store.term, store.vote, 0, (), max(store.doubt, log.last))
        store.end_snapshot(keeps)
        if not keeps:
            self._core.recovery.lose_uncommitted(self._store.doubt)

    def _fill(self, slice: memoryview) -> int:
        """Put the next chunks there. Returns the bytes: fewer than it has at the end of all."""
        at = 0
        while at < len(slice):
            if self._rest:
                size = min(len(self._rest), len(slice) - at)
                slice[at : at + size] = self._rest[:size]
                self._rest = self._rest[size:]
                at += size
            elif self._blob:
                at += self._copy_value(slice, at)
            elif not self._take_chunk():
                break
        return at

    def _take_chunk(self) -> bool:
        """Whether there is another one."""
        for chunk in self._chunks:
            if type(chunk) is bytearray:  # a blob, of the machine without a name
                self._rest = struct.pack("<HB", 1 + size_of(chunk), 0) + chunk[: chunk[-1]]
                self._blob, self._copied, self._extents = chunk, 0, bytearray()
            else:
                self._rest = struct.pack("<H", len(chunk)) + chunk
            return True
        return False

    def _copy_value(self, slice: memoryview, at: int) -> int:
        """Copy as much of the blob's value as fits behind `at`; returns how much that is."""
        blobs, blob = self._store.blobs, self._blob
        rest = blobs.see(blob)[self._copied :]
        size = min(len(rest), len(slice) - at)
        slice[at : at + size] = rest[:size]
        self._copied += size
        if size == len(rest):
            self._blob = None
        at += HEADER_BYTES + DATA_AT  # in the store's buffer
        blobs.placing.append((self._extents, at, size, None if self._blob else blob))
        return size
