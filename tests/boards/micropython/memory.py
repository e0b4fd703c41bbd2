"""The memory of an ESP32 without PSRAM: one that Python's heap and the radio share.

Python's heap begins with FIRST bytes. When a collection doesn't free enough it takes as much
again as it has, or what is left, and never gives it back; what it has taken the radio lacks. (Seen
on stock MicroPython 1.26.1; py/gc.c, gc_try_add_heap.) This interpreter has all of it in one piece
from the start: `look` finds out what a board's heap would have done by now.
"""

import gc
import os
import time

from tests.boards.micropython import wear

FIRST = int(os.getenv("BOARD_FIRST_HEAP") or 56000)  # 64,000 on real chips other than the ESP32
AREA_SHARE = 43, 42  # what an area takes for the bytes of heap that it gives, tables included
OWN = 4400  # in use at the prompt of a board that has just been switched on
LARGEST = 110592  # bytes in one piece that are left beside the first area
if FIRST > 56000:
    LARGEST += 12288  # A C3 still has that piece when its radio is active (seen on 1.27).
RADIO_WANTS = 38 * 1024  # when it is made
# Of that piece: when it is made, and at the first socket. Both were seen on MicroPython 1.29, whose
# radio takes 7,800 bytes more than that of 1.28.
RADIO_TAKES, JOINING = 18300, 7800
RADIO_LEAST = 10000  # left in that piece: with less it sends nothing
# The most in one piece after a soft reset, if the radio was on (seen on 1.28)
SPLIT_LARGEST = 59392
IS_SPLIT = os.getenv("RAFT_DESK_WIFI") not in (None, "", "0")
# Where Bluetooth's memory is released, the radio begins in another region with that much more.
RELEASED_REGION, RELEASED = 62536, 39200 if os.getenv("BOARD_RELEASED") else 0
ROOM = 1280  # the largest request that a node makes again and again
PSRAM_LEAST = 512 * 1024  # a larger interpreter is a board with PSRAM, whose heap grows into that
# At most, beyond a heap that has grown once (SCARCE_HEAP). What the board doesn't borrow of it
# (firmware/board/memory/heap_loan.py) is taken away then.
SURPLUS = 20480
AREA_EXTRA = 2048  # or 13/512: what an area has beside an allocation that is larger than the heap
# What comes to life with that allocation, such as a list's own object. A loan fills its block to
# the byte, so with these it would seem to take the next larger one.
BESIDE_PIECE = 128
# MicroPython adds this table at 300 names outside its ROM, and every node has more (seen on 1.28).
# This interpreter has other tables, and made them earlier (`know_names` in power_on.py).
NAMES_TABLE = 2272
LOOK_MS = 250  # between two collections to find out what lives, unless the heap is full
FINAL_LOOK_MS = 1000  # the same, once it can't grow any more
# Those collections take a third of the interpreter's time, and a real board doesn't have them.
IS_MEASURED = not os.getenv("BOARD_UNMEASURED")
# To measure what activities allocate: `most` is then that of the present second, at every look, and
# no code leaves the heap (power_on.py).
IS_EXACT = bool(os.getenv("BOARD_EXACT"))
# A chip takes more of its heap than this interpreter does for the same program.
BALLAST = int(os.getenv("BOARD_BALLAST") or 0)


def block_step(size):
    """ESP-IDF hands a large block out in such steps: sixteen to each power of two (tlsf.c)."""
    step = 1
    while size >= 32 * step:
        step *= 2
    return step


