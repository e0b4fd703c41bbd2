"""Firmware as MicroPython has it for its ESP32 boards, but small.

The format is ESP-IDF's, "App Image Format":
https://docs.espressif.com/projects/esp-idf/en/stable/esp32/api-reference/system/app_image_format.html
"""

import hashlib
import random
import struct
from collections.abc import Sequence
from functools import reduce
from operator import xor

from host_tools.config.boards import FIRMWARE_OFFSETS
from host_tools.config.partitions import APP, DATA, FAT, NVS, Partition
from host_tools.device.images import firmware_image, partition_table
from tests.boards.rom import CHECKSUM_SEED, CHIPS, REACHED_BYTES, Flash

APP_OFFSET = 0x10000
LOAD_ADDRESS = 0x3FFB0000
# As in stock images for the ESP32: the ranges that Bluetooth reserves, and its controller's list
BLUETOOTH_TABLES = bytes.fromhex(
    "e0e6fa3f 10fffa3f 28dbfb3f 5cdbfb3f 0080fb3f 209afb3f 0000fb3f 8863fb3f"
    "03000000 e0e6fa3f 10fffa3f 03000000 0000fb3f"
)
SMALL = 1024  # bytes
# What stock firmware says of the size of the flash (sdkconfig.base and sdkconfig.board of
# MicroPython's boards); that for the ESP32-S3 says as much from 1.26 on.
STATED_MB = 4
STATED_MB_S3 = 8
FAST = 0xF  # beside it: 80 MHz
STOCK_TABLE = (
    Partition("nvs", DATA, NVS, 0x9000, 0x6000),
    Partition("factory", APP, 0x00, APP_OFFSET, 0x1F0000),
    Partition("vfs", DATA, FAT, 0x200000, 0x200000),
)
LATER_STOCK_TABLE = STOCK_TABLE[:2]  # from 1.26 on, MicroPython adds `vfs` when it starts


def description(name: str, version: str, idf: str) -> bytes:
    """What an application says of itself."""
    texts = version, name, "12:00:00", "Jan  1 2026", idf
    return firmware_image.FORMAT.pack(
        firmware_image.DESCRIPTION_MAGIC, *(text.encode() for text in texts)
    )


def image(
    chip: str,
    size: int,
    seed: int = 1,
    text: bytes = b"",
    stated_mb: int = STATED_MB,
    says: bytes = b"",
) -> bytes:
    """A whole image of one segment of `size` bytes (a multiple of 4), half of it random.

    text: is in it. stated_mb: the size of the flash, as it says. says: its description.
    """
    dice = random.Random(seed)
    segment = (says + dice.randbytes(size // 2) + text).ljust(size, b"\0")
    header = struct.pack(
        "<BBBBI", 0xE9, 1, 2, (stated_mb.bit_length() - 1) << 4 | FAST, LOAD_ADDRESS
    )
    header += struct.pack("<B3xHBHH4xB", 0xEE, CHIPS[chip].id, 0, 0, 0xFFFF, 1)
    body = header + struct.pack("<II", LOAD_ADDRESS, size) + segment
    body += bytes(15 - len(body) % 16)  # so that the checksum is the last of 16 bytes
    body += bytes((reduce(xor, segment, CHECKSUM_SEED),))
    return body + hashlib.sha256(body).digest()


def firmware(
    chip: str,
    offset: int,
    size: int = 60_000,
    seed: int = 1,
    text: bytes = b"",
    stated_mb: int | None = None,
) -> bytes:
    """Boot loader, table and application in one file, which goes to `offset` of the flash.

    text: is in the application. stated_mb: the size of the flash, as the boot loader says; None for
    what MicroPython 1.25 says.
    """
    stated_mb = stated_mb or (STATED_MB_S3 if chip == "esp32s3" else STATED_MB)
    boot = image(chip, 12_000, seed + 100, stated_mb=stated_mb).ljust(
        partition_table.OFFSET - offset, b"\xff"
    )
    table = boot + partition_table.encode(STOCK_TABLE)
    return table.ljust(APP_OFFSET - offset, b"\xff") + image(chip, size, seed, text, says=STOCK)


def install(flash: Flash, chip: str, partitions: Sequence[Partition], says: bytes = b"") -> None:
    """Program the least that starts, into erased flash; an application if there is a place.

    says: its description; MicroPython's, if it is empty.
    """
    stated_mb = min(flash.size, REACHED_BYTES) >> 20
    flash.program(FIRMWARE_OFFSETS[chip], image(chip, SMALL, stated_mb=stated_mb))
    flash.program(partition_table.OFFSET, partition_table.encode(partitions))
    for partition in partitions:
        if partition.type == APP:
            flash.program(partition.offset, image(chip, SMALL, says=says or STOCK))


# Stock images have neither a name nor a version there, only among the texts that follow.
STOCK = description("", "", "v5.4.1") + bytes(200) + b"MicroPython v1.25.0\0"
