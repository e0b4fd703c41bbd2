"""The log that a ring's records make, without the entries that were or may have been replaced."""

import struct
from collections.abc import Iterable

from host_tools.ops.backup.salvage.records import Header, Hole, Item, Record
from host_tools.raftlib import messages, sector


class Entries:
    """intact: by index. last: the highest index that the log is known to have reached.

    unusable: by index, the data of commands that are damaged or may have been replaced; good only
    for naming keys. is_alone: the node was its cluster's only member, so no leader replaced any.
    doubt: the node last recorded that it may have lost entries up to this index (see `Store`).
    """

    def __init__(self, items: Iterable[Item], is_alone: bool) -> None:
        self.intact: dict[int, Record] = {}
        self.unusable: dict[int, bytes] = {}
        self.last = self.doubt = 0
        self._is_alone = is_alone
        self._committed = 0
        self._holes: list[Hole] = []  # since the log's end was last known
        self._is_receiving = False  # a leader's snapshot, which may replace the whole log
        for item in items:
            if isinstance(item, Hole):
                self._take_hole(item)
            elif isinstance(item, Header):
                self.doubt = item.doubt
                # After a restart with damage, a header has only the end of the intact part.
                if item.last >= self.last or self._conflicts(item.last, item.last_term):
                    self._reach(item.last, item.last_term)
            elif item.type == sector.STATE:
                self.doubt = item.index
            elif item.type == sector.ENTRY:
                self._reach(item.index, item.term)
                self.intact[item.index] = item
            elif item.type == sector.SNAPSHOT and item.kind != sector.DATA:
                self._take_snapshot(item)

    @property
    def is_end_lost(self) -> bool:
        """Whether unreadable records follow the last known entry."""
        return bool(self._holes)

    def _has(self, index: int, term: int) -> bool:
        return index in self.intact and self.intact[index].term == term

    def _conflicts(self, index: int, term: int) -> bool:
        return index in self.intact and not self._has(index, term)

    def _take_hole(self, hole: Hole) -> None:
        self._holes.append(hole)
        if len(hole.raw) > sector.RECORD_BYTES:
            type_, kind, size, index = struct.unpack_from("<BBHI", hole.raw)
            if (type_ & ~sector.FIRST, kind) == (sector.ENTRY, messages.COMMAND):
                self.unusable[index] = hole.raw[sector.DATA_AT :][:size]

    def _take_snapshot(self, record: Record) -> None:
        self._is_receiving = record.kind == sector.BEGIN and any(record.data)
        if self._has(record.index, record.term):
            self._committed = max(self._committed, record.index)
        elif record.kind == sector.DROP:
            self._distrust(0, record.term)
            self._reach(record.index, record.term)

    def _reach(self, index: int, term: int) -> None:
        """The log ended with this entry at this point of the ring."""
        if not self._has(index, term):
            if self._holes:
                self._distrust(self._lowest_in_holes(index), term)
            if index <= self.last:
                self.intact = {i: e for i, e in self.intact.items() if i < index or e.term == term}
                self.last = max(self.intact, default=0)
        self.last = max(self.last, index)
        self._holes.clear()

    def _lowest_in_holes(self, index: int) -> int:
        """From which index on the holes before the entry `index` may have replaced entries."""
        capacity = sum(hole.size for hole in self._holes) // sector.RECORD_BYTES
        low = max(index - capacity, min(hole.low for hole in self._holes))
        return 0 if self._is_receiving or low > self.last + 1 else low

    def _distrust(self, low: int, term: int) -> None:
        """The leader of `term` may have replaced the entries of other terms from `low` on."""
        if self._is_alone:
            return
        for index, entry in list(self.intact.items()):
            if index >= low and index > self._committed and entry.term != term:
                del self.intact[index]
                if entry.kind == messages.COMMAND:
                    self.unusable[index] = entry.data
