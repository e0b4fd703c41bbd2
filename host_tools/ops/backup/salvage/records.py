"""The intact records of a flash image (raft/storage/sector.py), and the holes between them.

Unlike a node, this also reads the sectors before the newest header's floor: they can replace a
damaged snapshot, and a node that restarts with damage moves its floor behind all its data.
Like a node, it corrects one flipped bit in a header or record, but only in its own copy.
"""

# mypy: allow-untyped-calls

import struct
from collections.abc import Iterator
from dataclasses import dataclass

from host_tools.raftlib import repair, sector

SECTOR_BYTES = sector.SECTOR_BYTES


class NoLog(Exception):
    """The image isn't a flash log of a known format."""


@dataclass(frozen=True)
class Header:
    """last, last_term, term, doubt: the log's end and the node's state when the sector was started.

    before, end, low: the sequence number of the previous sector, where its records end, and the
    lowest index of an entry in it.
    """

    sequence: int
    identity: int
    last: int
    last_term: int
    term: int
    doubt: int
    before: int
    end: int
    low: int


@dataclass(frozen=True)
class Record:
    """In a snapshot's data, `index` is the offset, and `term` is the snapshot's index."""

    type: int
    kind: int
    index: int
    term: int
    data: bytes


@dataclass(frozen=True)
class Hole:
    """size: in bytes. raw: the damaged bytes, if any are left. low: it had no entry below that."""

    size: int
    raw: bytes = b""
    low: int = 0


Item = Header | Record | Hole


def scan(image: bytes) -> list[Item]:
    """In the order in which they were written. Raises NoLog."""
    if not image or len(image) % SECTOR_BYTES:
        raise NoLog("its size is not that of a flash log")
    sectors = [_Sector(image[at : at + SECTOR_BYTES]) for at in range(0, len(image), SECTOR_BYTES)]
    used = _by_sequence(sectors)
    if not used:
        raise NoLog("it holds no record of a flash log")
    items: list[Item] = []
    before, end, low = max(used), None, 0
    for sequence in sorted(used, reverse=True):
        if sequence > before:
            continue  # left out after a failed write
        if sequence < before:
            count = before - sequence
            items.insert(0, Hole(count * SECTOR_BYTES, low=low if count == 1 else 0))
            end, low = None, 0
        items[:0] = used[sequence].items(sequence, end, low)
        if header := used[sequence].header:
            items.insert(0, header)
            before, end, low = header.before, header.end, header.low
        else:
            before, end, low = sequence - 1, None, 0
    return items


def _by_sequence(sectors: list["_Sector"]) -> dict[int, "_Sector"]:
    """Without a header, a sector has the sequence number with which its records' CRCs match."""
    used = {each.header.sequence: each for each in sectors if each.header}
    newest, count = max(used, default=0), len(sectors)
    for sequence in range(max(0, newest - count + 1), newest + count):
        each = sectors[sequence % count]
        if not each.header and each.has_record(sequence):
            used[sequence] = each
    return used


class _Sector:
    """Also the block device for the firmware's reader."""

    def __init__(self, data: bytes) -> None:
        self.data = data
        self.header: Header | None = None
        self._reader = reader = sector.Reader(self)
        if not reader.has_header():
            self._correct(0, 0)
        if reader.has_header():
            if (version := self.data[4]) != sector.VERSION:
                raise NoLog(f"its log has format {version}, and raftctl reads {sector.VERSION}")
            (index, term), (before, end) = reader.next_index(), reader.before()
            own_term, doubt, identity, low = struct.unpack_from("<I8xI4xI4xI", self.data, 12)
            self.header = Header(
                reader.sequence(), identity, index - 1, term, own_term, doubt, before, end, low
            )

    def readblocks(self, block: int, buf: memoryview, offset: int) -> None:
        buf[:] = self.data[offset : offset + len(buf)]

    def has_record(self, sequence: int) -> bool:
        """Whether a record is intact under this sequence number."""
        self._reader.open(0, sequence)
        end = len(self.data.rstrip(sector.BLANK))
        return any(map(self._reader.is_record, range(sector.HEADER_BYTES, end, 4)))

    def _correct(self, at: int, sequence: int) -> None:
        """Correct the header or record at `at`, if one flipped bit is all that is wrong."""
        if (bit := repair.flipped_bit(self._reader, at)) >= 0:
            data = bytearray(self.data)
            data[at + bit // 8] ^= 1 << bit % 8
            self.data = bytes(data)
        self._reader.open(0, sequence)

    def items(self, sequence: int, end: int | None, low: int) -> Iterator[Item]:
        """end, low: from the next sector's header, if that is intact."""
        if end is None or end > SECTOR_BYTES:
            end = len(self.data.rstrip(sector.BLANK))
        # A node that restarted with damage knew no index in the hole.
        low = 0 if low == sector.NONE else low
        reader = self._reader
        reader.open(0, sequence)
        at = intact = sector.HEADER_BYTES
        while at < end:
            # Without a header, `sequence` is a guess, and a wrong one can look like a flipped bit.
            if self.header and at == intact and not reader.is_record(at):
                self._correct(at, sequence)
            if not reader.is_record(at):
                at += 4
                continue
            if intact < at:
                yield Hole(at - intact, self.data[intact:at], low)
            type_, kind, _, index, term = reader.record(at)
            data = bytes(reader.data_view(at, reader.data_bytes(at)))
            yield Record(type_, kind, index, term, data)
            at = intact = at + sector.record_bytes(len(data))
        if intact < at:
            yield Hole(at - intact, self.data[intact:at], low)
