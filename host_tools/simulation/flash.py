"""The partition of a board's log: NOR flash in memory, whose writes a power cut can tear."""

from collections.abc import Callable
from random import Random

from host_tools.virtual.hardware.nor import (
    BLOCK_BYTES,
    ERASE_MS,
    PAGE_BYTES,
    PAGE_MS,
    SLOW,
    NorFlash,
)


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


class Partition(NorFlash):
    """A `Flash` as `esp32.Partition` shows it. stall: takes the ms that an operation blocks."""

    def __init__(self, flash: Flash, stall: Callable[[int], None]) -> None:
        self._flash = flash
        self._stall = stall
        self.size = len(flash.data)

    def _erase(self, at: int) -> None:
        self._stall(self._flash.draw_ms(*ERASE_MS))
        self._flash.write(at, b"\xff" * BLOCK_BYTES)

    def _read(self, at: int, buffer: bytearray) -> None:
        buffer[:] = self._flash.data[at : at + len(buffer)]

    def _program(self, at: int, buffer: bytes) -> None:
        size = len(buffer)
        pages = (at + size - 1) // PAGE_BYTES - at // PAGE_BYTES + 1
        self._stall(sum(self._flash.draw_ms(*PAGE_MS) for _ in range(pages)))
        new = int.from_bytes(self._flash.data[at : at + size]) & int.from_bytes(buffer)
        self._flash.write(at, new.to_bytes(size))
