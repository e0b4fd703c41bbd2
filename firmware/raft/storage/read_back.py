"""Reads a snapshot (compaction.py) back into the state machine. Loaded for that time."""

import struct
from binascii import crc32

from raft.state.blobs import EXTENT, SHORT_VALUE, make

KEY_AT = 4  # in a chunk of the store: behind its length, the empty name, and the key's length


class _Chunk:
    """One that is being read. data: what stays in RAM, with its length in front.

    may_be_blob: whether a long value is left in the flash. outside: bytes that were left there.
    """

    def __init__(self, may_be_blob) -> None:
        self.data = self._extents = b""
        self.outside = self._crc = 0
        self._may_be_blob = may_be_blob

    def size(self) -> int:
        """With its length; until that was read, of that alone."""
        return 2 + (self.data[0] | self.data[1] << 8 if len(self.data) >= 2 else 0)

    def _kept(self) -> int:
        """How many bytes `data` needs, as far as that is known."""
        data, size = self.data, self.size()
        if not self._may_be_blob or size <= KEY_AT + SHORT_VALUE:
            return size
        if len(data) < KEY_AT:
            return KEY_AT
        end = KEY_AT + data[3]
        return end if not data[2] and data[3] and size > end + SHORT_VALUE else size

    def take(self, piece: memoryview, position: int) -> int:
        """Take its next bytes from the start of `piece`; returns how many."""
        missing = self._kept() - len(self.data)
        piece = piece[: missing or self.size() - len(self.data) - self.outside]
        if missing:
            self.data += bytes(piece)
        else:
            self._extents += struct.pack(EXTENT, position, len(piece))
            self._crc = crc32(piece, self._crc)
            self.outside += len(piece)
        return len(piece)

    def for_machine(self):
        if self.outside:
            return make(self.data[KEY_AT - 1 :], self._extents, self._crc, self.outside)
        return self.data[2:]


def read_back(store, sessions, take=None):
    """A generator: each step restores one piece, and yields whether more follow.

    take: a function that gets the chunks in place of `sessions`. A second method of the name
    `restore_chunk` would keep the first one resident.
    """
    offset, size = 0, store.snapshot.size
    members = chunk = _Chunk(False)  # they come before the machine's chunks
    while True:
        piece, position = store.see_snapshot(offset), store.position_seen(offset)
        offset += len(piece)
        at = 0
        while at < len(piece):
            at += chunk.take(piece[at:], position + at)
            if len(chunk.data) + chunk.outside == chunk.size():
                if take and chunk is not members:
                    take(chunk.for_machine())
                elif chunk is not members:
                    sessions.restore_chunk(chunk.for_machine())
                chunk = _Chunk(store.blobs and sessions.machine.has_blobs)
        yield offset < size
