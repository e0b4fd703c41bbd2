"""What a board says and does between its reset and its application.

The ROM looks for a boot loader in the flash, and that for a partition table and an application.
The words are those of real boards' logs, and of ESP-IDF's bootloader_utility.c and
esp_image_format.c; what an ESP32-C3 says stands for all that are newer than the ESP32.
"""

import hashlib
import struct
from dataclasses import dataclass

from host_tools.config.boards import FIRMWARE_OFFSETS
from host_tools.config.partitions import APP
from host_tools.device.images import firmware_image, partition_table
from tests.boards.rom import REACHED_BYTES, Flash

HEADER_BYTES = 24  # of an image; its second byte counts the segments
SIZE_AT = 3  # the byte whose upper half is the size of the flash, as a power of two of MB
SEGMENT = struct.Struct("<II")  # address, size: the header of each
ALIGNMENT = 16  # the checksum is the last byte of as many; then comes the hash

# Reasons for a reset
POWER_ON = "power on"  # or the button EN, or esptool by RTS
SOFTWARE = "machine.reset()"
WATCHDOG = "watchdog"
ROM_WATCHDOG = "nothing to boot"
BOOT_LOADER = "by the boot loader"
PANIC = "by a panic of ESP-IDF"
BROWN_OUT = "by a voltage that fell"

# What MicroPython calls them (ports/esp32/modmachine.c)
POWER_ON_RESET, HARD_RESET, WATCHDOG_RESET = 1, 2, 3
CAUSES = {
    POWER_ON: POWER_ON_RESET,
    SOFTWARE: HARD_RESET,
    WATCHDOG: WATCHDOG_RESET,
    ROM_WATCHDOG: WATCHDOG_RESET,
    BOOT_LOADER: HARD_RESET,
    PANIC: HARD_RESET,
    BROWN_OUT: POWER_ON_RESET,
}
LAST_WORDS = {
    PANIC: "Guru Meditation Error: Core  0 panic'ed (LoadProhibited). Exception was unhandled.\n"
    "\nCore  0 register dump:\nPC      : 0x400d1234  PS      : 0x00060c30\n\nRebooting...\n",
    BROWN_OUT: "\nBrownout detector was triggered\n\n",
}

LONG_MACS = "esp32c5", "esp32c6"  # what they have eight bytes of, MicroPython takes six of

# MicroPython's names (ports/esp32/boards/*/mpconfigboard.h)
MACHINES = {
    "esp32": "Generic ESP32 module with ESP32",
    "esp32s2": "Generic ESP32S2 module with ESP32S2",
    "esp32s3": "Generic ESP32S3 module with ESP32S3",
    "esp32c2": "ESP32C2 module with ESP32C2",
    "esp32c3": "ESP32C3 module with ESP32C3",
    "esp32c5": "ESP32C5 module with ESP32C5",
    "esp32c6": "ESP32C6 module with ESP32C6",
}


@dataclass(frozen=True)
class Failure:
    """Why no application starts: what is printed, and for which reason the next start comes."""

    text: str
    reset: str


def reset_line(chip: str, reason: str, is_boot_held: bool = False) -> str:
    """What the ROM prints first; with BOOT held, that it waits for a download."""
    if chip == "esp32":
        name = {
            POWER_ON: "0x1 (POWERON_RESET)",
            SOFTWARE: "0xc (SW_CPU_RESET)",
            WATCHDOG: "0x8 (TG1WDT_SYS_RESET)",
            ROM_WATCHDOG: "0x10 (RTCWDT_RTC_RESET)",
            BOOT_LOADER: "0x3 (SW_RESET)",
            PANIC: "0xc (SW_CPU_RESET)",
            BROWN_OUT: "0xf (RTCWDT_BROWN_OUT_RESET)",
        }[reason]
        mode = (
            "0x3 (DOWNLOAD_BOOT(UART0/UART1/SDIO_REI_REO_V2))\nwaiting for download"
            if is_boot_held
            else "0x13 (SPI_FAST_FLASH_BOOT)"
        )
        return f"ets Jul 29 2019 12:21:46\n\nrst:{name},boot:{mode}\n"
    name = {
        POWER_ON: "0x1 (POWERON)",
        SOFTWARE: "0xc (RTC_SW_CPU_RST)",
        WATCHDOG: "0x8 (TG1WDT_SYS_RST)",
        ROM_WATCHDOG: "0x7 (TG0WDT_SYS_RST)",
        BOOT_LOADER: "0x3 (RTC_SW_SYS_RST)",
        PANIC: "0xc (RTC_SW_CPU_RST)",
        BROWN_OUT: "0xf (BROWNOUT_RST)",
    }[reason]
    mode = (
        "0x7 (DOWNLOAD(USB/UART0/1))\nwaiting for download"
        if is_boot_held
        else "0xd (SPI_FAST_FLASH_BOOT)"
    )
    return f"ESP-ROM:{chip}-api1-20210207\nBuild:Feb  7 2021\nrst:{name},boot:{mode}\n"


