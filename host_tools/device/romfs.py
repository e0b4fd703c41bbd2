"""Code in flash: MicroPython's ROMFS, read-only files that run without a copy in the heap.

Only a MicroPython that was built with it knows it. That mounts the partition `romfs` at /rom, and
imports from there what it doesn't find beside main.py. If the table has no such partition, raftctl
creates one from the last 128 KB of the application partition, provided they are unused. Rarely used
code that doesn't fit there stays in files.
"""

import hashlib
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from itertools import groupby

from mpremote.romfs import VfsRomWriter

from host_tools.config.partitions import APP, DATA, Partition
from host_tools.device.repl import Repl

ROM = "/rom"  # its path on a board
# Name, subtype, size and place are those of MicroPython's own table that has it
# (ports/esp32/partitions-4MiB-romfs.csv).
LABEL, SUBTYPE, BYTES = "romfs", 0x8F, 0x20000
FUNCTION = b"rom_ioctl\0"  # of the module `vfs`, where there is ROMFS: its name is in the firmware
MAGIC_BYTES = 3
RESIDENT = "board/start.mpy"
# A package has only one folder, so this takes that module's place among the other files.
REDIRECT = b"""import board, sys
path, board.__path__ = board.__path__, "/rom/board"
del sys.modules["board.start"]
from board.start import main
board.__path__ = path
"""

# append(data) writes on from `at`. Without its first bytes it is no file system, which is for them
# to say when all the rest is there: MicroPython would go astray in half a one.
ON_BOARD = """
import vfs
from binascii import hexlify
from hashlib import sha256
rom = vfs.rom_ioctl(2, 0)
at = 0

def hash_of_rom(size):
    buf = bytearray(4096)
    sum = sha256()
    for block in range((size + 4095) // 4096):
        rom.readblocks(block, buf)
        sum.update(memoryview(buf)[:size - 4096 * block])
    return hexlify(sum.digest()).decode()

def append(data):
    global at
    if at % 4096 == 0:
        rom.ioctl(6, at // 4096)  # erases it
    rom.writeblocks(at // 4096, data, at % 4096)
    at += len(data)

def unmount():
    try:
        vfs.umount("/rom")
    except OSError:
        pass  # there was no file system
"""


def place(partitions: Sequence[Partition], application: bytes) -> Partition | None:
    """Where ROMFS lies on a board with these partitions and that application; None: nowhere.

    If they have no place for it, that is the end of the application's own, where that leaves room.
    """
    if FUNCTION not in application:
        return None
    app = next(p for p in partitions if p.type == APP)
    end = Partition(LABEL, DATA, SUBTYPE, app.end - BYTES, BYTES)
    has_room = len(application) <= app.size - BYTES
    return next((p for p in partitions if p.name == LABEL), end if has_room else None)


def table(partitions: Sequence[Partition], application: bytes) -> list[Partition]:
    """These partitions with a place for ROMFS, if there is one. Nothing that is stored moves."""
    found = place(partitions, application)
    if found is None or found in partitions:
        return list(partitions)
    rest = [replace(p, size=p.size - BYTES) if p.end == found.end else p for p in partitions]
    return sorted([*rest, found], key=lambda p: p.offset)


def image(files: Mapping[str, bytes]) -> bytes:
    """The file system with these, each in a folder."""
    writer = VfsRomWriter()
    for folder, paths in groupby(sorted(files), lambda path: path.split("/")[0]):
        writer.opendir(folder)
        for path in paths:
            writer.mkfile(path.split("/")[1], files[path])
        writer.closedir()
    return bytes(writer.finalise())


def fitted(library: Mapping[str, bytes], size: int) -> tuple[bytes, dict[str, bytes]]:
    """The image for a partition of that size, and the files that go to the file system instead.

    Of `board/`, only one module stays in the heap. So the others can make room at no lasting cost.
    """
    whole = image(library)
    if len(whole) <= size or RESIDENT not in library:
        return whole, {}
    spilled = {p: data for p, data in library.items() if p.startswith("board/") and p != RESIDENT}
    kept = {path: data for path, data in library.items() if path not in spilled}
    return image(kept), spilled | {"board/start.py": REDIRECT}


def hash_there(repl: Repl, size: int) -> str:
    """Of the first bytes of a board's ROMFS."""
    repl.run(ON_BOARD)
    return str(repl.value(f"print(repr(hash_of_rom({size})))", size))


def write(repl: Repl, data: bytes, progress: Callable[[int], None]) -> bool:
    """Make this a board's ROMFS, from its next start on; whether it has arrived as it was sent.

    progress: as in `Repl.write`.
    """
    repl.run(ON_BOARD + "unmount()")
    body = b"\xff" * MAGIC_BYTES + data[MAGIC_BYTES:]
    repl.send("append", body, progress)
    is_whole = hash_there(repl, len(body)) == hashlib.sha256(body).hexdigest()
    if is_whole:
        repl.run(f"rom.writeblocks(0, {data[:MAGIC_BYTES]!r}, 0)")
    return is_whole
