"""A board in a world whose free heap is cut into pieces of at most 304 bytes once its node is open.

Run in place of in_world.py. Every 20th block of the heap is occupied as soon as it is free.
A board needs only 256 bytes, but this interpreter's cipher takes 304 (small_aes.py).
"""

import gc
import sys

PROJECT = __file__[: __file__.rindex("/tests/")]
sys.path[:] = [PROJECT, ".frozen"]
POWER_ON = "tests.boards.micropython.power_on"
BLOCK_BYTES, PIECE_BYTES = 16, 304
EVERY_MS = 500
MAX_CUTS = 8
SPARE_MODULES = 16

sys.modules[POWER_ON] = sys  # not yet
from tests.boards.micropython import in_world  # noqa: E402

del sys.modules[POWER_ON]

from tests.boards.micropython import sockets  # noqa: E402
from tests.boards.micropython.memory import Memory  # noqa: E402

world = in_world.world
wedges = [None] * 768
count = due_ms = 0


def cut():
    global count
    memory, before = sockets.memory, count
    gc.collect()
    gc.disable()
    try:
        while True:
            block = object()  # whose hash is its address
            if hash(block) // BLOCK_BYTES % (1 + PIECE_BYTES // BLOCK_BYTES) == 0:
                wedges[count] = block
                count += 1
    except MemoryError:
        gc.enable()
    memory._base += BLOCK_BYTES * (count - before)
    gc.collect()


def has_longer_piece():
    try:
        bytearray(PIECE_BYTES + 1)
    except MemoryError:
        return False
    return True


def widen_modules():
    """The imitated hardware fills `sys.modules`, which would then need a large piece."""
    for number in range(SPARE_MODULES):
        sys.modules[number] = sys
    for number in range(SPARE_MODULES):
        del sys.modules[number]


def cut_completely():
    """Repeat `cut`: a stale pointer on the stack can keep garbage alive through one collection."""
    widen_modules()
    for _ in range(MAX_CUTS):
        cut()
        if not has_longer_piece():
            print("the heap is cut")
            return


def run_until(time, plain=world.run_until):
    global due_ms
    if len(world.queue.waiting) >= 2 and world.now >= due_ms:  # it listens at both ports
        is_first, due_ms = not due_ms, world.now + EVERY_MS
        (cut_completely if is_first else cut)()
    plain(time)


world.run_until = run_until
# The wedges aren't the node's: they get the interpreter's surplus, and aren't counted.
Memory._take_surplus = lambda memory: None

import tests.boards.micropython.power_on  # noqa: E402, F401
