"""Flashes MicroPython onto a board, unless it has the same already."""

import hashlib
import time
from collections.abc import Callable, Mapping
from pathlib import Path

from host_tools.config import boards
from host_tools.config.boards import Board
from host_tools.config.partitions import APP, RAFT
from host_tools.device import backup, detect, flashing, romfs
from host_tools.device.detect import IN_LOADER, STUBBORN
from host_tools.device.flashing import Report
from host_tools.device.images import firmware_image
from host_tools.device.loader import PRESS_S
from host_tools.device.ports import PortError
from host_tools.device.repl import Repl, ReplError
from host_tools.ops.deploy import plan
from host_tools.ops.deploy.cable.cable import LOOSEN
from host_tools.ops.deploy.job import Job, NotUp
from host_tools.ops.deploy.outcome import ProgramError
from host_tools.terminal import notify
from host_tools.toolchain.apps import libraries
from host_tools.toolchain.apps.imports import Importer
from host_tools.toolchain.apps.usage import Need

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
# boot.py runs before the firmware can refuse Bluetooth, so the chip would panic at every start.
BOOT_USES_BLUETOOTH = """
import os
lines = open("boot.py", "rb") if "boot.py" in os.listdir() else ()
code = (line.split(b"#")[0] for line in lines)
print(any(b"bluetooth" in line or b"aioble" in line for line in code))
"""
HASH_BLOCKS = 64
BLOCK_BYTES = 4096


def has_all(repl: Repl, board: Board, image: Path | None, release: bool) -> bool:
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
    data = flashing.application(image, board, release)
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


def install(
    job: Job, force: bool, baud: int, report: Report, check: Callable[[Repl], None]
) -> None:
    """Let the job's board have its image, or any MicroPython that can keep a raft log.

    The board is left as it is if the app couldn't run afterwards; with `force` its size doesn't
    count. check: gets the stopped board, and may raise NotUp.
    Raises NotUp, ProgramError, FlashError, PortError, ReplError.
    """
    assert job.asked
    board = boards.load(job.member.board, project=job.cluster.folder)
    is_complete = False
    image = job.image.read_bytes() if job.image else b""
    # Any heap but a plain ESP32's is known only once MicroPython runs.
    is_bounded = not force and board.chip == "esp32" and not firmware_image.variant(image)
    has_romfs = romfs.FUNCTION in image
    too_large = plan.too_large(job.config, job.cluster, has_romfs) if is_bounded else ""
    lacking = lacking_modules(plan.built(job.config, job.cluster).missing, image)
    if not job.asked.needs_flashing:
        report("comparing MicroPython", None)
        with Repl(job.port, reset=detect.Resetter()) as repl:
            _check_mac(repl, job)
            is_complete = has_all(repl, board, job.image, job.releases)
            try:
                check(repl)
            except NotUp:
                repl.restart()
                raise
            if job.releases and not is_complete and repl.value(BOOT_USES_BLUETOOTH):
                repl.restart()
                raise NotUp(
                    f"{job.port} has a boot.py that uses Bluetooth: remove that, or set "
                    "`keep_bluetooth = true` in cluster.toml"
                )
            lacking = [] if is_complete else libraries.absent(repl, lacking)
            if not is_complete and (lacking or too_large or job.image is None):
                repl.restart()  # what has run may run on
    if is_complete:
        return
    if job.image is None:
        raise no_image(job.port, board)
    if too_large:
        raise ProgramError(too_large)
    plan.check_imports(job.port, job.config, lacking, job.cluster)
    flash(job, baud, report)


def flash(job: Job, baud: int, report: Report) -> None:
    """Write the job's image, and wait until it runs. Raises NotUp, FlashError, PortError."""
    assert job.asked and job.image
    board = boards.load(job.member.board, project=job.cluster.folder)
    done = flashing.flash(
        job.port, job.image, board, False, baud, report, claim=True, mac=job.member.mac,
        release=lambda attached: job.releases,
        erase_files=job.asked.runs in (STUBBORN, IN_LOADER),
    )  # fmt: skip
    job.flashed, job.wiped = done.written, done.wiped
    report("starting MicroPython", None)
    if done.may_wait:
        notify(f"{job.member.title} at {job.port} is flashed:\n  press RESET if it doesn't start")
    job.port, job.micropython = _booted(job.port, PRESS_S if done.may_wait else 0)
    report("waiting for its turn", None)


def take_over(job: Job, is_flashing: bool) -> None:
    """Keep another program's boot.py from running again, on a board whose files will stay.

    Raises PortError, ReplError, FlashError.
    """
    if not job.asked or not job.asked.files:
        return
    # Flashing replaces the file system of such a board. Without it, only a client can run there.
    if job.asked.needs_flashing and (is_flashing or not job.member.is_client):
        return
    with Repl(job.port, fresh=False, reset=detect.Resetter()) as repl:
        _check_mac(repl, job)
        job.old_boot = repl.retrying(backup.set_boot_aside)
        job.notes += backup.boot_warnings(job.old_boot)
        repl.restart()


def give_back(job: Job) -> None:
    """Undo `take_over` if the board hasn't become ours. Raises PortError, ReplError, FlashError."""
    # Without Bluetooth's memory, a boot.py that uses it would crash the chip at every start.
    if not job.old_boot or job.written or job.flashed and job.releases:
        return
    with Repl(job.port, fresh=False, reset=detect.Resetter()) as repl:
        _check_mac(repl, job)
        if repl.retrying(backup.strange):
            backup.put_boot_back(repl, job.old_boot)
            job.notes = tuple(n for n in job.notes if n not in backup.boot_warnings(job.old_boot))
        repl.restart()


def _check_mac(repl: Repl, job: Job) -> None:
    try:
        repl.retrying(lambda repl: detect.check_mac(repl, job.member.mac))
    except ReplError:
        repl.restart()
        raise


def no_image(port: str, board: Board) -> NotUp:
    return NotUp(
        f"{port} has no MicroPython that can keep a raft log: get it with `raftctl "
        f"firmware {board.name}`, or give its file with --firmware"
    )


def lacking_modules(missing: Mapping[str, Importer], image: bytes) -> list[str]:
    """What the app certainly imports, and neither its folder nor the new MicroPython has."""
    needed = [module for module, by in missing.items() if by.need == Need.CERTAIN]
    return [module for module in needed if module.encode() not in image]


def mark(application: bytes) -> str:
    return hashlib.sha256(application).hexdigest()[:8]


def _booted(port: str, extra_s: float) -> tuple[str, str]:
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
