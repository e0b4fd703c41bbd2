"""NOR flash as `esp32.Partition` shows it. A subclass stores the bytes."""

BLOCK_BYTES = 4096  # an erase sector
PAGE_BYTES = 256  # what a chip programs at a time
PAGE_MS = (1, 5)  # what that takes as a rule, and at most
ERASE_MS = (45, 300)
SLOW = 32  # one operation in so many takes longer than usual
TYPE_APP, TYPE_DATA = 0, 1
INVALID_SIZE = -0x104

_INIT, _DEINIT, _SYNC, _BLOCK_COUNT, _BLOCK_SIZE, _ERASE = 1, 2, 3, 4, 5, 6


class NorFlash:
    """start, size: its place in the chip, in bytes. kind: (type, subtype); by default the log's."""

    label, kind = "raft", (TYPE_DATA, 0x40)
    start = size = 0

    def info(self) -> tuple:
        """(type, subtype, offset, bytes, label, encrypted)"""
        return self.kind + (self.start, self.size, self.label, False)

    def ioctl(self, op: int, arg: int):
        """As in a block device of MicroPython: 4 counts blocks, 5 is their size, 6 erases one."""
        if op == _BLOCK_COUNT:
            return self.size // BLOCK_BYTES
        if op == _BLOCK_SIZE:
            return BLOCK_BYTES
        if op == _ERASE:
            self._erase(self._at(arg, 0, BLOCK_BYTES))
        elif op not in (_INIT, _DEINIT, _SYNC):
            return None
        return 0

    def readblocks(self, block: int, buf, offset: int = 0) -> None:
        self._read(self._at(block, offset, len(buf)), buf)

    def writeblocks(self, block: int, buf, offset: int | None = None) -> None:
        """Without an offset, the blocks are erased first."""
        if offset is None:
            for erased in range(block, block + (len(buf) + BLOCK_BYTES - 1) // BLOCK_BYTES):
                self.ioctl(_ERASE, erased)
        self._program(self._at(block, offset or 0, len(buf)), buf)

    def _at(self, block: int, offset: int, length: int) -> int:
        at = block * BLOCK_BYTES + offset
        if block < 0 or offset < 0 or at + length > self.size:
            raise OSError(
                INVALID_SIZE,
                "%d bytes at offset %d of block %d are not within the flash of %d bytes"
                % (length, offset, block, self.size),
            )
        return at

    def _read(self, at: int, buf) -> None:
        raise NotImplementedError

    def _erase(self, at: int) -> None:
        """Set all bits of the block that starts there."""
        raise NotImplementedError

    def _program(self, at: int, buf) -> None:
        """Clear the bits that are 0 in `buf`."""
        raise NotImplementedError
