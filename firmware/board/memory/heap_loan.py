"""Sets the size of the heap: by a loan from the radio, or in PSRAM. Loaded for the start only.

MicroPython doubles a full heap, and the next time takes all that the radio has. But if one
allocation is larger than the heap, the new area gets that size (py/gc.c, gc_try_add_heap). So a
board with a large app makes such an allocation before its heap has grown. A radio with fewer
buffers drops more datagrams in a burst, which costs less than a heap that runs out.
"""

import gc

import esp32
import machine

from raft.interpreter import GROWN_BYTES, HAS_PSRAM, enlarge_heap
from raft.limits import BLOCK_STEP, RADIO_BYTES, area_in

JOINING_BYTES = 7800  # that ESP-IDF takes after this moment: to join, and for the sockets
RELEASED_REGION_BYTES = 62536  # which ESP-IDF's heap has where Bluetooth's memory was released
HALVINGS = 24
ANCHOR_ITEMS = 8  # MicroPython takes an area for empty if only its first 16 bytes are in use


def size_heap(settings: dict, wifi) -> list | None:
    """Add the plan's gain and loan to the heap, as far as the radio can spare them.

    Returns an object in the new area, or None if there is none. The caller must keep that object,
    because MicroPython gives back an area that is empty.
    """
    if HAS_PSRAM:
        return _widen()
    wanted, gain = _bytes(settings, "heap_loan"), _bytes(settings, "heap_gain")
    if RELEASED_REGION_BYTES in [region[0] for region in esp32.idf_heap_info(esp32.HEAP_DATA)]:
        from board.memory.no_bluetooth import refuse_bluetooth

        refuse_bluetooth()
        wifi.facts["released"] = 1
        wanted += gain
    elif gain:  # it was flashed with a stock image after its deployment
        wifi.events("no_loan", bytes=gain)
    return _borrow(wanted, max(RADIO_BYTES, _bytes(settings, "radio_bytes")), wifi)


def _bytes(settings: dict, key: str) -> int:
    """The configuration hasn't been checked yet."""
    return settings[key] if isinstance(settings.get(key), int) else 0


def _borrow(wanted: int, kept: int, wifi) -> list | None:
    """kept: the bytes that the radio needs once the node runs."""
    gc.collect()
    largest = _largest()
    free = sum([region[1] for region in esp32.idf_heap_info(esp32.HEAP_DATA)])
    heap = gc.mem_alloc() + gc.mem_free() - largest
    block = min(largest, free - JOINING_BYTES - kept) // BLOCK_STEP * BLOCK_STEP
    loan = min(wanted, area_in(block) - GROWN_BYTES // 2)
    if loan < wanted and machine.reset_cause() == machine.SOFT_RESET:
        _reset(wifi.events)
    anchor = None
    if loan > 0 and heap <= GROWN_BYTES * 3 // 4:  # else it has grown already, for a large boot.py
        anchor = _add_area(heap + loan)
    loan = loan if anchor else 0
    enlarge_heap(loan)
    if loan < wanted:
        wifi.facts["unlent"] = wanted - loan
        wifi.events("no_loan", bytes=wanted - loan)
    return anchor


def _reset(events) -> None:
    """A soft reset keeps the allocations of the radio and of lwIP, and they split the block that
    the heap grows into. Only a hard reset frees them."""
    from board import versions
    from board.supervision import halt

    folder, state, other, mark = versions.now()
    if state == versions.TRIED:  # this start must not count as its trial
        versions.note(folder, versions.NEW, other, mark)
    events("heal", cause="soft_reset", action="restart")
    halt.end_well()
    machine.reset()


def _widen() -> list | None:
    """Give the heap a quarter of the PSRAM. Returns the same as `size_heap`.

    That heap starts as small as any other, and grows only when a collection frees too little. It
    would be full, and be collected in the middle of a write, long before an idle moment comes.
    """
    return _add_area(gc.mem_free() // 4)


def _add_area(size: int) -> list | None:
    largest = _largest()
    try:
        anchor = [None] * (size // 4)
    except MemoryError:
        return None
    has_grown = _largest() < largest
    del anchor[ANCHOR_ITEMS + HALVINGS :]
    while len(anchor) > ANCHOR_ITEMS:
        anchor.pop()  # each halves the list's room, in place
    return anchor if has_grown else None


def _largest() -> int:
    return max([region[2] for region in esp32.idf_heap_info(esp32.HEAP_DATA)])
