"""Releases the 39 KB of RAM that an ESP32's image reserves for Bluetooth (manual/limits.md).

ESP-IDF does that at run time in `esp_bt_controller_mem_release`, which MicroPython doesn't expose.
Changing two tables in the application's data has the same effect. They are defined in
components/bt/controller/esp32/bt.c.

An image is written unchanged if it is signed, is for another chip or for PSRAM, or doesn't have
each table exactly once.
"""

import hashlib
import struct

from host_tools.device.images import firmware_image

CHIP = "esp32"
REGION_BYTES = 62_536  # of the heap region that only a released board has (memory/heap_loan.py)
RELEASED = "Bluetooth's 39 KB of RAM were released; `keep_bluetooth = true` and `up` undo that"

DATA_ADDRESSES = range(0x3F400000, 0x40000000)  # code lies above
SEGMENT_HEADER_BYTES = 8
DIGEST_BYTES = 32


def _words(*words: int) -> bytes:
    return struct.pack(f"<{len(words)}I", *words)


# Each table as it is in a stock image, and its replacement
TABLES = {
    # The ranges that the heap must leave alone. They need distinct starts, so the three large ones
    # become slices of the small one.
    _words(
        0x3FFAE6E0, 0x3FFAFF10, 0x3FFBDB28, 0x3FFBDB5C,
        0x3FFB8000, 0x3FFB9A20, 0x3FFB0000, 0x3FFB6388,
    ): _words(
        0x3FFBDB28, 0x3FFBDB2C, 0x3FFBDB34, 0x3FFBDB5C,
        0x3FFBDB2C, 0x3FFBDB30, 0x3FFBDB30, 0x3FFBDB34,
    ),
    # The controller's own list. With mode 0 it refuses to start, and can't overwrite the heap.
    _words(3, 0x3FFAE6E0, 0x3FFAFF10, 3, 0x3FFB0000):
        _words(0, 0x3FFAE6E0, 0x3FFAFF10, 3, 0x3FFB0000),
}  # fmt: skip


def is_released(application: bytes) -> bool:
    return all(table in application for table in TABLES.values())


def release(application: bytes) -> bytes:
    """The application's image with the memory released, or unchanged if that isn't certain to work.

    It stays unchanged if it is for another chip or for PSRAM, if it is damaged or signed, or if a
    table doesn't occur exactly once, in a data segment.
    """
    from esptool.bin_image import LoadFirmwareImage  # See firmware_image.py.

    is_plain = firmware_image.chip(application) == CHIP and not firmware_image.variant(application)
    if not is_plain or not firmware_image.is_whole(application, CHIP):
        return application
    image = LoadFirmwareImage(CHIP, application)
    last = image.segments[-1]
    # The checksum is the last byte of the 16-byte block in which the segments end.
    end = (last.file_offs + SEGMENT_HEADER_BYTES + len(last.data) | 15) + 1
    is_signed = bool(application[end + DIGEST_BYTES * image.append_digest :].strip(b"\xff"))
    data = [segment.data for segment in image.segments if segment.addr in DATA_ADDRESSES]
    if is_signed or not all(
        application.count(table) == 1 and any(table in segment for segment in data)
        for table in TABLES
    ):
        return application
    changed = bytearray(application)
    for table, replacement in TABLES.items():
        changed = changed.replace(table, replacement)
    changed[end - 1] = LoadFirmwareImage(CHIP, bytes(changed)).calculate_checksum()
    if image.append_digest:
        changed[end : end + DIGEST_BYTES] = hashlib.sha256(changed[:end]).digest()
    return bytes(changed)
