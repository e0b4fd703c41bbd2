"""Frees the sectors that broken-off snapshots and torn writes have left behind the last snapshot.

Entries lie between those remains, so the ring's end can't simply be erased. Instead, neighbouring
sectors whose entries fit into one are merged, and move up to the one before them. Each merge is
atomic (journal.py), and leaves a valid log: recovery passes over erased sectors if the next header
continues the log. The last merge moves the ring's end back.

Sectors that were left out as faulty get another chance, since the fault may have passed.
"""

import struct

from raft.storage.journal import Journal
from raft.storage.sector import (
    DATA_AT,
    ENTRY,
    FIRST,
    HEADER_BYTES,
    NONE,
    SECTOR_BYTES,
    put_crc,
    record_bytes,
)


def reclaim(store, device, first: int) -> bool:
    """Merge the sectors from that sequence number on. Returns whether `store` is outdated then."""
    first = max(first, store.floor, store.snapshot.final + 1 if store.snapshot.size else 0)
    target, before = first, _before(store, first)
    source, has_merged = _in_use(store, first), False
    while source <= store.newest:
        end = _end_of_group(store, source)
        if target == source and end <= _in_use(store, source + 1):
            before, source = _before(store, end), end
        else:
            has_merged = True
            if merged := _merge(store, device, range(source, end), target, before):
                before, source = merged, end
            elif store.ends[target % store.sectors]:
                break
        target += 1
    return has_merged


def _in_use(store, sequence: int) -> int:
    """The first sector from there on that wasn't left out as faulty."""
    while sequence <= store.newest and not store.ends[sequence % store.sectors]:
        sequence += 1
    return sequence


def _before(store, sequence: int) -> tuple:
    """(sequence, end, lowest index) of the sector before that one, for its header."""
    for earlier in range(sequence - 1, store.floor - 1, -1):
        sector = earlier % store.sectors
        if store.ends[sector]:
            return earlier, store.ends[sector], store.low[sector]
    return store.floor - 1, 0, NONE


def _entries(store, sequence: int):
    """(offset in the reader's buffer, bytes of data) of each entry that recovery has taken."""
    reader, sector = store.reader, sequence % store.sectors
    end = store.breaks.get(sector, store.ends[sector]) if store.low[sector] != NONE else 0
    reader.open(sector, sequence)
    at = HEADER_BYTES
    while at < end:
        if not reader.is_record(at):
            raise OSError("the flash reads differently each time")
        type, size = reader.record(at)[0], reader.data_bytes(at)
        if type == ENTRY:
            yield reader.see(at, record_bytes(size)), size
        at += record_bytes(size)


def _end_of_group(store, sequence: int) -> int:
    """The first sector whose entries don't fit into one with those from `sequence` on."""
    used = HEADER_BYTES
    while sequence <= store.newest:
        for _, size in _entries(store, sequence):
            used += record_bytes(size)
        if used > SECTOR_BYTES:
            break
        sequence += 1
    return sequence


def _merge(store, device, group: range, target: int, before: tuple) -> tuple:
    """Returns what `_before` would for the next target; nothing if the merge has failed."""
    spare = _spare(store, target, group[0])
    if spare < 0:
        return ()
    journal = Journal(store, device, spare % store.sectors)
    journal.begin()
    end, low = HEADER_BYTES, NONE
    for sequence in group:
        low = min(low, store.low[sequence % store.sectors])
        for at, size in _entries(store, sequence):
            end += _copy(store.reader, at, size, target, journal)
    is_done = journal.commit(_header(store, group, target, before), group[-1])
    return (target, end, low) if is_done else ()


def _copy(reader, at: int, size: int, target: int, journal) -> int:
    reader.buf[at] |= FIRST  # so that damage before it isn't taken for a torn write
    end = put_crc(reader.buf, reader.view, at, at + DATA_AT + size, target)
    journal.add(reader.view[at:end])
    return end - at


def _spare(store, target: int, source: int) -> int:
    """A free sector; in a full ring, one without entries that a later header passes over; or -1."""
    if store.newest + 1 - store.safe < store.sectors:
        return store.newest + 1
    spare = -1
    for sequence in range(store.newest - 1, target, -1):
        sector = sequence % store.sectors
        if sequence < source or store.low[sector] == NONE:
            if store.ends[sector]:
                return sequence
            spare = max(spare, sequence)  # It was left out, so it is the last resort.
    return spare


def _header(store, group: range, target: int, before: tuple) -> bytearray:
    """It has the latest term, vote and doubt, so their records aren't copied."""
    index, term = store.last + 1, store.last_term
    for sequence in group:
        if store.low[sequence % store.sectors] != NONE and store.opens(sequence):
            index, term = store.reader.next_index()
            break
    header = bytearray(HEADER_BYTES)
    struct.pack_into("<HII", header, 6, store.vote, target, store.term)
    struct.pack_into("<IIIII", header, 16, index, term, store.doubt, store.safe, store.identity)
    struct.pack_into("<HHI", header, 36, target - before[0], before[1], before[2])
    return header
