"""Terms, votes, log entries and snapshots, durable in a ring of flash sectors.

The device is a MicroPython block device with offsets (`esp32.Partition` on a board):
`ioctl(4, 0)` counts its blocks, `ioctl(5, 0)` is a block's size (a sector of 4,096 bytes),
`ioctl(6, n)` erases one, `readblocks(n, buf, off)` reads, `writeblocks(n, buf, off)` programs
without erasing. Programming only clears bits: nothing is written twice, what is written is
only ever erased. `sector.py` tells how the log lies in a sector.

An entry replaces the one at its index and all behind it. Term, vote and doubt stand in one
record, and again at the head of each sector, so that the sectors before can go: those before a
snapshot and before the entries that it doesn't stand for. They are erased when their room is
needed, and until then their entries can be read, for followers that are behind.

After a power cut (`recovery.py`) what a torn program has left behind is never programmed over:
the next record begins a new sector. Each program is read back: a sector that doesn't hold what
was programmed, or can't be erased, is left out, and what was to go there goes into the next.

A start erases the next two sectors again, which wears them out only after 100,000 starts in which
the log doesn't move on.
"""

import struct
from binascii import crc32

from raft.state.blobs import HEAD_BYTES, position_of
from raft.storage.ring import RESERVE, Ring, Snapshot, StoreError, StoreFull
from raft.storage.sector import (
    BEGIN,
    BLANK,
    BUFFER_BYTES,
    DATA,
    DATA_AT,
    DROP,
    ENTRY,
    FIRST,
    FOUNDING,
    HEADER_BYTES,
    KEEP,
    LOOK_BYTES,
    MAX_RECORD_BYTES,
    MIN_PIECE_BYTES,
    NONE,
    NOTE_FIELDS,
    RECORD_BYTES,
    SECTOR_BYTES,
    SNAPSHOT,
    STATE,
    Reader,
    put_crc,
    put_header,
    put_record,
    record_bytes,
    seal_again,
)

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable

PAGE_BYTES = 256  # what flash programs at once (W25Q32 datasheet, "Page Program")
ERASED_AHEAD = 2  # sectors kept erased, so that none is erased while a command waits
MOST_LEFT_OUT = 4  # a fourth of the sectors


