"""Finds damage to a log in files that NOR flash's rule would take for a torn write.

A disk rewrites whole blocks, so a power cut can also destroy what was acknowledged before.
"""

from raft.interpreter import IS_CPYTHON
from raft.storage.recovery import _VOTE_UNKNOWN, journal_in
from raft.storage.repair import _flipped_bit
from raft.storage.sector import BLANK, HEADER_BYTES, RECORD_BYTES, SECTOR_BYTES
from raft.storage.store import Store

CARD_BLOCK_BYTES = 512


def damaged_sectors(store: Store, reached: int = -1) -> list:
    """Those at the log's end. reached: a sequence number that the log is known to have had."""
    if journal_in(store) >= 0:
        return []  # An interrupted start was rewriting sectors, and this one will finish that.
    if store.torn and not _has_lost_nothing(store):
        return [store.newest % store.sectors]
    reader, following = store.reader, (store.newest + 1) % store.sectors
    reader.open(following)
    is_sound = reader.has_header() or reader.buf[:HEADER_BYTES] == BLANK * HEADER_BYTES
    # A journal clears the first four bytes of a sector before it erases that.
    is_sound = is_sound or not any(reader.buf[:4]) and any(reader.buf[4:HEADER_BYTES])
    return [] if is_sound and reached <= store.newest else [following]


def _has_lost_nothing(store: Store) -> bool:
    """Whether the broken record at the end can be repaired, or was never written to its end."""
    reader, at = store.reader, store.ends[store.newest % store.sectors]
    if at + RECORD_BYTES > SECTOR_BYTES:
        return True  # No record fits there.
    store.opens(store.newest)
    # MicroPython's FAT writes block by block, while an operating system writes a page at once.
    last = at + RECORD_BYTES + reader.data_bytes(at) - 1
    if not IS_CPYTHON and last < SECTOR_BYTES and reader.is_blank(last - last % CARD_BLOCK_BYTES):
        return True
    return _flipped_bit(reader, at) >= 0


def record_damage(store: Store) -> None:
    """The node may have lost entries and a vote, so it is untrusted from now on."""
    store.end = SECTOR_BYTES  # A new sector's header ends the damaged one.
    store.append(True, store.term, store.vote or _VOTE_UNKNOWN, 0, (), store.ALL)
