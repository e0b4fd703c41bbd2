"""Replaces sectors of the ring by one, so that a power cut leaves the old log or the new one.

The new contents go to a spare sector first. Its header is written last, and commits them. That is
the header of the target (sector.py), except for its first bytes:

    offset  size  what
    0       2     "RJ", so that no version takes the sector for a part of the log
    2       2     how many sectors behind the target are replaced too
    4       2     how many sectors the ring has in use behind the target

Then the target is rewritten, the other sectors are erased from the oldest to the newest, and the
spare is erased. A version without this module may start in between. Because of that order it finds
either the whole log or damage, and never a log that is silently shorter.
"""

import struct
from binascii import crc32

from raft.storage.ring import StoreError
from raft.storage.sector import BLANK, HEADER_BYTES, JOURNAL_MAGIC, MAGIC, SECTOR_BYTES, VERSION

PIECE_BYTES = 184  # copied at a time; it divides what follows a header
ERASE = 6


class Journal:
    """spare: the number of a sector that the log doesn't need."""

    def __init__(self, store, device, spare: int) -> None:
        self._store = store
        self._device = device
        self._spare = spare
        self._end = HEADER_BYTES
        self._is_sound = True

    def begin(self) -> None:
        """Give up if the spare can't be erased, since the log is still untouched."""
        if not self._erase(self._spare):
            self._is_sound = False

    def add(self, data) -> None:
        """Add the target's next bytes, behind its header."""
        self._write(self._spare, self._end, data)
        self._end += len(data)

    def commit(self, header: bytearray, last: int) -> bool:
        """Replace the sectors from that of `header` to `last`. Returns False if the flash fails."""
        target = struct.unpack_from("<I", header, 8)[0]
        start = JOURNAL_MAGIC + struct.pack("<HH", last - target, self._store.newest - target)
        self._write(self._spare, 0, _sealed(header, start))
        if self._is_sound:
            self._apply(header)
        self._erase(self._spare)
        return self._is_sound

    def resume(self) -> None:
        """Finish what a power cut has interrupted.

        A log without damage is left as it is: an earlier version may have continued it.
        """
        store, header = self._store, self._read(self._spare, 0, HEADER_BYTES)
        target, last, newest = _sequences_in(header)
        if store.newest <= newest:
            if store.damage is not None or store.newest < target:
                self._apply(header)
            else:
                self._erase_all(store.newest + 1, last)
        self._erase(self._spare)

    def _apply(self, header: bytearray) -> None:
        store = self._store
        sequence, last, newest = _sequences_in(header)
        target = sequence % store.sectors
        if not self._is_copied(target, _sealed(header, MAGIC + bytes((VERSION, store.node)))):
            self._copy(target, header)
        if self._is_sound:
            self._erase_all(sequence + 1, last)
        elif sequence == newest:  # the loss of any other sector shows as damage
            raise StoreError("the flash is damaged: sector %d can't be written" % target)

    def _is_copied(self, target: int, header: bytearray) -> bool:
        for at in range(HEADER_BYTES, SECTOR_BYTES, PIECE_BYTES):
            if self._read(target, at) != self._read(self._spare, at):
                return False
        return self._read(target, 0, HEADER_BYTES) == header

    def _copy(self, target: int, header: bytearray) -> None:
        self._erase(target)
        for at in range(HEADER_BYTES, SECTOR_BYTES, PIECE_BYTES):
            piece = self._read(self._spare, at)
            if piece != self._read(target, at):
                self._write(target, at, piece)
        self._write(target, 0, header)

    def _erase_all(self, first: int, last: int) -> None:
        for sequence in range(first, last + 1):
            sector = sequence % self._store.sectors
            self._store.reader.open(sector)
            if sector != self._spare and not self._store.reader.is_blank(0):
                self._erase(sector)
                self._clear(sector)

    def _clear(self, sector: int) -> None:
        """Overwrite what an erase has left, or recovery would take those records for lost ones."""
        for at in range(HEADER_BYTES, SECTOR_BYTES, PIECE_BYTES):
            if self._read(sector, at) != BLANK * PIECE_BYTES:
                try:
                    self._device.writeblocks(sector, bytes(PIECE_BYTES), at)
                except OSError:
                    pass  # the node is untrusted then, which is safe

    def _erase(self, sector: int) -> bool:
        """Returns False if the flash has reported an error."""
        is_done = True
        try:
            # An erase that is cut may leave a sound header before records that are gone.
            self._device.writeblocks(sector, bytes(4), 0)
            self._device.ioctl(ERASE, sector)
        except OSError:
            is_done = False  # A target is written all the same, and read back.
        header = self._read(sector, 0, HEADER_BYTES)
        if is_sealed(header):
            self._is_sound = False
            if _sequences_in(header)[0] >= self._store.safe:  # else it is of an earlier lap
                raise StoreError("the flash is damaged: sector %d can't be erased" % sector)
        return is_done

    def _read(self, sector: int, at: int, size: int = PIECE_BYTES) -> bytearray:
        data = bytearray(size)
        self._device.readblocks(sector, data, at)
        return data

    def _write(self, sector: int, at: int, data) -> None:
        """After one write has failed, none follows."""
        try:
            for i in range(0, len(data), PIECE_BYTES):
                piece = data[i : i + PIECE_BYTES]
                if self._is_sound:
                    self._device.writeblocks(sector, piece, at + i)
                    self._is_sound = self._read(sector, at + i, len(piece)) == piece
        except OSError:
            self._is_sound = False


def is_sealed(header) -> bool:
    return crc32(header[:44]) == struct.unpack_from("<I", header, 44)[0]


def _sequences_in(header: bytearray) -> tuple:
    """Of a journal: (the target, the last sector that is replaced, the ring's newest)."""
    replaced, in_use, _, target = struct.unpack_from("<HHHI", header, 2)
    return target, target + replaced, target + in_use


def _sealed(header: bytearray, start: bytes) -> bytearray:
    header[:6] = start
    struct.pack_into("<I", header, 44, crc32(header[:44]))
    return header
