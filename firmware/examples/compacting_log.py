"""A log for the core that replaces its oldest entries by a snapshot."""

import struct
from binascii import crc32

from raft.consensus.memory_log import MemoryLog
from raft.consensus.rpc import CONFIG, MAX_NUMBER, Message

CHUNK_BYTES = 512


class Snapshot:
    """The members and the state after the entry at `index`, which has `term`."""

    def __init__(self, index: int = 0, term: int = 0, data: bytes = b"") -> None:
        self.index, self.term, self.data = index, term, data
        self.size, self.crc = len(data), crc32(data) & MAX_NUMBER

    @property
    def next(self) -> int:
        """The offset of the next chunk, while the snapshot is being received."""
        return len(self.data)

    def members(self) -> tuple:
        """The index and the data of the last CONFIG entry that it replaces."""
        index, size = struct.unpack_from("<IH", self.data)
        return index, self.data[6 : 6 + size]

    def state(self) -> bytes:
        return self.data[6 + len(self.members()[1]) :]


class CompactingLog(MemoryLog):
    """`entries` follow `snapshot`, and both are durable."""

    def __init__(self, entries: list, snapshot: Snapshot) -> None:
        super().__init__(entries, snapshot)
        self.coming: Snapshot | None = None

    def compact(self, index: int, state: bytes) -> None:
        """Replace the entries up to `index`, the last one applied, by the state after them."""
        at, members = self.snapshot_members() if self.base else (0, b"")
        for i in range(self.base + 1, index + 1):
            if self.entry(i)[1] == CONFIG:
                at, members = i, self.entry(i)[2]
        data = struct.pack("<IH", at, len(members)) + members + state
        self.start_after(Snapshot(index, self.term(index), data))

    def snapshot_members(self) -> tuple:
        return self.snapshot().members()

    def configurations(self) -> list:
        oldest = [self.snapshot_members()] if self.base else []
        return (oldest + super().configurations())[-2:]

    # A leader calls this for a follower that lacks compacted entries.

    def snapshot_chunk(self, offset: int) -> bytes:
        return self.snapshot().data[offset : offset + CHUNK_BYTES]

    # That follower calls these.

    def expect_snapshot(self, index: int, term: int, size: int, crc: int) -> None:
        self.coming = Snapshot(index, term)
        self.coming.size, self.coming.crc = size, crc

    def has_room_for_chunk(self, m: Message, reserve: int) -> bool:
        return True

    def receive_chunk(self, data: bytes) -> bool:
        """Returns False if the snapshot is damaged. The leader then sends it again."""
        coming = self.coming
        assert coming
        coming.data += data
        if coming.next < coming.size:
            return True
        self.coming = None
        if crc32(coming.data) & MAX_NUMBER != coming.crc:
            return False
        # The next Ready names it as a whole. A transfer starts again after a restart.
        self.chunks, self.installed = ((coming, 0, coming.data),), coming
        self.keeps = self.start_after(coming)
        return True

    def stable(self, commit: int) -> None:
        super().stable(commit)
        self.chunks, self.installed = (), None
