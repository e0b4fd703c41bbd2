"""What a file is that is taken for firmware.

MicroPython's .bin for a board has boot loader, partition table and application in it, from where
the ROM of its chip looks for the first. Beside it people have a lot else of the same name.
"""

import struct

from host_tools.config.boards import FIRMWARE_OFFSETS, SPIRAM, SPIRAM_OCT
from host_tools.config.partitions import APP, SECTOR_BYTES
from host_tools.device.images import partition_table

# ESP-IDF's "App Image Format": the first byte, and where the extended header names the chip. An
# ESP8266's has no such header, but the address of its first segment, which lies in RAM.
MAGIC = b"\xe9"
CHIP_ID = slice(12, 14)
FIRST_ADDRESS = slice(8, 12)
ESP8266_RAM = range(0x3FFE8000, 0x40110000)

GIVE = "give MicroPython's .bin for this board"
ARCHIVE = "an archive, which has to be unpacked"
# How other files begin, and what they are
OTHERS = {
    b"PK": ARCHIVE,
    b"\x1f\x8b": ARCHIVE,
    b"BZh": ARCHIVE,
    b"\xfd7zXZ": ARCHIVE,
    b"7z\xbc\xaf": ARCHIVE,
    b"Rar!": ARCHIVE,
    b"\x28\xb5\x2f\xfd": ARCHIVE,
    b"UF2\n": "a .uf2, which is for boards that appear as a USB drive",
    b"\x7fELF": "an .elf, which is for debuggers",
}
# What MicroPython's generic builds for PSRAM have in their `sys.implementation._machine`
VARIANT_NAMES = {b"module with Octal-SPIRAM": SPIRAM_OCT, b"ESP32 module with SPIRAM": SPIRAM}
TEXT_BYTES = 64  # so many without a control character are a text, or the beginning of one


def chip(image: bytes) -> str:
    """What an image is for, as in board.toml."""
    from esptool import CHIP_DEFS  # It takes long to import, and simulations don't need it.

    if int.from_bytes(image[FIRST_ADDRESS], "little") in ESP8266_RAM:
        return "esp8266"
    number = int.from_bytes(image[CHIP_ID], "little")
    names = (name for name, rom in CHIP_DEFS.items() if number == rom.IMAGE_CHIP_ID)
    return next(names, f"chip of the number {number}")


def variant(image: bytes) -> str:
    """The variant for PSRAM that an image, or its machine string, belongs to; empty if none."""
    return next((name for text, name in VARIANT_NAMES.items() if text in image), "")


def is_whole(image: bytes, name: str) -> bool:
    """Whether esptool reads it to its end as one for that chip, with its checksum and hash."""
    from esptool.bin_image import LoadFirmwareImage

    try:
        read = LoadFirmwareImage(name, image)
        whole: bool = read.checksum == read.calculate_checksum()
        return whole and (not read.append_digest or read.stored_digest == read.calc_digest)
    except (RuntimeError, TypeError, struct.error):  # esptool's own, and what it runs into
        return False


def problem(data: bytes) -> str:
    """What it is in place of firmware, and what to do; empty if it may be firmware."""
    if _is_copy(data):
        return (
            "is a copy of all that a board's flash holds, files and log included: for a node "
            f"{GIVE}; `esptool write-flash 0 FILE` makes a board what the copied one was"
        )
    if data[:1] == MAGIC:
        return _problem_of_image(data)
    what = next((what for begin, what in OTHERS.items() if data.startswith(begin)), "")
    if not what and all(0x20 <= byte < 0xF8 or byte in b"\t\r\n" for byte in data[:TEXT_BYTES]):
        what = "a text, perhaps a server's error page" if data else "empty"
    return f"is not a MicroPython image{', but ' if what else ''}{what}: {GIVE}"


def _problem_of_image(data: bytes) -> str:
    name = chip(data)
    if name == "esp8266":
        return f"is for an {name}, which isn't supported: {GIVE}"
    if name not in FIRMWARE_OFFSETS:
        return ""
    table = partition_table.OFFSET - FIRMWARE_OFFSETS[name]
    if data[table : table + 2] != partition_table.MAGIC and is_whole(data, name):
        return (
            "is only part of an image, like an .app-bin or a build's micropython.bin: give the "
            ".bin beside it that has the boot loader, too (firmware.bin of a build)"
        )
    return ""


def _is_copy(data: bytes) -> bool:
    """Whether it begins where the flash does, and has more in it than firmware."""
    at = partition_table.OFFSET
    partitions = partition_table.decode(data[at : at + partition_table.TABLE_BYTES])
    if not partitions:
        return False
    end = max((p.end for p in partitions if p.type == APP), default=0)
    return data[:1] != MAGIC or len(data) > end and len(data) % SECTOR_BYTES == 0


# What an application says of itself: `esp_app_desc_t` of the same format
AT = 32  # in its image, behind the header of that and of its first segment
# magic, version, name of the project, time and date of its making, version of ESP-IDF
FORMAT = struct.Struct("<I12x32s32s16s16s32s")
DESCRIPTION_MAGIC = 0xABCD5432
BYTES = AT + FORMAT.size
UNNAMED = "a program without a name"
MICROPYTHON = "micropython"
# Stock MicroPython leaves name and version empty. It names itself among the texts that follow:
# within 9 KB from 1.23 on, and within 48 KB before.
SIGNATURE, SIGNATURE_WITHIN = b"MicroPython", 0x10000


def is_nameless(image: bytes) -> bool:
    """Whether the application whose image begins so has a description without a name."""
    if len(image) < BYTES:
        return False
    magic, _, name, *_ = FORMAT.unpack_from(image, AT)
    return bool(magic == DESCRIPTION_MAGIC and not name[0])


def decode(image: bytes) -> str:
    """Name and version of the application whose image begins so; empty if it tells none."""
    if len(image) < BYTES:
        return ""
    magic, version, name, *_, idf = FORMAT.unpack_from(image, AT)
    if magic != DESCRIPTION_MAGIC:
        return ""
    version, name, idf = (
        "".join(filter(str.isprintable, text.partition(b"\0")[0].decode(errors="replace")))
        for text in (version, name, idf)
    )
    name = name or (MICROPYTHON if SIGNATURE in image else UNNAMED)
    return f"{name} {version}".strip() + (f" (ESP-IDF {idf})" if idf else "")