class Store(Ring):
    """The durable state of node `node` (int) on `device`. Reads it when it is made.

    term, vote: the hard state. last, last_term: the log's last entry, 0 if there is none.
    base, base_term: the entry before the oldest that can be read (see `reaches`). snapshot:
    the newest whole one. coming: one that is being written or received, or None.
    doubt: 0, or an index up to which the node may have acknowledged entries that its flash has
    lost; ALL if nobody knows. damage: None, or what of that was found at this start.
    torn: whether the last program had been cut off. identity: an int that this ring has from
    its first sector on, 0 before.
    programs, pages, bytes, erases: counted since start; late_erases: those on the way of a
    program, which should be none. bad: sectors left out; faults: how often one was.
    snapshot_sectors: how many a snapshot may take; commands may not use them.
    configurations: indexes of the last three configurations in the log, as found at this start.
    founding: the record of the log's founding (founding/claims.py), or empty. It is written with
    the first vote or entry, and again with each snapshot, so that a needed sector always has it.
    on_write: None, or called with the store when a `write` is durable (note_file.py).
    """

    ALL = NONE
    on_write: "Callable[[Store], None] | None" = None

    def __init__(self, device, node, reader=None):
        """reader: an earlier store's, since a small heap has no piece for a second buffer."""
        sectors = device.ioctl(4, 0)
        if device.ioctl(5, 0) != SECTOR_BYTES or sectors < RESERVE + 2:
            raise StoreError(
                "the raft partition needs sectors of %d bytes, at least %d of them"
                % (SECTOR_BYTES, RESERVE + 2)
            )
        super().__init__(reader or Reader(device), sectors)
        self.node = node
        self.term = self.vote = self.doubt = self.identity = 0
        self.founding = b""
        self.coming = None
        self.configurations = []
        self.damage = None
        self.torn = False
        self.programs = self.pages = self.bytes = self.erases = self.late_erases = 0
        self.faults = 0
        self.bad = set()
        self.snapshot_sectors = 0
        self.end = SECTOR_BYTES  # where the next record goes in the newest sector
        self._device = device
        self._seen = memoryview(bytearray(LOOK_BYTES))  # what is read back
        self._erased = 0  # how many sectors behind the newest are known to be erased
        self._before = (-1, 0, NONE)  # of the last sector with programs: sequence, end, low
        self._fill = HEADER_BYTES  # of the buffer: room for a header, and records that wait
        self._fill_low = self._fill_offset = NONE  # as `low` and `offsets`, of what waits
        # Here: a board unloads it when the store is made (board/start.py).
        from raft.storage.recovery import Recovery

        Recovery(self).run()

    # Writing

    def write(self, ready):
        """Make durable all that a `core.Ready` names; raises as `append` does."""
        save = ready.save
        if ready.chunks:
            from raft.storage.write_out import write_received

            write_received(self, ready)
            save = False
        if save or ready.entries:
            self.append(save, ready.term, ready.vote, ready.first, ready.entries)
        if self.doubt != ready.doubt:
            # Not before that is there again which it was about.
            self.append(True, ready.term, ready.vote, 0, (), ready.doubt)
        if self.on_write:
            self.on_write(self)

    def note(self) -> bytes:
        """The log's note (sector.py). After a failed write it names what isn't durable."""
        index = self.last if self.last_term == self.term else 0
        fields = struct.pack(NOTE_FIELDS, self.identity, self.term, self.vote > 0, index)
        return fields + struct.pack("<I", crc32(fields))

    def _write_chunks(self, ready):
        if ready.save:
            self.append(True, ready.term, ready.vote, 0, ())
        for snapshot, offset, data in ready.chunks:
            if offset == 0:
                self.begin_snapshot(snapshot.index, snapshot.term, snapshot.size, snapshot.crc)
            self.add_to_snapshot(data)
        if ready.installed:
            self.end_snapshot(ready.keeps)

    def append(self, save, term, vote, first, entries, doubt=None):
        """Make durable, in one program if it fits into the sector and into BUFFER_BYTES:

        with `save` the hard state (doubt: None if it stays), and `entries` from index `first`
        on, which replace what the log held there and behind. Raises StoreFull and OSError;
        then a part of it may be durable, nothing of it may be told to anyone, and the store
        must be made anew.
        """
        if not self.last:
            self._put_founding()
        if save:
            self.term = term
            self.vote = vote
            if doubt is not None:
                self.doubt = doubt
            self._put_state()
        if entries:
            self._put_entries(first, entries)
        self._program()

    def _put_entries(self, index, entries):
        i = 0
        while i < len(entries):
            self._put_entry(index, entries[i])
            index += 1
            i += 1

    def _put_entry(self, index, entry):
        if type(entry[2]) is bytearray:
            self._put_blob(index, entry)
        else:
            self._put(ENTRY, entry[1], len(entry[2]), index, entry[0], entry[2])
        if index < self._fill_low:
            self._fill_low = index
        self.last = index
        self.last_term = entry[0]

    def _put_blob(self, index: int, entry: tuple) -> None:
        data = self.blobs.unstage(entry[2])
        self._put(ENTRY, entry[1], len(data), index, entry[0], data)
        at = self._fill - record_bytes(len(data)) + DATA_AT + HEAD_BYTES
        self.blobs.placing.append((bytearray(), at, len(data) - HEAD_BYTES, entry[2]))

    def begin_snapshot(self, index, term, size=0, crc=0):
        """Begin to write one; `coming` is it then. An earlier one that isn't whole is void.

        size, crc: of all its data, if they are known already.
        """
        self._put(SNAPSHOT, BEGIN, 8, index, term, struct.pack("<II", size, crc))
        self._program()
        self.coming = Snapshot(index, term, size, crc)
        self.coming.first = self.newest
        self._put_founding()
        self._program()

    def add_to_snapshot(self, data):
        """Write the next of its data (bytes, at most 512)."""
        coming = self.coming
        start = 0
        while start < len(data):
            size = self.piece_bytes(len(data) - start)
            piece = data[start : start + size] if size < len(data) else data  # no other copy
            self._put(SNAPSHOT, DATA, size, coming.next, coming.index, piece)
            if coming.next < self._fill_offset:
                self._fill_offset = coming.next
            coming.count_in(piece)
            start += size
        self._program()

    def piece_bytes(self, size: int) -> int:
        """How many of so many bytes of a snapshot go into the next record."""
        # A record doesn't go on in the next sector: data fill this one's end.
        left = (SECTOR_BYTES - self._at() - RECORD_BYTES) & ~3
        return left if MIN_PIECE_BYTES <= left < size else size

    def end_snapshot(self, keeps):
        """It is whole, and counts from now on.

        keeps: whether the log goes on behind it; otherwise it is empty then.
        """
        if not self.can_end_snapshot():
            raise StoreFull("the flash log is full: no sector is left behind the snapshot")
        coming = self.coming
        coming.size, coming.crc = coming.next, coming.sum & NONE
        kind = KEEP if keeps else DROP
        data = struct.pack("<II", coming.size, coming.crc)
        self._put(SNAPSHOT, kind, 8, coming.index, coming.term, data)
        self._program()
        self.take_snapshot(self.newest, keeps)
        self.floor = self.needed_from(self.snapshot, keeps)
        # The sectors before can go when a header says so.
        self._begin_sector()
        self._put_state()
        self._program()

    def can_end_snapshot(self):
        """Whether its last record would leave a sector, for the header that frees others.

        If elections alone have filled the ring, it may not.
        """
        is_in_next = self._at() + record_bytes(8) > SECTOR_BYTES
        return self.newest - self.safe + 1 + is_in_next < self.sectors

    def take_snapshot(self, final, keeps):
        """The one that was coming has its last record in the sector `final`."""
        self.snapshot = self.coming  # type: ignore[assignment]
        self.coming = None
        self.snapshot.final = final
        if not keeps:
            self.begin_log(self.snapshot.index, self.snapshot.term)

    def begin_log(self, index, term):
        """The log is empty, and goes on behind `index`."""
        for sector in range(self.sectors):
            self.low[sector] = NONE
        self.base = self.last = index
        self.base_term = self.last_term = term
        self.configurations.clear()

    def needed_from(self, snapshot, keeps):
        """The sequence of the oldest sector with an entry behind the snapshot, or with it."""
        sequence = max(snapshot.first, self.floor)
        while keeps and sequence > self.floor:
            # What isn't in the log yet when a sector is begun lies there, or in a later one.
            if self.opens(sequence) and self.reader.next_index()[0] <= snapshot.index + 1:
                break
            sequence -= 1
        return sequence

    def has_room(self, data_bytes, reserve=RESERVE, pending=0):
        """Whether an entry with that much data fits, and leaves `reserve` sectors unused.

        Beside those for a snapshot. pending: bytes of records that will be written before it.
        """
        size = pending + record_bytes(data_bytes)
        sectors = self.used_sectors() + reserve + self.snapshot_sectors
        if size > SECTOR_BYTES - self.end:
            # A record that doesn't fit into the rest of a sector leaves that rest unused.
            sectors += (size - 1) // (SECTOR_BYTES - HEADER_BYTES - MAX_RECORD_BYTES) + 1
        return sectors <= self.sectors

    def idle(self):
        """Erase one sector ahead if one is due. Takes up to 300 ms; call it in a quiet moment.

        Returns whether it has erased.
        """
        if not self.is_erase_due():
            return False
        self._erase((self.newest + 1 + self._erased) % self.sectors)
        self._erased += 1
        self._forget_oldest()
        return True

    def is_erase_due(self):
        free = self.sectors - (self.newest - self.safe + 1)
        return self._erased < min(ERASED_AHEAD, free)

    def _clear(self):
        """Nothing waits in the buffer; room for a header is at its beginning."""
        self._fill = HEADER_BYTES
        self._fill_low = self._fill_offset = NONE

    def _at(self):
        """Where the next record goes in the newest sector."""
        return (self.end or HEADER_BYTES) + self._fill - HEADER_BYTES

    def save_founding(self, record: bytes) -> None:
        """Make it durable. A full ring gets it with its next snapshot."""
        self.founding = record
        if self.newest - self.safe + 2 < self.sectors:
            self._put_founding()
            self._program()

    def _put_founding(self) -> None:
        if self.founding:
            self._put(SNAPSHOT, FOUNDING, len(self.founding), 0, 0, self.founding)

    def _put_state(self):
        self._put(STATE, 0, self.vote, self.doubt, self.term, b"")

    def _put(self, type, kind, size, index, term, data):
        """Put one record into the buffer, behind those that wait there."""
        type |= self._make_room(len(data))
        buf, at = self.reader.buf, self._fill
        end = put_record(buf, at, type, kind, size, index, term, data)
        self._fill = put_crc(buf, self.reader.view, at, end, self.newest)

    def _make_room(self, data_bytes):
        """For a record behind those that wait; returns what its type has besides."""
        total = record_bytes(data_bytes)
        if self._at() + total > SECTOR_BYTES:
            self._program()
            self._begin_sector()
        elif self._fill + total > BUFFER_BYTES:
            self._program()
        if self._fill > HEADER_BYTES:
            return 0
        self._next = self.last + 1
        self._next_term = self.last_term
        return FIRST

    def _begin_sector(self):
        """Take the next sector into use; its header leaves with the first records."""
        sector = self.newest % self.sectors
        if self.ends[sector]:
            self._before = (self.newest, self.ends[sector], self.low[sector])
        while True:
            if self.newest - self.safe + 1 >= self.sectors:
                raise StoreFull(
                    "the flash log is full: %d sectors, %d of them left out"
                    % (self.sectors, len(self.bad))
                )
            self.newest += 1
            sector = self.newest % self.sectors
            if self._erased:
                self._erased -= 1
            else:
                self._erase(sector)
                self.late_erases += 1
            self.low[sector] = self.offsets[sector] = NONE
            self.ends[sector] = 0
            self.breaks.pop(sector, None)
            if sector not in self.bad:
                break
        self.end = 0
        self._forget_oldest()

    def _program(self):
        """Program what waits in the buffer."""
        if self._fill == HEADER_BYTES:
            return
        while not self._is_programmed():
            self._leave_out(self.newest % self.sectors)
            self._begin_sector()
            reader = self.reader
            seal_again(reader.buf, reader.view, HEADER_BYTES, self._fill, self.newest)
        sector = self.newest % self.sectors
        if self._fill_low < self.low[sector]:
            self.low[sector] = self._fill_low
        if self._fill_offset < self.offsets[sector]:
            self.offsets[sector] = self._fill_offset
        if self.blobs:
            self.blobs.placed(position_of(self.newest, self.end - self._fill))
        self._clear()

    def _is_programmed(self):
        """Program it into the newest sector; whether that holds it then."""
        if not self.end:
            before, end, low = self._before
            put_header(self, self._next, self._next_term, before, end, low)
        data = self.reader.view[0 if self.end == 0 else HEADER_BYTES : self._fill]
        is_held = self._write_data(data)
        end = self.end + len(data)
        self.programs += 1
        self.pages += (end - 1) // PAGE_BYTES - self.end // PAGE_BYTES + 1
        self.bytes += len(data)
        if is_held:
            if not self.end:
                self.safe = self.floor
            self.end = self.ends[self.newest % self.sectors] = end
        return is_held

    def _write_data(self, data):
        sector = self.newest % self.sectors
        try:
            self._device.writeblocks(sector, data, self.end)
            if len(data) <= LOOK_BYTES:
                return self._has(sector, self.end, data)
            return self._holds(sector, self.end, data)
        except OSError:
            return False

    def _holds(self, sector, at, data):
        """The same as `_has`, however many data they are."""
        for i in range(0, len(data), LOOK_BYTES):
            if not self._has(sector, at + i, data[i : i + LOOK_BYTES]):
                return False
        return True

    def _has(self, sector, at, data):
        """Whether the sector holds these data, LOOK_BYTES at most, from `at` on."""
        seen = self._seen[: len(data)]
        self._device.readblocks(sector, seen, at)
        return seen == data

    def _is_blank(self, sector):
        blank = BLANK * len(self._seen)  # takes heap only meanwhile
        for at in range(0, SECTOR_BYTES, LOOK_BYTES):
            self._device.readblocks(sector, self._seen, at)
            if self._seen != blank:
                return False
        return True

    def _erase(self, sector):
        """Even one that reads blank: after an interrupted erase, its cells may not hold data."""
        try:
            self._device.ioctl(6, sector)
            is_blank = self._is_blank(sector)
        except OSError:
            is_blank = False
        self.erases += 1
        if not is_blank:
            self._leave_out(sector)

    def _leave_out(self, sector):
        self.faults += 1
        if len(self.bad) >= self.sectors // MOST_LEFT_OUT:
            self.bad.clear()  # they get another chance: it may have been a passing fault
        self.bad.add(sector)

    def _forget_oldest(self):
        """Of the oldest sectors, those that are erased by now can't be read any more."""
        self.oldest = max(self.oldest, self.newest + self._erased + 1 - self.sectors)
