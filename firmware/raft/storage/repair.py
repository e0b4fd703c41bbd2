"""Corrects one flipped bit in a record or a header.

At these lengths CRC-32 has a Hamming distance of at least four. So only one flip can make a record
sound, and none can if two bits are wrong. Up to 375 bytes the distance is five, so none can if
three are wrong either. Worse damage passes for one bit in 1 of 400,000 cases, and then shows as
replicas that differ.
"""

from raft.storage.journal import PIECE_BYTES, Journal, is_sealed
from raft.storage.sector import HEADER_BYTES, MAX_RECORD_BYTES, RECORD_BYTES, SECTOR_BYTES

MAX_SEARCHES = 4  # one in a long record takes a board seconds


def repair(store, device) -> bool:
    """Rewrite one sector that has a flipped bit. Returns whether `store` is outdated then."""
    if store.newest + 1 - store.safe >= store.sectors:
        return False  # there is no spare sector
    searches = 0
    oldest = store.newest if store.damage is None else store.safe
    for sequence in range(store.newest, oldest - 1, -1):
        at = _first_unsound(store, sequence)
        if at >= 0 and searches < MAX_SEARCHES:
            searches += 1
            bit = flipped_bit(store.reader, at)
            if bit >= 0:
                _rewrite(store, device, sequence, 8 * at + bit)
                return True
    return False


def _first_unsound(store, sequence: int) -> int:
    """The offset of a header or record; -1 if there is none."""
    reader, end = store.reader, store.ends[sequence % store.sectors]
    if store.torn and sequence == store.newest:
        end = SECTOR_BYTES  # to complete a write that lacks one bit does no harm either
    at = HEADER_BYTES if store.opens(sequence) else 0
    while 0 < at < end and reader.is_record(at):
        at = reader.next(at)
    return at if at < end and not reader.is_blank(at) else -1


def flipped_bit(reader, at: int) -> int:
    """The bit that spoils the header or record at `at`, counted from there, or else -1."""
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
    if at <= bit // 8 < at + len(data):
        data[bit // 8 - at] ^= 1 << bit % 8
    return data
