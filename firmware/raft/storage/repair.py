"""Corrects one flipped bit in a record or a header.

At these lengths CRC-32 has a Hamming distance of at least four. So only one flip can make a record
sound, and none can if two bits are wrong. Up to SURE_BYTES the distance is five, so none can if
three are wrong either. Worse damage passes for one bit in 1 of 400,000 cases.
"""

from raft.storage.journal import PIECE_BYTES, Journal, is_sealed
from raft.storage.sector import HEADER_BYTES, MAX_RECORD_BYTES, RECORD_BYTES, SECTOR_BYTES

MAX_SEARCHES = 4  # one in a long record takes a board seconds
SURE_BYTES = 375  # of a record, with its CRC


def repair(store, device, postponed=None) -> bool:
    """Rewrite one sector that has a flipped bit. Returns whether `store` is outdated then.

    postponed: None, or a list that gets the `Guess` for a longer record, for which a leader's copy
    is better. A torn write is never postponed, because the node wouldn't know that it lacks an
    entry.
    """
    if store.newest + 1 - store.safe >= store.sectors:
        return False  # there is no spare sector
    searches = 0
    oldest = store.newest if store.damage is None else store.safe
    for sequence in range(store.newest, oldest - 1, -1):
        at = _first_unsound(store, sequence)
        if at >= 0 and searches < MAX_SEARCHES:
            searches += 1
            bit = _flipped_bit(store.reader, at)
            if bit < 0:
                continue
            bit += 8 * at
            is_torn = store.torn and sequence == store.newest
            is_torn = is_torn and at >= store.ends[sequence % store.sectors]
            is_long = at and store.reader.next(at) - at > SURE_BYTES
            if is_long and not is_torn and postponed is not None:
                postponed.append(Guess(store, device, sequence, bit))
                return False
            _rewrite(store, device, sequence, bit)
            return True
    return False


class Guess:
    """A repair that hasn't been made. It reads like the device after that repair."""

    def __init__(self, store, device, sequence: int, bit: int) -> None:
        self._store, self._device, self._sequence, self._bit = store, device, sequence, bit

    def readblocks(self, sector: int, buf, at: int) -> None:
        self._device.readblocks(sector, buf, at)
        if sector == self._sequence % self._store.sectors:
            _flip(buf, at, self._bit)

    def carry_out(self) -> None:
        _rewrite(self._store, self._device, self._sequence, self._bit)


def _first_unsound(store, sequence: int) -> int:
    """The offset of a header or record; -1 if there is none."""
    reader, end = store.reader, store.ends[sequence % store.sectors]
    if store.torn and sequence == store.newest:
        end = SECTOR_BYTES  # to complete a write that lacks one bit does no harm either
    at = HEADER_BYTES if store.opens(sequence) else 0
    while 0 < at < end and reader.is_record(at):
        at = reader.next(at)
    return at if at < end and not reader.is_blank(at) else -1


def _flipped_bit(reader, at: int) -> int:
    """Counted from `at`; -1 if there is none."""
    longest = min(MAX_RECORD_BYTES, SECTOR_BYTES - at)
    start, buf = reader.see(at, longest), reader.buf
    size = RECORD_BYTES + buf[start + 2] + 256 * buf[start + 3] if at else HEADER_BYTES
    for bit in range(8 * min(size, longest)):
        buf[start + bit // 8] ^= 1 << bit % 8
        if reader.is_record(at) if at else is_sealed(buf):
            return bit
        buf[start + bit // 8] ^= 1 << bit % 8
    return -1


def _rewrite(store, device, sequence: int, bit: int) -> None:
    sector = sequence % store.sectors
    journal = Journal(store, device, (store.newest + 1) % store.sectors)
    journal.begin()
    for at in range(HEADER_BYTES, SECTOR_BYTES, PIECE_BYTES):
        journal.add(_corrected(device, sector, at, PIECE_BYTES, bit))
    journal.commit(_corrected(device, sector, 0, HEADER_BYTES, bit), sequence)


def _corrected(device, sector: int, at: int, size: int, bit: int) -> bytearray:
    data = bytearray(size)
    device.readblocks(sector, data, at)
    _flip(data, at, bit)
    return data


def _flip(data, at: int, bit: int) -> None:
    """Flip that bit of the sector, if it is among the data that were read from `at` on."""
    if at <= bit // 8 < at + len(data):
        data[bit // 8 - at] ^= 1 << bit % 8
