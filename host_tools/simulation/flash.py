"""The partition of a board's log: NOR flash in memory, whose writes a power cut can tear."""

from collections.abc import Callable
from random import Random

from host_tools.virtual.flash import BLOCK_BYTES, ERASE_MS, PAGE_BYTES, PAGE_MS

SLOW = 32  # one operation in so many takes longer than usual
_BLOCK_COUNT, _BLOCK_SIZE, _ERASE = 4, 5, 6


class Flash:
    """data: its contents.

    on_tear: if it is set, a write is left half done, and calls it. whole_writes: come before that.
    """

    def __init__(self, kb: int, random: Random) -> None:
        self.data = bytearray(b"\xff" * (1024 * kb))
        self.on_tear: Callable[[], None] | None = None
        self.whole_writes = 0
        self._random = random

    def wipe(self) -> None:
        self.data[:] = b"\xff" * len(self.data)

    def write(self, at: int, new: bytes) -> None:
        if not self.on_tear or self.whole_writes:
            self.whole_writes = max(0, self.whole_writes - 1)
            self.data[at : at + len(new)] = new
            return
        # Pages are written in turn; of the one under way, any bits may have changed.
        whole = self._random.randrange(len(new))
        torn = new[whole : whole + PAGE_BYTES - (at + whole) % PAGE_BYTES]
        self.data[at : at + whole] = new[:whole]
        for i, byte in enumerate(torn, at + whole):
            self.data[i] ^= (self.data[i] ^ byte) & self._random.getrandbits(8)
        self.on_tear()

    def draw_ms(self, usual: int, longest: int) -> int:
        return usual if self._random.randrange(SLOW) else self._random.randint(usual, longest)


class Partition:
    """A `Flash` as `esp32.Partition` shows it. stall: takes the ms that an operation blocks."""

    def __init__(self, flash: Flash, stall: Callable[[int], None]) -> None:
        self._flash = flash
        self._stall = stall

    def ioctl(self, op: int, argument: int) -> int:
        if op == _BLOCK_COUNT:
            return len(self._flash.data) // BLOCK_BYTES
        if op == _BLOCK_SIZE:
            return BLOCK_BYTES
        if op == _ERASE:
            self._stall(self._flash.draw_ms(*ERASE_MS))
            self._flash.write(argument * BLOCK_BYTES, b"\xff" * BLOCK_BYTES)
        return 0

    def readblocks(self, block: int, buffer: bytearray, offset: int = 0) -> None:
        at = block * BLOCK_BYTES + offset
        buffer[:] = self._flash.data[at : at + len(buffer)]

    def writeblocks(self, block: int, buffer: bytes, offset: int) -> None:
        at, size = block * BLOCK_BYTES + offset, len(buffer)
        pages = (at + size - 1) // PAGE_BYTES - at // PAGE_BYTES + 1
        self._stall(sum(self._flash.draw_ms(*PAGE_MS) for _ in range(pages)))
        # Programming only clears bits.
        new = int.from_bytes(self._flash.data[at : at + size]) & int.from_bytes(buffer)
        self._flash.write(at, new.to_bytes(size))
