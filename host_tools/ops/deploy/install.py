"""Flashes MicroPython onto a board, unless it has the same already."""

import hashlib
import time
from pathlib import Path

from host_tools.config.boards import (
    APP,
    RAFT,
    Board,
)
from host_tools.device import detect, flashing, romfs
from host_tools.device.ports import PortError
from host_tools.device.repl import Repl, ReplError
from host_tools.ops.deploy.cable import LOOSEN
from host_tools.ops.deploy.job import NotUp

# Where the boot loader takes the flash for larger than it is, MicroPython starts and can't use it.
CAN_READ = """
def can_read(label):
    from esp32 import Partition
    try:
        Partition.find(Partition.TYPE_DATA, label=label)[0].readblocks(0, bytearray(16))
    except OSError:
        return False
    return True
"""
# The hash of as many bytes of the application as the firmware file has of it; some blocks at a
# time, for a board that is silent for long is taken for one that doesn't answer
APPLICATION_HASH = """
from binascii import hexlify
from esp32 import Partition
from hashlib import sha256
buf = memoryview(bytearray(4096))
app = Partition.find(Partition.TYPE_APP, label={label!r})[0]
sum = sha256()
def take(first, last):
    for block in range(first, last):
        app.readblocks(block, buf)
        sum.update(buf[:min(4096, {size} - block * 4096)])
"""
HASH_BLOCKS = 64
BLOCK_BYTES = 4096


def has_all(repl: Repl, board: Board, image: Path | None) -> bool:
    """And the partitions of its kind. image: its file; None if any will do. Raises ReplError."""
    repl.run(LOOSEN)
    partitions = detect.facts(repl).partitions
    if board.partition(RAFT) not in partitions:
        return False
    repl.run(CAN_READ)
    if not repl.value(f"print(can_read({RAFT!r}))"):
        return False
    if image is None:
        return True
    data = flashing.application(image, board)
    if romfs.place(board.partitions, data) not in (None, *partitions):
        return False
    label = next(p.name for p in board.partitions if p.type == APP)
    repl.run(APPLICATION_HASH.format(label=label, size=len(data)))
    blocks = -(-len(data) // BLOCK_BYTES)
    for first in range(0, blocks, HASH_BLOCKS):
        repl.run(f"take({first}, {min(first + HASH_BLOCKS, blocks)})")
    held = repl.value("print(repr(hexlify(sum.digest()).decode()))")
    return bool(held == hashlib.sha256(data).hexdigest())


LOOK_S = 0.3
BOOT_S = 30.0  # the first start after flashing makes a file system


def mark(application: bytes) -> str:
    return hashlib.sha256(application).hexdigest()[:8]


def booted(port: str, extra_s: float) -> tuple[str, str]:
    """The board's present port and the version of MicroPython, when that has started."""
    end = time.monotonic() + BOOT_S + extra_s
    while True:
        try:
            with Repl(port, fresh=False) as repl:
                return repl.port, detect.facts(repl).version
        except (PortError, ReplError) as e:
            if time.monotonic() > end:
                raise NotUp(
                    f"{port} was flashed, and MicroPython doesn't answer there: press RESET on "
                    "the board, and `raftctl up` again"
                ) from e
            time.sleep(LOOK_S)
