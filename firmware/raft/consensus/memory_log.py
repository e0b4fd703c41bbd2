"""What the core needs of a log, and the simplest log that provides it. A node never loads this.

An entry is a tuple (term: int, kind: int, data: bytes), and indexes start at 1. The core changes
the log at once. The driver makes the changes durable when a `Ready` names them.

A log that is never compacted needs only what `MemoryLog` has. One that is compacted, as
raft/storage/log.py, raises `refusals.Compacted` for an entry that is gone. The core then transfers
the snapshot, with these additional members (storage/log.py documents them):

    to send one      snapshot_chunk; `index`, `term`, `size` and `crc` of what `snapshot` returns
    to receive one   offered, coming, expect_snapshot, has_room_for_chunk, receive_chunk,
                     snapshot_members, restart_behind

`Core.submit` works only with a log that can recognize commands: see `may_repeat`.
"""

from raft.consensus.rpc import CONFIG


class NoSnapshot:
    index = 0


class MemoryLog:
    """A log in a list, which it changes in place. Entries that the list already has are durable.

    last, last_term: the index and the term of the last entry; 0 if there is none.
    durable: the highest index that would survive a power cut.
    chunks, installed, keeps: of a snapshot that is being received; see `state.Ready`.
    """

    chunks = ()
    installed = None
    keeps = True

    def __init__(self, entries: list) -> None:
        self._entries = entries
        self.durable = len(entries)

    # Reading

    @property
    def last(self) -> int:
        return len(self._entries)

    @property
    def last_term(self) -> int:
        return self.term(self.last)

    def term(self, index: int) -> int:
        """The term of the entry at `index`; 0 for index 0."""
        return self._entries[index - 1][0] if index else 0

    def matches(self, index: int, term: int) -> bool:
        """Whether the log has an entry of `term` at `index`."""
        return index <= self.last and self.term(index) == term

    def conflict(self, index: int, term: int) -> int:
        """The highest index up to `index` whose term is at most `term`; -1 if it is compacted."""
        index = min(index, self.last)
        while self.term(index) > term:
            index -= 1
        return index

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
        return self._entries[index - 1 : end]

    def data_bytes(self, index: int) -> int:
        """The length of the data of the entry at `index`."""
        return len(self._entries[index - 1][2])

    def has_in_ram(self, index: int) -> bool:
        """Whether the entries from `index` on can be read without `Compacted`, and cheaply."""
        return True

    def configurations(self) -> list:
        """(index, data) of the last two CONFIG entries, the older one first. Read at the start."""
        found = [(i + 1, entry[2]) for i, entry in enumerate(self._entries) if entry[1] == CONFIG]
        return found[-2:]

    def snapshot(self) -> NoSnapshot:
        """The newest snapshot. Its `index` is 0 if there is none."""
        return NoSnapshot()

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
        del self._entries[index - 1 :]
        self.durable = min(self.durable, self.last)

    def unstable(self) -> list:
        """The entries after `durable`."""
        return self._entries[self.durable :]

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
