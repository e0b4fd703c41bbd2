"""Lets Python's heap grow by no more than leaves TLS its memory. Loaded for the start only.

MicroPython doubles a full heap out of ESP-IDF's largest free block, and that leaves too little for
a handshake. If the block is smaller, it takes just that (py/gc.c, gc_try_add_heap). So the heap is
made to grow now, while the stack of a thread occupies the rest of the block.
"""

import _thread
import gc

import esp32

TLS_BYTES = 62000  # that ESP-IDF keeps: 33 KB for a handshake, 6 for its thread, and the radio's
LEAST_BYTES = 8192  # of a stack, and of an area that is worth it
PIECE_BYTES = 512


def grow():
    """Grow the heap. Returns an object in the new area, or None if the heap was left as it is.

    The caller must keep that object, because MicroPython gives back an area that is empty.
    """
    free, largest = _left()
    more = free - TLS_BYTES
    if not LEAST_BYTES <= more <= largest - LEAST_BYTES:
        return None
    held = _thread.allocate_lock()
    held.acquire()
    usual = _thread.stack_size(largest - more)
    try:
        _thread.start_new_thread(held.acquire, ())
        free = _left()[0]
        pieces: list = []
        while free - _left()[0] < LEAST_BYTES:
            pieces = [pieces, bytearray(PIECE_BYTES)]
        return bytearray(PIECE_BYTES)
    except (OSError, MemoryError):
        return None
    finally:
        _thread.stack_size(usual)
        held.release()
        pieces = []
        gc.collect()


def _left() -> tuple:
    """ESP-IDF's free bytes, and its largest free block."""
    regions = esp32.idf_heap_info(esp32.HEAP_DATA)
    return sum([region[1] for region in regions]), max([region[2] for region in regions])
