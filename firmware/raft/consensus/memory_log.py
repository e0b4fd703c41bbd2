"""What the core needs of a log, and the simplest log that provides it. A node never loads this.

An entry is a tuple (term: int, kind: int, data: bytes), and indexes start at 1. The core changes
the log at once. The driver makes the changes durable when a `Ready` names them.

A log that is never compacted needs only what `MemoryLog` has. One that is compacted raises
`Compacted` for an entry that is gone. The core then transfers the snapshot, with the additional
members that examples/compacting_log.py shows.

`Core.submit` works only with a log that can recognize commands: see `may_repeat`.
"""

from raft.consensus.rpc import CONFIG
from raft.refusals import Compacted

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Protocol

    from raft._hints import Buffer, Snapshot
    from raft.consensus.rpc import Message

    class Log(Protocol):
        """A log that is compacted. Its first members are those of `MemoryLog`."""

        last: int
        last_term: int
        durable: int
        chunks: list
        installed: Snapshot
        keeps: bool

        def entry(self, index: int) -> tuple: ...
        def term(self, index: int) -> int: ...
        def matches(self, index: int, term: int) -> bool: ...
        def conflict(self, index: int, term: int) -> int: ...
        def slice(self, index: int, max_bytes: int, entry_bytes: int) -> list: ...
        def data_bytes(self, index: int) -> int: ...
        def has_in_ram(self, index: int) -> bool: ...
        def configurations(self) -> list: ...
        def snapshot(self) -> Snapshot: ...
        def has_room(self, data_bytes: int, reserve: int = ...) -> bool: ...
        def append(self, entry: tuple) -> None: ...
        def truncate(self, index: int) -> None: ...
        def unstable(self) -> list: ...
        def stable(self, commit: int) -> None: ...
        def may_repeat(self, data: Buffer) -> bool: ...
        def restamped(self, data: Buffer, now: int) -> bytes: ...
        def holds_copy(self, data: Buffer, commit: int) -> bool: ...

        # For the transfer of snapshots
        coming: Snapshot
        offered: int

        def snapshot_members(self) -> Snapshot: ...
        def snapshot_chunk(self, offset: int) -> bytes: ...
        def has_room_for_chunk(self, m: Message, reserve: int) -> bool: ...
        def expect_snapshot(self, index: int, term: int, size: int, crc: int) -> None: ...
        def receive_chunk(self, data: Buffer) -> bool: ...
        def restart_behind(self, snapshot: Snapshot) -> None: ...


class NoSnapshot:
    index = term = 0


class MemoryLog:
    """A log in a list, which it changes in place. Entries that the list already has are durable.

    base: the index of the snapshot that the list follows; 0 if there is none.
    last, last_term: the index and the term of the last entry; 0 if there is none.
    durable: the highest index that would survive a power cut.
    chunks, installed, keeps: of a snapshot that is being received; see `ready.Ready`.
    """

    chunks: tuple = ()
    installed: object = None
    keeps = True

    def __init__(self, entries: list, snapshot=None) -> None:
        self._entries = entries
        self._snapshot = snapshot or NoSnapshot()
        self.base = self._snapshot.index
        self.durable = self.last

    # Reading

    @property
    def last(self) -> int:
        return self.base + len(self._entries)

    @property
    def last_term(self) -> int:
        return self.term(self.last)

    def entry(self, index: int) -> tuple:
        if index <= self.base:
            raise Compacted("entry %d is in the snapshot" % index)
        return self._entries[index - self.base - 1]

    def term(self, index: int) -> int:
        """The term of the entry at `index`; 0 for index 0."""
        return self._snapshot.term if index == self.base else self.entry(index)[0]

    def matches(self, index: int, term: int) -> bool:
        """Whether the log has an entry of `term` at `index`."""
        return index <= self.last and self.term(index) == term

    def conflict(self, index: int, term: int) -> int:
        """The highest index up to `index` whose term is at most `term`; -1 if it is compacted."""
        index = min(index, self.last)
        while index >= self.base and self.term(index) > term:
            index -= 1
        return index if index >= self.base else -1

    def slice(self, index: int, max_bytes: int, entry_bytes: int) -> list:
        """The entries from `index` on that fit into `max_bytes`, and at least one if there is one.

        entry_bytes: what each entry counts in addition to its data.
        """
        end = index - 1
        while end < self.last:
            max_bytes -= entry_bytes + self.data_bytes(end + 1)
            if max_bytes < 0 and end >= index:
                break
            end += 1
        return self._entries[index - self.base - 1 : end - self.base]

    def data_bytes(self, index: int) -> int:
        """The length of the data of the entry at `index`."""
        return len(self.entry(index)[2])

    def has_in_ram(self, index: int) -> bool:
        """Whether the entries from `index` on can be read without `Compacted`, and cheaply."""
        return index > self.base

    def configurations(self) -> list:
        """(index, data) of the last two CONFIG entries, the older one first. Read at the start."""
        numbered = enumerate(self._entries, self.base + 1)
        return [(i, entry[2]) for i, entry in numbered if entry[1] == CONFIG][-2:]

    def snapshot(self):
        """The newest snapshot. Its `index` is 0 if there is none."""
        return self._snapshot

    # Writing

    def has_room(self, data_bytes: int, reserve: int = 0) -> bool:
        """Whether one more entry fits. If not, a leader refuses it and a follower ignores it.

        reserve: the sectors that a follower keeps free. A leader leaves that to the log.
        """
        return True

    def append(self, entry: tuple) -> None:
        self._entries.append(entry)

    def truncate(self, index: int) -> None:
        """Drop the entries from `index` on."""
        del self._entries[index - self.base - 1 :]
        self.durable = min(self.durable, self.last)

    def start_after(self, snapshot) -> bool:
        """Drop the entries that a snapshot of committed state replaces or conflicts with.

        Returns whether the later entries stay.
        """
        keeps = self.matches(snapshot.index, snapshot.term)
        del self._entries[: (snapshot.index if keeps else self.last) - self.base]
        self._snapshot, self.base = snapshot, snapshot.index
        self.durable = max(self.durable, self.base) if keeps else self.base
        return keeps

    def unstable(self) -> list:
        """The entries after `durable`."""
        return self._entries[self.durable - self.base :]

    def stable(self, commit: int) -> None:
        """The driver has made all entries durable. Those up to `commit` may leave a cache."""
        self.durable = self.last

    # Commands, which the core never looks into

    def may_repeat(self, data: bytes) -> bool:
        """Whether this command takes effect only once even if it is logged twice.

        A follower forwards such a command to its leader before it truncates it. A log that ever
        returns True also needs `restamped(data, now)`: the data as this leader logs them.
        """
        return False

    def holds_copy(self, data: bytes, commit: int) -> bool:
        """Whether a recent entry has this command already. False is always safe."""
        return False
