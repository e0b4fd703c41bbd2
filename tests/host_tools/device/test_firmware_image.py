"""What people take for firmware is told for what it is, before any board is asked."""

import gzip
import struct
from pathlib import Path

import pytest

from host_tools.config.boards import FIRMWARE_OFFSETS
from host_tools.device import flashing
from host_tools.device.flashing import FlashError
from host_tools.device.images import partition_table
from tests.boards.images import firmware, image

FLASH_BYTES = 4 << 20


def copied(chip: str) -> bytes:
    """A board's whole flash, as `esptool read-flash` gives it."""
    offset = FIRMWARE_OFFSETS[chip]
    return (b"\xff" * offset + firmware(chip, offset)).ljust(FLASH_BYTES, b"\xff")


@pytest.mark.parametrize("chip", FIRMWARE_OFFSETS)
def test_what_is_beside_a_boards_firmware_is_told_apart_from_it(tmp_path: Path, chip: str) -> None:
    whole = firmware(chip, FIRMWARE_OFFSETS[chip])
    file = tmp_path / "firmware.bin"

    def problem(data: bytes) -> str:
        file.write_bytes(data)
        try:
            assert flashing.chip_of(file) == chip
        except FlashError as e:
            return str(e)
        return ""

    assert not problem(whole)
    for size in (2_000, 60_000):  # behind where the partition table would be, too
        assert "only part of an image, like an .app-bin" in problem(image(chip, size))
    assert "a copy of all that a board's flash holds" in problem(copied(chip))
    assert not problem(whole[: partition_table.OFFSET + 5000])  # which is cut, and no other file


@pytest.mark.parametrize(
    ("data", "what"),
    [
        (gzip.compress(firmware("esp32", 0x1000)), "an archive"),
        (b"PK\3\4" + bytes(100), "an archive"),
        (b"7z\xbc\xaf\x27\x1c" + bytes(100), "an archive"),
        (b"\n<!DOCTYPE html>\n<html><title>404 Not Found</title>", "a text"),
        (b'\xef\xbb\xbf{"message": "Not Found"}', "a text"),
        (b"", "empty"),
        (b"UF2\nWQ]\x9e" + bytes(500), "a .uf2"),
        (b"\x7fELF\1\1\1" + bytes(500), "an .elf"),
        (b"\xff" * 5000, "is not a MicroPython image"),
        (b"\xe9\1\2\x40" + struct.pack("<III", 0x40100000, 0x40100000, 800), "for an esp8266"),
    ],
)
def test_what_is_no_firmware_is_named_with_what_to_take_instead(
    tmp_path: Path, data: bytes, what: str
) -> None:
    file = tmp_path / "firmware.bin"
    file.write_bytes(data)

    with pytest.raises(FlashError, match=f"{what}.*: give MicroPython's .bin for this board$"):
        flashing.chip_of(file)
