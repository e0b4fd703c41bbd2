"""Keeps the flash log short: when a snapshot is due, how it is written, and how it is read back.

The state machine writes itself out in slices; a slice is one program of the flash. The first chunk
of a snapshot is the configuration: u32 index of its entry, and its bytes (`members.py`). What the
others are is the state machine's business (`sessions.py`). Each has its length in front, u16 little
endian, and they lie one behind the other.

A slice is written in each quiet moment. Entries also put the node in debt: it owes a slice for each
SLICE_PAYS_BYTES of them, and more as the ring gets tight. A turn pays only a few slices. The rest
is carried over, and paid before the node reads more entries from its sockets (node.py).

A snapshot is due when five eighths of the ring are in use, or earlier if it might not fit. Without
PSRAM, long values make a node keep room for three. A board also takes one after `most_entries`, to
bound the time of its start, but only once they are as large as the last snapshot. So these
snapshots about double the wear at worst. An overfull member, a shrinking capacity or an update
causes one too. The members' thresholds differ by up to an eighth, so that they don't all write at
once. A slice has 512 bytes.

A follower that receives a snapshot can't learn whether its own last entries are committed. It must
keep them, and so all later sectors, including those of transfers that were broken off. If no room
is left for another transfer, it drops those entries and is untrusted until it has the leader's
snapshot. A leader's snapshot breaks off the node's own only if the ring has room for both.

Commands never take the room that a whole snapshot needs after a start has reclaimed what a power
cut wasted (reclaim.py), and a node writes no snapshot that would leave too little for the next one.
When no other room is left, the node writes its snapshot five times as fast, and doesn't campaign
meanwhile.
"""

import sys

from raft.heap_gate import SLICE, footprints, make_room
from raft.interpreter import MAY_ADD_MACHINE, SMALL_HEAP
from raft.members import MAX_BYTES
from raft.refusals import Busy
from raft.storage.ring import RESERVE
from raft.storage.sector import SECTOR_BYTES, SLICED_BYTES
from raft.wire.messages import MAX_DATA, MAX_NUMBER, MAX_PIECE

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable, Iterator


# One slice pays for so many bytes of entries, at most and at least.
SLICE_PAYS_BYTES, MIN_SLICE_PAYS_BYTES = 256, 32
# From this debt on, so many slices are written at a time. A small heap hurries, because a snapshot
# keeps the old value of each key that changes before it is whole.
PACE_BYTES = 64 if SMALL_HEAP else 256
PACE_SLICES = 3 if SMALL_HEAP else 1
FULL_SHARE = 5, 8  # of the ring: so much in use, and it is time for a snapshot

_MEMBERS_BYTES = 2 + 4 + MAX_BYTES  # of the first chunk


def snapshot_sectors(max_bytes):
    """How many sectors a snapshot takes at most: it begins and ends anywhere.

    max_bytes: of the state machine's part.
    """
    return (_MEMBERS_BYTES + max_bytes - 1) // SLICED_BYTES + 2


def sectors_needed(max_bytes):
    """The smallest ring in which a state machine of `max_bytes` can go on for ever.

    For the snapshot that counts, the next one, one from a leader that was broken off, what comes
    meanwhile, and the reserve.
    """
    return RESERVE + 4 * snapshot_sectors(max_bytes) + 2


def _next_chunk(chunks: "Iterator[bytes | bytearray]") -> "bytes | bytearray | None":
    """Resident, because a paused generator keeps the module that has last resumed it in the heap.

    MicroPython saves the caller's globals in the generator's frame (py/objgenerator.c).
    """
    for chunk in chunks:
        return chunk
    return None


