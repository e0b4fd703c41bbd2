"""Reads and checks the partition table of a kind of board: `boards/NAME/partitions.csv`."""

import re
from dataclasses import dataclass
from pathlib import Path
from typing import NoReturn

from host_tools.config import tomlfile
from host_tools.config.cluster import flash_kb_needed
from host_tools.config.tomlfile import FileError
from host_tools.raftlib import limits

RAFT, VFS = "raft", "vfs"

# ESP-IDF's partition tables (gen_esp32part.py, esp_flash_partitions.h)
FIRST_PARTITION = 0x9000  # behind the boot loader and the table itself
SECTOR_BYTES = 0x1000
APP_ALIGNMENT = 0x10000  # the flash cache maps pages of that size
MAX_LABEL = 15
APP, DATA = 0x00, 0x01
TYPES = {"app": APP, "data": DATA}
NVS, FAT, RAFT_LOG = 0x02, 0x81, 0x40
SUBTYPES = {
    APP: {"factory": 0x00, "ota_0": 0x10, "ota_1": 0x11},
    DATA: {"ota": 0x00, "phy": 0x01, "nvs": NVS, "coredump": 0x03, "fat": FAT, "littlefs": 0x83},
}
EMPTY = ',;\t "'  # what a spreadsheet leaves of an empty cell
UNITS = {"K": 1 << 10, "M": 1 << 20}


class BoardFileError(FileError):
    """What `boards/NAME/` says can't be; the message names the file, the key and the remedy."""


@dataclass(frozen=True)
class Partition:
    """A piece of the flash; type and subtype are numbers as in ESP-IDF, the rest is in bytes."""

    name: str
    type: int
    subtype: int
    offset: int
    size: int

    @property
    def end(self) -> int:
        return self.offset + self.size


def read_partitions(
    file: Path, flash_bytes: int, state_kb: int = limits.STATE_KB
) -> tuple[Partition, ...]:
    """The partition table in ESP-IDF's CSV, if a node can live with it. Raises BoardFileError."""
    lines = tomlfile.read_text(file, "copy another board's", BoardFileError).split("\n")
    rows = [
        _Row(file, i, line) for i, line in enumerate(lines, 1) if line.split("#")[0].strip(EMPTY)
    ]
    parts = sorted((row.partition() for row in rows), key=lambda p: p.offset)
    _check(_Checked(file, parts), flash_bytes, state_kb)
    return tuple(parts)


class _Row:
    """A line of a partition table."""

    def __init__(self, file: Path, number: int, line: str) -> None:
        self._where = f"{file}: line {number}"
        # As spreadsheets write it, too: with other separators, quotes, and empty fields at the end
        row = line.split("#")[0].strip(EMPTY)
        fields = [field.strip(' "') for field in re.split("[,;\t]", row)]
        if len(fields) == 6:
            self._fail(f"the flag '{fields[5]}' isn't supported: remove it")
        if len(fields) != 5:
            self._fail("must be name, type, subtype, offset, size")
        self._name, self._type, self._subtype, self._offset, self._size = fields

    def _fail(self, problem: str) -> NoReturn:
        raise BoardFileError(f"{self._where}: {problem}")

    def partition(self) -> Partition:
        if not 1 <= len(self._name) <= MAX_LABEL:
            self._fail(f"name must have 1 to {MAX_LABEL} characters")
        kind = self._number("type", self._type, TYPES)
        subtype = self._number("subtype", self._subtype, SUBTYPES.get(kind, {}))
        offset = self._number("offset", self._offset)
        return Partition(self._name, kind, subtype, offset, self._number("size", self._size))

    def _number(self, key: str, text: str, words: dict[str, int] | None = None) -> int:
        if words and text in words:
            return words[text]
        unit = UNITS.get(text[-1:].upper(), 1)
        try:
            number = int(text if unit == 1 else text[:-1], 0) * unit
        except ValueError:
            number = -1
        if number < 0:
            such = f"one of {', '.join(words)}, or " if words else ""
            self._fail(f"{key} of {self._name} is '{text}': give {such}a number such as 0x1000")
        return number


class _Checked:
    """Partitions in the order of their offsets, and how to say what is wrong with one."""

    def __init__(self, file: Path, parts: list[Partition]) -> None:
        self.file = file
        self.parts = parts

    def fail(self, name: str, problem: str) -> NoReturn:
        raise BoardFileError(f"{self.file}: {name} {problem}")

    def one(self, name: str, type: int, subtype: int, line: str) -> Partition:
        """The partition of that name, which must be there, once and of that kind."""
        found = [p for p in self.parts if p.name == name]
        if not found:
            self.fail(name, f"is missing: add a line such as `{line}`")
        if (found[0].type, found[0].subtype) != (type, subtype):
            self.fail(name, f"has another type or subtype: make it a line such as `{line}`")
        return found[0]


def _check(table: _Checked, flash_bytes: int, state_kb: int) -> None:
    _check_places(table, flash_bytes)
    table.one("nvs", DATA, NVS, "nvs, data, nvs, 0x9000, 0x6000")
    raft = table.one(RAFT, DATA, RAFT_LOG, "raft, data, 0x40, 0x200000, 0x40000")
    vfs = table.one(VFS, DATA, FAT, "vfs, data, fat, 0x240000, 0x1C0000")
    apps = [p for p in table.parts if p.type == APP]
    if not apps:
        table.fail("the application", "is missing: add `factory, app, factory, 0x10000, 0x1F0000`")
    if not apps[-1].offset < raft.offset < vfs.offset:
        table.fail(RAFT, "must lie after the application and before vfs: change its offset")
    if vfs is not table.parts[-1]:
        # Or MicroPython would make another one behind the last (ports/esp32/modules/inisetup.py).
        table.fail("vfs", f"must be the last one: move {table.parts[-1].name} before it")
    needed = flash_kb_needed(state_kb) * 1024
    if raft.size < needed:
        table.fail(
            RAFT,
            f"has a size of {raft.size:#x}, and a node with a state of {state_kb} KB needs "
            f"{needed:#x}: enlarge it, and make vfs smaller",
        )


def _check_places(table: _Checked, flash_bytes: int) -> None:
    end, before = FIRST_PARTITION, "the partition table"
    taken = set()
    for part in table.parts:
        if part.name in taken:
            table.fail(part.name, "is there twice: give each partition its own name")
        taken.add(part.name)
        alignment = APP_ALIGNMENT if part.type == APP else SECTOR_BYTES
        if part.offset % alignment:
            problem = f"has an offset of {part.offset:#x}: make it a multiple of {alignment:#x}"
            table.fail(part.name, problem)
        if part.size == 0 or part.size % SECTOR_BYTES:
            problem = f"has a size of {part.size:#x}: make it a multiple of {SECTOR_BYTES:#x}"
            table.fail(part.name, problem)
        if part.offset < end:
            table.fail(part.name, f"overlaps {before}: let it begin at {end:#x} or later")
        if part.end > flash_bytes:
            problem = (
                f"ends at {part.end:#x}, beyond the usable flash: make it end by {flash_bytes:#x}"
            )
            table.fail(part.name, problem)
        end, before = part.end, part.name
