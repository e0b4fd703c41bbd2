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
RADIO_WANTS = 38 * 1024  # when it is made
# Of that piece, with a node's sockets: 19 KB as seen on MicroPython 1.28, and 10 KB more for the
# channel state information that 1.29 switches on
RADIO_TAKES = (19 + 10) * 1024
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
AREA_EXTRA = 2048  # that an area has beside an allocation which is larger than the heap
# MicroPython adds this table at 300 names outside its ROM, and every node has more (seen on 1.28).
# This interpreter has other tables, and made them earlier (`know_names` in power_on.py).
NAMES_TABLE = 2272
LOOK_MS = 250  # between two collections to find out what lives, unless the heap is full
FINAL_LOOK_MS = 1000  # the same, once it can't grow any more
# Those collections take a third of the interpreter's time, and a real board doesn't have them.
IS_MEASURED = not os.getenv("BOARD_UNMEASURED")


class Memory:
    """heap: bytes that Python has. left: in one piece beside it. lives: bytes in use in the heap,
    as last seen, and most: that were ever seen. lent: to the stacks of threads. file: where
    these are written; there what is lent counts as left, or a look would depend on its moment."""

    def __init__(self, file):
        self.heap = FIRST
        self.left = LARGEST
        self._beside = RELEASED  # free in that other region
        self.lives = self.most = self.lent = 0
        self.has_radio = self._has_surplus = False
        self._file = file
        self._looked = time.ticks_ms()
        gc.collect()
        self._base = gc.mem_alloc() - OWN
        self._all = gc.mem_alloc() + gc.mem_free() - self._base
        self._names = bytes(NAMES_TABLE)
        # A heap that can't grow raises MemoryError by itself, and to count its bytes takes long.
        self._is_scarce = self._all - 2 * FIRST < SURPLUS
        if self._all >= PSRAM_LEAST:
            self.left = self._all - FIRST
        self._tell()

    def look(self):
        """Let the heap grow if what lives has outgrown it."""
        if self._has_surplus:
            self._take_surplus()
        # A collection always finds room in a heap that has taken a part of the PSRAM.
        is_final = self._is_scarce and self.heap > FIRST or self.heap >= PSRAM_LEAST
        pause_ms = FINAL_LOOK_MS if is_final else LOOK_MS
        is_due = IS_MEASURED and time.ticks_diff(time.ticks_ms(), self._looked) >= pause_ms
        if is_due or not is_final and self.used() + ROOM > self.heap:
            self._measure()

    def _measure(self, is_one_piece=False):
        """is_one_piece: what is new was one allocation, if it is larger than the heap."""
        gc.collect()
        self._looked = time.ticks_ms()
        before, self.lives = self.lives, self.used()
        largest = (self.lives - before) * is_one_piece
        self.most = max(self.most, self.lives)
        while self.lives + ROOM > self.heap and self.left > ROOM:
            more, of = AREA_SHARE
            area = min(max(self.heap * more // of, largest + AREA_EXTRA), self.left)
            largest = 0
            self.left -= area
            is_first = self.heap == FIRST
            self.heap += area * of // more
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
        free = self.left_now()
        beside = [(RELEASED_REGION,) + (self._beside,) * 3] if RELEASED else []
        return beside + [(LARGEST, free, self._largest(), free)]

    def _largest(self):
        return min(self.left, SPLIT_LARGEST) if IS_SPLIT and self._all < PSRAM_LEAST else self.left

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
        told = self.heap, self.left + self._beside + self.lent, self.lives, self.most, self._all
        self._file.write("%8d %8d %8d %8d %8d" % told)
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
        if RELEASED:
            self._beside -= RADIO_TAKES
        else:
            self.left -= RADIO_TAKES
        self._tell()

    def is_deaf(self):
        """Whether the radio has too little to send and hear."""
        self.look()
        return self.left + self._beside < RADIO_LEAST
