"""What lies where in the ring of flash sectors, and how it is read: log entries and snapshots.

`store.Store` writes it, `recovery.py` finds out what it holds at a start.
"""

from array import array
from binascii import crc32

from raft.consensus.rpc import COMMAND
from raft.interpreter import SMALL_HEAP
from raft.refusals import Compacted, StoreError
from raft.state.blobs import SHORT_COMMAND, Blobs, of_command, position_of
from raft.storage.sector import DATA, DATA_AT, ENTRY, HEADER_BYTES, NONE, SNAPSHOT

AROUND_BYTES = 64 if SMALL_HEAP else 0  # what an entry takes beside its data when it is read
RESERVE = 4  # sectors that commands may not use: terms, votes and no-ops must go on


class StoreFull(StoreError):
    """No sector is left."""


class Snapshot:
    """The state of the state machine after the entry `index` of `term`, as bytes in the ring.

    size: its bytes. crc: 30 bits of their CRC-32. next: how many of them are there, which
    have the CRC-32 `sum`. first, final: sequence numbers of the sectors with its first and
    last record.
    """

    def __init__(self, index=0, term=0, size=0, crc=0):
        self.index = index
        self.term = term
        self.size = size
        self.crc = crc
        self.next = 0
        self.sum = 0
        self.first = 0
        self.final = 0

    def copy(self):
        """The same one, as far as it has come."""
        other = Snapshot(self.index, self.term, self.size, self.crc)
        other.next = self.next
        other.sum = self.sum
        return other

    def count_in(self, data):
        """The next of its bytes have come."""
        self.next += len(data)
        self.sum = crc32(data, self.sum)

    def is_whole(self):
        return self.next == self.size and self.sum & NONE == self.crc