class Memory:
    """heap: bytes that Python has. left: in one piece beside it. lives: bytes in use in the heap,
    as last seen, and most: that were ever seen. lent: to the stacks of threads. file: where
    these are written; there what is lent counts as left, or a look would depend on its moment."""

    def __init__(self, file):
        self.heap = FIRST
        self.left = LARGEST
        self._beside = RELEASED  # free in that other region
        self.lives = self.most = self.lent = self._regrown = 0
        self._least_left = 1 << 26
        self.has_radio = self._has_joined = self._has_surplus = False
        self._file = file
        self._looked = time.ticks_ms()
        gc.collect()
        self._base = gc.mem_alloc() - OWN - BALLAST
        self._held = []  # by TCP: [the ticks at which they are freed or None, bytes]
        self._all = gc.mem_alloc() + gc.mem_free() - self._base
        self._names = bytes(NAMES_TABLE)
        # A heap that can't grow raises MemoryError by itself, and to count its bytes takes long.
        self._is_scarce = self._all - 2 * FIRST < SURPLUS
        if self._all >= PSRAM_LEAST:
            self.left = self._all - FIRST
        self._tell()

    def look(self):
        """Let the heap grow if what lives has outgrown it."""
        if self._held:
            self._release()
        if self._has_surplus:
            self._take_surplus()
        # A collection always finds room in a heap that has taken a part of the PSRAM.
        is_final = self._is_scarce and self.heap > FIRST or self.heap >= PSRAM_LEAST
        pause_ms = FINAL_LOOK_MS if is_final else LOOK_MS
        is_due = IS_MEASURED and time.ticks_diff(time.ticks_ms(), self._looked) >= pause_ms
        if IS_EXACT:
            self._measure_second()
        elif is_due or not is_final and self.used() + ROOM > self.heap:
            self._measure()

    def _measure_second(self):
        if time.ticks_ms() // 1000 != self._looked // 1000:
            self.most = 0
        self._measure()

    def hold(self, size):
        """Take that much of the radio's memory. Returns a list, whose first item says how long."""
        self._held.append([None, size])
        self.left -= size
        self._tell()
        return self._held[-1]

    def _release(self):
        """A deaf radio receives no acknowledgement, so TCP keeps what has made it deaf."""
        now = time.ticks_ms()
        for held in self._held:
            if held[0] is not None and time.ticks_diff(now, held[0]) >= 0 and not self._is_deaf():
                self._held.remove(held)
                self.left += held[1]
                return self._tell()

    def _measure(self, is_one_piece=False):
        """is_one_piece: what is new was one allocation, if it is larger than the heap."""
        gc.collect()
        self._looked = time.ticks_ms()
        before, self.lives = self.lives, self.used()
        largest = max(0, self.lives - before - BESIDE_PIECE) * is_one_piece
        self.most = max(self.most, self.lives)
        while self.lives + ROOM > self.heap and self._fitting() > AREA_EXTRA:
            more, of = AREA_SHARE
            needed = largest + max(AREA_EXTRA, largest * 13 // 512)
            area = min(max(self.heap * more // of, needed), self._fitting())
            largest = 0
            self.left -= area + -area % block_step(area)
            is_first = self.heap == FIRST
            self.heap += area * of // more
            self._regrown += area * of // more * (not is_first)
            if is_first and self._is_scarce:
                self._take_surplus()
        self._tell()

    def _take_surplus(self):
        """Leave the program no more than the heap has now."""
        size = max(0, self._all - max(self.heap, 2 * FIRST))
        try:
            self._surplus = bytes(size)
        except MemoryError:  # the allocation that made the heap grow is still in the way
            self._has_surplus = True
            return
        self._has_surplus = False
        self._base += size
        self._all -= size

    def left_now(self):
        """`left`, after the heap has grown if it has to."""
        if self.heap == FIRST or self.used() + ROOM > self.heap:
            self._measure(True)  # board/memory/heap_loan.py asks before and after its allocation
        return self.left

    def info(self):
        """As `esp32.idf_heap_info`."""
        self._release()
        free = self.left_now()
        beside = [(RELEASED_REGION,) + (self._beside,) * 3] if RELEASED else []
        return beside + [(LARGEST, free, self._largest(), free)]

    def _fitting(self):
        return max(0, self.left - self.left % block_step(self.left))

    def _largest(self):
        is_split = IS_SPLIT and self._all < PSRAM_LEAST
        return min(self._fitting(), SPLIT_LARGEST) if is_split else self._fitting()

    def used(self):
        """Bytes that the program has, garbage included."""
        return gc.mem_alloc() - self._base

    def free(self):
        """As `gc.mem_free` on a board, which counts the largest piece beside the heap too."""
        if self._all >= PSRAM_LEAST:
            return gc.mem_free()
        return self.heap - self.used() + self._largest()

    def _tell(self):
        self._file.seek(0)
        left = self.left + self._beside + self.lent
        self._least_left = min(self._least_left, left)
        self._file.write(
            "%8d %8d %8d %8d %8d" % (self.heap, left, self.lives, self.most, self._all)
        )
        self._file.write(" %8d %8d" % (self._least_left, self._regrown))
        self._file.write(" %8d %8d %8d %8d\n" % tuple(wear.counts))
        self._file.flush()

    def make_radio(self):
        """Raises OSError where there is no memory for it."""
        self.look()
        if self.has_radio:
            return
        if self.left + self._beside < RADIO_WANTS:
            raise OSError("WiFi Out of Memory")
        self.has_radio = True
        self._take(RADIO_TAKES)

    def join(self):
        if self.has_radio and not self._has_joined:
            self._has_joined = True
            self._take(JOINING)

    def _take(self, size):
        if RELEASED:
            self._beside -= size
        else:
            self.left -= size
        self._tell()

    def is_deaf(self):
        """Whether the radio has too little to send and hear."""
        self.look()
        return self._is_deaf()

    def _is_deaf(self):
        return self.left + self._beside < RADIO_LEAST
