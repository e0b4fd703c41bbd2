"""Flash in a file, with the semantics of NOR flash."""

import os
import sys
import time

from host_tools.virtual.hardware.nor import (
    BLOCK_BYTES,
    ERASE_MS,
    PAGE_BYTES,
    PAGE_MS,
    SLOW,
    NorFlash,
)
from host_tools.virtual.system import sync

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.storage.last_write import LastWrite

# Ready: for what its chip does, a board needs no memory
_ERASED = b"\xff" * BLOCK_BYTES

if sys.implementation.name == "micropython" or sys.platform == "win32":
    _old = bytearray(PAGE_BYTES)

    def _read_at(file, buf, at):
        file.seek(at)
        return file.readinto(buf)

    def _write_at(file, buf, at):
        file.seek(at)
        return file.write(buf)

    def _is_erased(file, length, at):
        for done in range(0, length, PAGE_BYTES):
            old = memoryview(_old)[: min(length - done, PAGE_BYTES)]
            if old != memoryview(_ERASED)[: _read_at(file, old, at + done)]:
                return False
        return True
else:  # one system call each: a write waits for all of them

    def _read_at(file, buf, at):
        return os.preadv(file.fileno(), (buf,), at)

    def _write_at(file, buf, at):
        return os.pwrite(file.fileno(), buf, at)

    def _is_erased(file, length, at):
        return os.pread(file.fileno(), length, at) == b"\xff" * length


class Flash(NorFlash):
    """The flash of the file at `path` (str): a block device as `esp32.Partition` is one.

    start, size: the part of the file that it is (bytes); all of it if no size is given.

    Erasing sets a block to 0xFF, and programming clears bits. A byte that isn't erased can only
    be set to zero, as the log's journal does before an erase. Any other value raises OSError,
    because a chip would spoil it. All is on the disk when a call returns. Raises OSError
    if the file can't be used. slow: whether the process stands still for as long as with a
    board's flash, and `kill -9` meanwhile leaves what a power cut would: some bits of the page
    or block under way are new.

    disk_error: the type of what a failure of the disk raises. last_write: None, or checks that
    `path` still names the file that takes the writes.
    """

    disk_error: "type[Exception]" = OSError
    last_write: "LastWrite | None" = None

    def __init__(self, path, slow=False, start=0, size=None):
        self.path = path
        self.slow = slow
        self.start = start
        self.size = size or os.stat(path)[6]
        if self.size == 0 or self.size % BLOCK_BYTES:
            raise OSError(
                "%s has %d bytes, and no whole number of blocks of %d: delete it, and the log "
                "in it, to start with an erased one" % (path, self.size, BLOCK_BYTES)
            )
        self._file = open(path, "r+b", buffering=0)  # noqa: SIM115 - stays open

    def _erase(self, at):
        self._write(at, _ERASED, BLOCK_BYTES, ERASE_MS)

    def _program(self, at, buf):
        try:
            is_erased = _is_erased(self._file, len(buf), self.start + at)
        except OSError as e:
            raise self._failed("read", e)
        if not is_erased:
            self._check_overwrite(at, buf)
        self._write(at, buf, PAGE_BYTES, PAGE_MS)

    def rewrite(self, block: int) -> None:
        """Write what the block holds once more (raft/storage/last_write.py)."""
        data = bytearray(BLOCK_BYTES)
        self.readblocks(block, data)
        self._write(block * BLOCK_BYTES, data, BLOCK_BYTES, PAGE_MS)

    def close(self):
        self._file.close()

    def _check_overwrite(self, at: int, new: bytes) -> None:
        old = bytearray(len(new))
        self._read(at, old)
        for i, byte in enumerate(old):
            if byte != 0xFF and new[i]:
                block, offset = divmod(at + i, BLOCK_BYTES)
                raise OSError(
                    "programmed onto bytes that are not erased: offset 0x%x (block %d, byte %d) "
                    "holds 0x%02x" % (at + i, block, offset, byte)
                )

    def _failed(self, verb: str, cause: object) -> Exception:
        return self.disk_error("%s can't be %s: check its disk (%s)" % (self.path, verb, cause))

    def _read(self, at, buf):
        try:
            if _read_at(self._file, buf, self.start + at) != len(buf):
                raise OSError("the file has become shorter")
        except OSError as e:
            raise self._failed("read", e)

    def _write(self, at, buf, step, step_ms):
        """step: the bytes that change at a time, where the chip is slow; step_ms: how long."""
        if self.last_write:
            self.last_write.check()
        try:
            if self.slow:
                view, start, end = memoryview(buf), at, at + len(buf)
                while start < end:
                    after = min(end, (start // step + 1) * step)
                    self._change(start, view[start - at : after - at], step_ms)
                    start = after
            else:
                self._put(at, buf)
            sync(self._file)
        except OSError as e:
            raise self._failed("written", e)
        if self.last_write:
            self.last_write.record(self.path, self.start + at, bytes(buf))

    def _change(self, at, new, step_ms):
        old = bytearray(len(new))
        self._read(at, old)
        self._put(at, _torn(old, new))
        time.sleep(_draw_ms(step_ms) / 1000)
        self._put(at, new)

    def _put(self, at, buf):
        if _write_at(self._file, buf, self.start + at) != len(buf):
            raise OSError("the disk is full")


def _torn(old, new):
    """What `old` is on its way to `new`: of the bits that differ, few, half or most are new."""
    size = len(new)
    a, b, c = [int.from_bytes(os.urandom(size), "little") for _ in range(3)]
    chosen = (a & b & c, a, a | b | c)[os.urandom(1)[0] % 3]
    before, after = int.from_bytes(old, "little"), int.from_bytes(new, "little")
    return (before ^ ((before ^ after) & chosen)).to_bytes(size, "little")


def _draw_ms(step_ms):
    usual, longest = step_ms
    dice, share = os.urandom(2)
    if dice % SLOW:
        return usual
    return usual + (longest - usual) * share / 255