class Ring:
    """As far as it is known; see `store.Store`."""

    # Where entries were read last, in a sector in which none replaces another: its sequence and its
    # end, the first index that was wanted, its place, and the index behind the sector's last entry.
    # Without it, a log that is applied in small slices would be read fifteen times.
    _cursor = (NONE, 0, 0, 0, 0)
    blobs: Blobs = None  # type: ignore[assignment] # if it is set, long commands are blobs

    def __init__(self, reader, sectors):
        self.sectors = sectors
        self.last = self.last_term = 0
        self.base = self.base_term = 0
        self.snapshot = Snapshot()
        # Per sector: lowest index of an entry, lowest offset of a snapshot's data, where its
        # programs end (0 if it holds none), and, if that is before, where its entries end because
        # of damage
        self.low = array("I", [NONE] * self.sectors)
        self.offsets = array("I", [NONE] * self.sectors)
        self.ends = array("H", [0] * self.sectors)
        self.breaks = {}
        # Sequence numbers: of the newest sector, none yet; of the oldest that is needed; of the
        # oldest that is needed by what the flash says; of the oldest that can be read
        self.newest = -1
        self.floor = self.safe = self.oldest = 0
        self.reader = reader
        self._based = 0  # the oldest sector when `base` was looked up
        # Where the last piece of the snapshot was read: sequence, place in the sector, offset
        self._place = (NONE, 0, 0)

    def opens(self, sequence):
        """Open the sector of that sequence number; whether it has a sound header for it."""
        self.reader.open(sequence % self.sectors, sequence)
        return self.reader.has_header() and self.reader.sequence() == sequence

    def reaches(self, index):
        """Whether the term of the entry `index` is known: it is not below `base`."""
        if self._based != self.oldest:
            self._based = self.oldest
            self._look_up_base()
        return index >= self.base

    def _look_up_base(self):
        """The oldest entries may have left the flash: which is the first that can be read?"""
        sequence = self.oldest
        while not self.opens(sequence):
            sequence += 1
            if sequence > self.newest:
                raise StoreError("the flash is damaged: the log can't be read")
        index, term = self.reader.next_index()
        index -= 1
        if index > self.base:
            self.set_base(index, term)

    def set_base(self, index, term):
        """The entry before the oldest that can be read was this one when it was."""
        low = NONE
        for sequence in range(self.oldest, self.newest + 1):
            low = min(low, self.low[sequence % self.sectors])
        if low <= index:  # it was replaced since
            self.base = low - 1
            try:
                index, term = low, self.live(low, 0)[0][0]
            except Compacted:
                return  # it can't be read: `base` is the snapshot now
        if index >= self.snapshot.index:  # all behind that one can be read
            index, term = self.snapshot.index, self.snapshot.term
        self.base, self.base_term = index, term

    def live(self, index, max_bytes):
        """The log's entries from `index` on, as far as they lie in one sector with it.

        Only so many that their data have `max_bytes`, but one at least. Raises Compacted if
        it has left the flash, StoreError if the log has no such entry.
        """
        found = []
        limit = self._find(index, found, max_bytes)
        del found[limit - index :]
        return found

    def terms(self, index):
        """(first, term) of the terms in the sector with the entry at `index`: where each begins.

        Of those behind the index some may be replaced in a newer sector. Raises Compacted,
        StoreError.
        """
        found = []
        self._find(index, found, None)
        return found

    def _find(self, index, found, room):
        """Read the sector that has the log's entry `index` today.

        Into `found`: the entries from there on for which there is room (bytes), one at least;
        if that is None the terms, see `terms`. Returns the index behind the last that isn't
        replaced in a newer sector.
        """
        limit = self.last + 1
        if not 0 < index < limit:
            raise StoreError("the log has no entry %d" % index)
        if not self.reaches(index - 1):
            raise Compacted("entry %d has left the flash" % index)
        sequence = self.newest
        while sequence >= self.oldest:
            low = self.low[sequence % self.sectors]
            if low <= index:
                if index < self._read(sequence, low, index, found, room):
                    return limit
                break
            # What a newer sector holds replaces all from there on in older ones.
            limit = min(limit, low)
            sequence -= 1
        if index > self.snapshot.index:
            raise StoreError("the flash is damaged: entry %d can't be read" % index)
        self.base, self.base_term = self.snapshot.index, self.snapshot.term
        raise Compacted("entry %d can't be read" % index)

    def _read(self, sequence, low, start, found, room):
        """See `_find`. Returns the index behind the sector's last entry.

        0 if not all could be read: what can't be may have replaced what can.
        """
        reader = self.reader
        sector = sequence % self.sectors
        end = self.breaks.get(sector, self.ends[sector])
        reader.open(sector, sequence)
        cursor = self._cursor
        is_known = cursor[0] == sequence and cursor[1] == end and cursor[2] <= start
        is_known = is_known and room is not None
        at = cursor[3] if is_known else HEADER_BYTES
        behind = cursor[2] if is_known else low
        start_at = 0  # negative once an entry is replaced
        while at < end and reader.is_record(at):
            type, kind, size, index, term = reader.record(at)
            # One above all so far is replaced further on in this sector, or lies behind a gap
            # that damage has made (and so behind the limit).
            if type == ENTRY and low <= index <= behind:
                if room is None:
                    while found and found[-1][0] >= index:
                        found.pop()
                    if not found or found[-1][1] != term:
                        found.append((index, term))
                else:
                    if index < behind:
                        del found[max(0, index - start) :]
                        start_at = -1
                    elif index == start and not start_at:
                        start_at = at
                    # No more than that: all entries of a sector would fill a small heap.
                    if index == start or index == start + len(found) and size <= room:
                        room -= size + AROUND_BYTES
                        found.append((term, kind, self._data(kind, sequence, at, size)))
                    elif is_known and index > start:
                        at, behind = end, cursor[4]
                        break
                behind = index + 1
            at = reader.next(at)
        if at < end:
            return 0
        if start_at > 0:
            self._cursor = (sequence, end, start, start_at, behind)
        return behind

    def _data(self, kind: int, sequence: int, at: int, size: int):
        data = self.reader.data_view(at, size)
        if self.blobs and kind == COMMAND and size > SHORT_COMMAND:
            return of_command(data, position_of(sequence, at + DATA_AT))
        return bytes(data)

    def read_snapshot(self, offset):
        """The data of the newest whole snapshot from `offset` on, as far as they lie together.

        bytes, 512 at most. Raises StoreError if they can't be read.
        """
        return bytes(self.see_snapshot(offset))

    def see_snapshot(self, offset):
        """The same as a memoryview, valid until something else is read or written."""
        snapshot, reader = self.snapshot, self.reader
        sequence = snapshot.final
        while sequence > snapshot.first and self.offsets[sequence % self.sectors] > offset:
            sequence -= 1
        place, at, first_there = self._place
        if place != sequence or first_there > offset:
            at = HEADER_BYTES
        reader.open(sequence % self.sectors, sequence)
        found = 0
        while True:
            if not reader.is_record(at):
                # An entry between its records may be damaged.
                later = None if found else reader.later_program(at)
                if later is None:
                    break
                at = later
            type, kind, size, first, index = reader.record(at)
            if type == SNAPSHOT and index == snapshot.index and kind == DATA:
                if first <= offset < first + size:
                    found = at
                    self._place = (sequence, at, first)
                    if sequence > snapshot.first:
                        break  # in its first sector one that never ended may lie before it
            at = reader.next(at)
        if not found:
            raise StoreError("the flash is damaged: byte %d of the snapshot can't be read" % offset)
        first = self._place[2]
        return reader.data_view(found, reader.data_bytes(found))[offset - first :]

    def position_seen(self, offset: int) -> int:
        """Where the data lie that `see_snapshot(offset)` has just returned."""
        sequence, at, first = self._place
        return position_of(sequence, at + DATA_AT + offset - first)

    def used_sectors(self):
        """How many sectors hold what is needed."""
        return self.newest - self.floor + 1