class Compaction:
    """Compacts the log of `core` in `store`, whose state machine is `machine` (Sessions).

    restored: whether the machine has the state of the store's snapshot, or a later one.
    wanted: an index; until a snapshot reaches it one is due, however short the log is.
    most_entries: behind the snapshot, unless they take fewer bytes than it does.
    haste: in sixteenths, how much longer the log counts than it is. It differs between members,
    so that they don't all write a snapshot at the same time (report/incidents.py).
    is_allowed: false while the machine lacks a part of the state (board/ota/update.py).
    """

    most_entries = MAX_NUMBER
    is_allowed = True

    def __init__(self, store, core, machine):
        self._store = store
        self._core = core
        self._sessions = machine
        self.writer = None  # of the snapshot that is being written (write_out.py)
        self._written = store.bytes  # The bytes that the store has written beyond are the debt.
        self._restoring = None  # the snapshot that is being read back
        self._pieces = None  # what does that (read_back.py)
        # It may be from times when there was more room.
        most = max(machine.max_bytes, store.snapshot.size)
        self._sectors = store.snapshot_sectors = snapshot_sectors(most)
        self.restored = store.snapshot.index == 0
        self.wanted = self.haste = 0

    def reserve(self, max_bytes: int) -> None:
        """Keep room in the flash for snapshots of a state that has outgrown its limit."""
        more = max(0, snapshot_sectors(max_bytes) - self._sectors)
        self._sectors += more
        self._store.snapshot_sectors += more

    def is_due(self):
        """Whether the log in the flash is so long that a snapshot should be begun.

        Late, for each one has to be programmed, and followers that are behind get by without
        one as long as what they lack is still in the ring. But what comes while it is written
        must have its place: a byte for two of the snapshot at most, see SLICE_PAYS_BYTES.
        """
        store = self._store
        if store.snapshot.index < self.wanted:
            return True
        sixteenths = 16 + self.haste
        used = store.used_sectors() * sixteenths // 16
        if used >= store.sectors - RESERVE - self._sectors - self._sectors // 2 - 1:
            # A small heap's long values fill much of the ring: a second try may not fit into it.
            return not (SMALL_HEAP and self._core.log.coming and store.has_room(MAX_PIECE))
        share, of = FULL_SHARE
        snapshot = store.snapshot
        log_bytes = (store.newest - snapshot.final - 1) * SECTOR_BYTES + store.end
        is_long = (store.last - snapshot.index) * sixteenths // 16 >= self.most_entries
        is_long = is_long and log_bytes // 16 * sixteenths >= snapshot.size
        if SMALL_HEAP:  # likewise: leave room for a snapshot that is broken off, and two more
            size = snapshot.size // SLICED_BYTES + 2
            is_long = is_long or used >= max(2 * size, store.sectors - RESERVE - 3 * size)
        return (is_long or used >= store.sectors * share // of) and not self._is_moving()

    def _is_moving(self):
        """Whether a snapshot is under way to or from this node: a new one would be in its way."""
        core = self._core
        sending = any([peer.snapshot and peer.held for peer in core.peers.values()])
        return sending or core.log.coming is not None

    def _may_free(self, applied):
        """Whether a snapshot now would stand for more than the last one does."""
        store = self._store
        if applied < self._core.commit:
            # A long log is being applied: one after the other would leave most of it where it is,
            # and each begins a sector, until none is left.
            return False
        log = self._core.log
        # After a start the commit index may be old, and all entries behind it would stay. They must
        # begin in this sector or a later one, or the next snapshot would have no room.
        oldest = store.newest - store.sectors + 2 * self._sectors + RESERVE
        if log.offered <= log.last > applied and store.opens(oldest):
            if store.reader.next_index()[0] > applied + 1:
                return False
        if applied > store.snapshot.index:
            return True
        if log.offered > log.last > applied:  # see `write_out._end`
            return not store.has_room(MAX_PIECE)
        if SMALL_HEAP and applied < log.last:
            return False  # it would take the room that a leader's snapshot may need
        # What isn't committed may keep more of the ring in use than the snapshot itself does.
        return store.floor == store.snapshot.first and store.newest > store.snapshot.final + 1

    # Writing

    def step(self, applied):
        """Write one slice if there is something to write. Returns whether it has.

        applied: the index up to which the machine's state goes.
        """
        store = self._store
        debt, self._written = store.bytes - self._written, store.bytes  # void without a slice
        if self.writer is None and not self.is_due() or not store.can_end_snapshot():
            return False
        if SMALL_HEAP and not self._has_heap():
            return False
        writer = self.writer
        if writer is None:
            from raft.storage.snapshot_start import try_to_start

            # This keeps the linker from moving the code of the chunks, which a writer refers to.
            writer = try_to_start(self, applied, self._sessions.snapshot)
        # Another one, from the leader, may have taken its place.
        has_written = writer is not None and store.coming is writer.coming
        if has_written:
            from raft.storage.write_out import count_sectors, write_slice
        if writer and has_written and not write_slice(writer, _next_chunk):
            self.writer = writer
            store.snapshot_sectors = max(1, self._sectors - count_sectors(writer))
            # Entries between slices take room twice (`count_sectors`). At this rate, a whole
            # snapshot lets them use up less than two thirds of the spare sectors.
            spare = store.sectors - store.used_sectors() - store.snapshot_sectors - RESERVE - 1
            paid = SLICE_PAYS_BYTES * min(spare, self._sectors) // self._sectors
            self._written = store.bytes - max(0, debt - max(paid, MIN_SLICE_PAYS_BYTES))
        elif writer:
            self.writer = None
            self._core.log.spent = 0
            store.snapshot_sectors = self._sectors
            self._written = store.bytes
        return has_written

    def _has_heap(self) -> bool:
        """A slice can wait while a takeover has the heap, unless that needs room in the log."""
        if "raft.storage.write_out" in sys.modules:
            return True
        return make_room(footprints[SLICE]) or not self._store.has_room(MAX_DATA)

    def _new_writer(self, applied: int, chunks: "Callable[[], Iterator]"):
        """The writer of a new snapshot; None if it has to wait."""
        core = self._core
        if not (self.is_allowed and self.restored and self._may_free(applied)):
            return None
        members = core.members_at(applied)
        if members is None:
            return None  # later ones are committed: soon they will be applied
        from raft.storage.write_out import begin_writing

        if MAY_ADD_MACHINE:
            try:
                writer = begin_writing(core, chunks(), applied, members)
            except Busy:  # An app's machine gives no snapshot, so the log has to stay.
                return None
            core.log.coming = None
            return writer
        core.log.coming = None
        return begin_writing(core, chunks(), applied, members)

    def keep_pace(self, applied: int) -> bool:
        """Write PACE_SLICES slices if the node is in debt. Returns whether it has written all."""
        if self._store.bytes - self._written < PACE_BYTES:
            return False
        for _ in range(PACE_SLICES):  # noqa: SIM110 - a generator takes heap
            if not self.step(applied):
                return False
        return True

    # Reading back

    def restore(self):
        """Give the machine one piece of the store's snapshot.

        Returns the index of the last entry that it stands for when that was the last piece, else
        None. Raises StoreError.
        """
        snapshot = self._store.snapshot
        if self._restoring is not snapshot:
            self._restoring = snapshot
            self._sessions.reset()  # first: that makes room for the code
            from raft.storage.read_back import read_back

            self._pieces = read_back(self._store, self._sessions)
        if next(self._pieces):  # type: ignore[arg-type]
            return None
        self._restoring = self._pieces = None
        self.restored = True
        return snapshot.index
