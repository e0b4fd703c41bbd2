"""Long commands and values that stay in the flash log, instead of in a small heap.

Log and snapshot hold them anyway, so nothing more is written. In RAM a *blob* stands for each: a
bytearray where short data are bytes. Little endian:

    n    the first bytes of the data: a command's head (sessions.py), or a record's (kv.py)
    6    for each extent of the rest: u32 position, u16 size
    4    CRC-32 of the rest, checked at every read
    2    size of the whole data
    1    n

A position is the offset in a sector, plus 4,096 times the low bits of its sequence number. When a
snapshot copies a value, its blob is changed in place, so the old sectors can be erased.

A board takes less room for long values if its partition can't hold their snapshots beside the app's
state machines.
"""

import struct
from binascii import crc32

from raft.refusals import StoreError

SHORT_VALUE = 60  # bytes of the longest value that stays in RAM; counters and locks always do
HEAD_BYTES = 12  # of a command: stamp, session and number
SHORT_COMMAND = HEAD_BYTES + 4 + SHORT_VALUE  # no command of this length has a longer value
BLOB_BYTES = 20  # that a blob usually takes in place of its value
EXTENT = "<IH"
EXTENT_BYTES = 6
TAIL_BYTES = 7
OFFSET_BITS = 12
OFFSET_MASK = (1 << OFFSET_BITS) - 1
SEQUENCE_MASK = (1 << 30 - OFFSET_BITS) - 1  # so that a position is a small integer
MARGIN_BYTES = 8  # in front of what `see` reads, for the start of a reply


def size_of(data) -> int:
    """The length of bytes, or of what a blob stands for."""
    return data[-3] | data[-2] << 8 if type(data) is bytearray else len(data)


def position_of(sequence: int, offset: int) -> int:
    return ((sequence & SEQUENCE_MASK) << OFFSET_BITS) + offset


def make(head: bytes, extents: bytes, crc: int, rest_bytes: int) -> bytearray:
    return bytearray(head + extents + struct.pack("<IHB", crc, len(head) + rest_bytes, len(head)))


def of_extent(head: bytes, rest, position: int) -> bytearray:
    """The blob for `head` and `rest`, which lies at that position in one piece."""
    return make(head, struct.pack(EXTENT, position, len(rest)), crc32(rest), len(rest))


def of_command(data, position: int) -> bytearray:
    return of_extent(bytes(data[:HEAD_BYTES]), memoryview(data)[HEAD_BYTES:], position + HEAD_BYTES)


class Blobs:
    """Reads the blobs of `store`, and follows them on their way into its flash.

    scratch: a memoryview for `see`. on_damage(name, error): called before a read raises OSError.

    is_borrowed: a staged command lies in a datagram's buffer, so it must be written before that
    buffer is used again. placing: (extents so far, offset in the store's buffer, size, the blob if
    that is its last extent) for what the next page write contains. end: the position behind the
    command that is being applied.
    """

    def __init__(self, store, device, scratch: memoryview, on_damage) -> None:
        self.is_borrowed = False
        self.placing: list = []
        self.end = 0
        self._staged: list = []  # (blob, data) of commands that aren't durable yet
        self._store = store
        self._device = device
        self.scratch = scratch
        self._on_damage = on_damage

    def stage(self, data) -> bytearray:
        """The blob for a command that is appended to the log. A memoryview isn't copied."""
        blob = of_command(data, 0)
        self._staged.append((blob, data))
        if type(data) is memoryview:
            self.is_borrowed = True
        return blob

    def unstage(self, blob: bytearray):
        """The data of a command that is about to be written. Those before it were truncated."""
        while True:
            staged, data = self._staged.pop(0)
            if staged is blob:
                return self._checked(blob, memoryview(data))

    def placed(self, origin: int) -> None:
        """The store has written its buffer. origin: the position of the buffer's first byte."""
        while self.placing:
            extents, at, size, blob = self.placing.pop(0)
            extents.extend(struct.pack(EXTENT, origin + at, size))
            if blob:
                blob[blob[-1] : len(blob) - TAIL_BYTES] = extents
        if not self._staged:
            self.is_borrowed = False

    def is_erased(self, blob: bytearray) -> bool:
        """Only a value that the state no longer has can be."""
        return self._sequence(struct.unpack_from("<I", blob, blob[-1])[0]) < self._store.oldest

    def _sequence(self, position: int) -> int:
        newest = self._store.newest
        return newest - (newest - (position >> OFFSET_BITS) & SEQUENCE_MASK)

    def copy(self, blob: bytearray, view: memoryview) -> memoryview:
        """Read its data into the start of `view`, and return that part."""
        view = view[: size_of(blob)]
        for staged, data in self._staged:
            if staged is blob:
                view[:] = data
                return view
        self._read(blob, view)
        return self._checked(blob, view)

    def _read(self, blob: bytearray, view: memoryview) -> None:
        at = blob[-1]
        view[:at] = blob[:at]
        for i in range(at, len(blob) - TAIL_BYTES, EXTENT_BYTES):
            position, size = struct.unpack_from(EXTENT, blob, i)
            sector = self._sequence(position) % self._store.sectors
            self._device.readblocks(sector, view[at : at + size], position & OFFSET_MASK)
            at += size

    def _checked(self, blob: bytearray, view: memoryview) -> memoryview:
        if crc32(view[blob[-1] :]) != struct.unpack_from("<I", blob, len(blob) - TAIL_BYTES)[0]:
            # The next start finds the damage, and mends it.
            self._on_damage("flash", StoreError("a value in the flash log is damaged"))
            raise OSError("a value in the flash log is damaged")
        return view

    def see(self, blob: bytearray, before: bytes = b"") -> memoryview:
        """`before`, then its data without their head. Valid until a datagram is read or sent.

        For the node's own steps only: an app may read from an interrupt, in the middle of one.
        """
        end = MARGIN_BYTES + len(self.copy(blob, self.scratch[MARGIN_BYTES:]))
        start = MARGIN_BYTES + blob[-1]
        self.scratch[start - len(before) : start] = before
        return self.scratch[start - len(before) : end]

    def load(self, blob: bytearray) -> memoryview:
        """Its data, in new memory."""
        return self.copy(blob, memoryview(bytearray(size_of(blob))))

    def begin_to_apply(self, blob: bytearray) -> memoryview:
        """A command's data, valid until the store reads or writes."""
        position, size = struct.unpack_from(EXTENT, blob, HEAD_BYTES)
        self.end = position + size
        return self.copy(blob, self._store.reader.view)