def reason_register(chip: str, reason: str) -> int:
    """What the chip's own register says of it."""
    return int(reset_line(chip, reason).partition("rst:")[2].partition(" ")[0], 16)


def failure(chip: str, flash: Flash) -> Failure | None:
    """None if there is all that it takes to start an application."""
    start = FIRMWARE_OFFSETS[chip]
    (word,) = struct.unpack("<I", flash.read(start, 4))
    if not _has_image(flash, start):
        return Failure(f"invalid header: {word:#010x}\n" * 8, ROM_WATCHDOG)
    if not _is_whole(flash, start):
        return Failure("csum err\nets_main.c 371\n", ROM_WATCHDOG)
    return _boot_loader_failure(flash, _stated_bytes(flash, start))


def _boot_loader_failure(flash: Flash, stated: int) -> Failure | None:
    """stated: the size of the flash as the boot loader's own header tells it."""
    table = flash.read(partition_table.OFFSET, partition_table.TABLE_BYTES)
    partitions = partition_table.decode(table)
    if partitions is None:
        return _table_failure(f"0 invalid magic number {table[1] << 8 | table[0]:#x}")
    for i, part in enumerate(partitions):
        if part.end > stated:
            return _table_failure(
                f"{i} invalid - offset {part.offset:#x} size {part.size:#x} exceeds flash chip "
                f"size {stated:#x}"
            )
    why = ""
    at = next((p.offset for p in partitions if p.type == APP), None)
    if at is not None:
        if not _has_image(flash, at):
            why = f"image at {at:#x} has invalid magic byte (nothing flashed here?)"
        elif not _is_whole(flash, at):
            why = "Image hash failed - image is corrupt"
        else:
            return None
        why = f"E (77) esp_image: {why}\nE (83) boot: Factory app partition is not bootable\n"
    return Failure(
        why + "E (88) boot: No bootable app partitions in the partition table\n", BOOT_LOADER
    )


def _table_failure(problem: str) -> Failure:
    return Failure(
        f"E (48) flash_parts: partition {problem}\n"
        "E (53) boot: Failed to verify partition table\n"
        "E (58) boot: load partition table error!\n",
        BOOT_LOADER,
    )


def flash_error(chip: str, flash: Flash) -> str:
    """What is said where the application can't use the flash; empty if it can.

    MicroPython starts all the same, for it is built without assertions (esp_flash_spi_init.c,
    flash_ops.c, startup_funcs.c; sdkconfig.base).
    """
    stated = _stated_bytes(flash, FIRMWARE_OFFSETS[chip])
    if stated > flash.size:
        why = (
            f"Detected size({flash.size >> 10}k) smaller than the size in the binary image "
            f"header({stated >> 10}k). Probe failed."
        )
    elif chip == "esp32c6" and stated > REACHED_BYTES:
        why = "32bit address (flash over 16MB) has high risk on this chip"
    else:
        return ""
    return f"E (197) spi_flash: {why}\n"


def application(flash: Flash) -> bytes:
    """What lies in the place of the first one; there is a whole table."""
    table = flash.read(partition_table.OFFSET, partition_table.TABLE_BYTES)
    place = next(p for p in partition_table.decode(table) or () if p.type == APP)
    return flash.read(place.offset, place.size)


def _stated_bytes(flash: Flash, at: int) -> int:
    """The size of the flash, as the image there tells it."""
    return 1 << 20 + (flash.read(at, HEADER_BYTES)[SIZE_AT] >> 4)


def _has_image(flash: Flash, at: int) -> bool:
    return flash.read(at, 1) == firmware_image.MAGIC


def _is_whole(flash: Flash, at: int) -> bool:
    """Whether the image has its hash behind it."""
    segments = flash.read(at, HEADER_BYTES)[1]
    end = at + HEADER_BYTES
    for _ in range(segments):
        if end > flash.size - SEGMENT.size:
            return False
        end += SEGMENT.size + SEGMENT.unpack(flash.read(end, SEGMENT.size))[1]
    end += ALIGNMENT - (end - at) % ALIGNMENT
    digest = hashlib.sha256(flash.read(at, end - at)).digest()
    return flash.read(end, len(digest)) == digest
