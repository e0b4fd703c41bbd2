"""Packs the node's code into one file, which a board keeps open (firmware/board/archive.py).

The archive holds its members one after the other, uncompressed, and then a hash table whose slots
count backwards from the file's end. A slot has the CRC-32 of a member's name, and the offsets of
its start and end. A lookup starts at the slot that the CRC's low byte gives, and ends at a match or
at a slot of zeros.
"""

import struct
import zlib
from collections.abc import Mapping
from functools import cache
from itertools import count

from host_tools.folders import FIRMWARE
from host_tools.toolchain.mpy import compiler

PATH = "board/modules.bin"
MOUNT = "/.raft"
# Each package's folder below MOUNT. They are short because a board keeps each module's path in RAM.
PACKAGES = {"raft": "", "board": "/b"}
SLOT = struct.Struct("<III")
FIRST_SLOTS = 256  # at which a lookup can start


def packed(files: Mapping[str, bytes]) -> dict[str, bytes]:
    """The same files with the archive in place of those in `raft/` and `board/`."""
    others = {path: data for path, data in files.items() if not is_library(path)}
    return {**_openers(), PATH: _archive(members(files)), **others}


def is_library(path: str) -> bool:
    return path.partition("/")[0] in PACKAGES


def members(files: Mapping[str, bytes]) -> dict[str, bytes]:
    """Those files that go into the archive, in its order, by their names below MOUNT."""
    found = {}
    for path in sorted(filter(is_library, files)):
        package, _, name = path.partition("/")
        found[f"{PACKAGES[package]}/{name}"] = files[path]
    return found


def _archive(contents: Mapping[str, bytes]) -> bytes:
    keyed = {zlib.crc32(name.encode()): data for name, data in contents.items()}
    assert len(keyed.keys() - {0}) == len(contents), "each name needs its own CRC, other than 0"
    slots: dict[int, bytes] = {}
    start = 0
    for key, data in keyed.items():
        free = next(slot for slot in count(key % FIRST_SLOTS) if slot not in slots)
        slots[free] = SLOT.pack(key, start, start + len(data))
        start += len(data)
    last = max([FIRST_SLOTS, *slots]) + 1  # it is empty, so that every lookup ends
    table = [slots.get(slot, bytes(SLOT.size)) for slot in range(last, -1, -1)]
    return b"".join([*contents.values(), *table])


@cache
def _openers() -> dict[str, bytes]:
    """Importing either package mounts the archive, and leads to its modules there."""
    sources = {
        "board": (FIRMWARE / "board" / "archive.py").read_text(encoding="utf-8"),
        "raft": f"__import__('board')\n__path__ = {MOUNT!r}\n",
    }
    return {f"{name}/__init__.mpy": compiler.compiled(name, sources[name]) for name in sources}
