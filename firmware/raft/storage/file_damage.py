"""Tells damage at the end of a log in files from a torn write.

NOR flash's rule takes any broken end for a torn write. A disk rewrites whole blocks, so it can also
destroy what was acknowledged before. But its torn writes have a shape: any of their blocks, or all
bytes from some point on, still have the old contents. Anything else is damage, except for one
flipped bit: in a record it is repaired, and in blank space it has destroyed nothing.
"""

from binascii import crc32

from raft.storage.recovery import _VOTE_UNKNOWN, journal_in
from raft.storage.repair import flipped_bit
from raft.storage.sector import (
    BLANK,
    ENTRY,
    FIRST,
    HEADER_BYTES,
    JOURNAL_MAGIC,
    MAGIC,
    MAX_RECORD_BYTES,
    RECORD_BYTES,
    SECTOR_BYTES,
    SNAPSHOT,
    Reader,
)
from raft.storage.store import Store

BLOCK_BYTES = 512  # Every disk's blocks are a multiple of this.
CRC_BYTES = 4


def damaged_sectors(store: Store, reached: int = -1) -> list:
    """Those at the log's end. reached: a sequence number that the log is known to have had."""
    if journal_in(store) >= 0:
        return []  # An interrupted start was rewriting sectors, and this one will finish that.
    if store.torn and not _has_lost_nothing(store):
        return [store.newest % store.sectors]
    following = (store.newest + 1) % store.sectors
    store.reader.open(following, store.newest + 1)
    return [following] if reached > store.newest or _has_damaged_header(store.reader) else []


def is_unwritten(data: bytes) -> bool:
    """Whether the data is blank, apart from at most one flipped bit."""
    stray = data.strip(BLANK)
    cleared = stray[0] ^ 0xFF if stray else 0
    return len(stray) <= 1 and not cleared & (cleared - 1)


def _has_damaged_header(reader: Reader) -> bool:
    """Whether the sector behind the log's end may have been a part of the log."""
    if reader.has_header():
        return False
    header = bytes(reader.buf[:HEADER_BYTES])
    if is_unwritten(header):
        return False
    written = header.rstrip(BLANK)
    # An erase was cut short, or the clearing of four bytes with which a journal prepares one.
    if header[0] in (0, 0xFF) and header[3] in (0, 0xFF, MAGIC[3]):
        return not any(header[4:])
    starts_well = MAGIC.startswith(written[:4]) or written.startswith(JOURNAL_MAGIC)
    return not starts_well or len(written) == HEADER_BYTES or reader.is_record(HEADER_BYTES)


def _has_lost_nothing(store: Store) -> bool:
    """Whether each broken record at the end can be repaired, or was never written completely."""
    reader, at = store.reader, store.ends[store.newest % store.sectors]
    store.opens(store.newest)
    while at + RECORD_BYTES <= SECTOR_BYTES and not reader.is_blank(at):
        # A bit that is found stays corrected in the reader's buffer, so the length is right.
        if not reader.is_record(at) and flipped_bit(reader, at) < 0:
            return _is_torn(reader, at, store.newest)
        at = reader.next(at)
    return True


def _is_torn(reader: Reader, at: int, sequence: int) -> bool:
    size = RECORD_BYTES + reader.data_bytes(at)
    longest = min(MAX_RECORD_BYTES, SECTOR_BYTES - at)
    written = _read(reader, at, min(_first_gap(reader, at) - at, longest))
    if is_unwritten(written):
        return True
    if not ENTRY <= written[0] & ~FIRST <= SNAPSHOT:
        return False
    if len(written) < 4:
        return True  # Even the length is incomplete.
    if not len(written) < size <= longest:
        return False
    # A whole record looks cut short if its length is damaged, or if its CRC ends like blank bytes.
    if len(written) >= RECORD_BYTES:
        length = (len(written) - RECORD_BYTES).to_bytes(2, "little")
        if written.endswith(_crc(written[:2] + length + written[4:-CRC_BYTES], sequence)):
            return False
    return _crc(written[: size - CRC_BYTES], sequence).startswith(written[size - CRC_BYTES :])


def _first_gap(reader: Reader, at: int) -> int:
    """The offset, from `at` on, of the first blank block or of the sector's blank end."""
    while at < SECTOR_BYTES:
        block = _read(reader, at, BLOCK_BYTES - at % BLOCK_BYTES)
        written = len(block.rstrip(BLANK))
        if not written or reader.is_blank(at + len(block)):
            return at + written
        at += len(block)
    return at


def _read(reader: Reader, at: int, size: int) -> bytes:
    start = reader.see(at, size)
    return bytes(reader.view[start : start + size])


def _crc(data: bytes, sequence: int) -> bytes:
    return crc32(data, sequence).to_bytes(CRC_BYTES, "little")


def record_damage(store: Store) -> None:
    """The node may have lost entries and a vote, so it is untrusted from now on."""
    store.end = SECTOR_BYTES  # A new sector's header ends the damaged one.
    store.append(True, store.term, store.vote or _VOTE_UNKNOWN, 0, (), store.ALL)
