"""Puts MicroPython and a board's partition table into its flash, or erases it."""

import re
import struct
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path

from host_tools.config import boards
from host_tools.config.boards import ANY_PSRAM, NO_PSRAM, OCTAL, QUAD, REACHED_BYTES, Board
from host_tools.config.partitions import APP, RAFT, VFS, Partition
from host_tools.device import ports, romfs, usb
from host_tools.device.images import bluetooth_memory, firmware_image, partition_table
from host_tools.device.loader import BAUD as BAUD
from host_tools.device.loader import FlashError as FlashError
from host_tools.device.loader import Garbled, Loader

MAX_FIRMWARE_BYTES = 32 << 20
# The first two blocks of littlefs are copies of its superblock (littlefs, SPEC.md): its name, and
# the size and number of its blocks.
SUPERBLOCK = struct.Struct("<8x8s8xII")
BLOCK_BYTES = 4096
LITTLEFS = b"littlefs"
NO_FILES = b"\xff" * 2 * BLOCK_BYTES
# What is written, in the order of its place in the flash. Between table and application lies NVS,
# with the identity of the board's raft log: it stays as it is.
BOOT_LOADER, TABLE, APPLICATION = "boot loader", "partition table", "application"
FILES = "file system"  # an empty one, where it can't stay

# step: what is being done; share: how much of it, 0 to 1, if it is known
Report = Callable[[str, float | None], None]


class InUse(FlashError):
    """The board holds other software, and nobody has allowed overwriting that."""


@dataclass(frozen=True)
class Attached:
    """A board as it has answered.

    chip: as in board.toml. partitions: those of the table in its flash; None if there is no whole
    one, as in a blank flash or after a cut cable. program: what is there that was never ours, by
    its own words; empty if nothing is. psram: the types that it may have, by its chip.
    may_wait: it should have started its program, but may be in its loader until RESET is pressed.
    is_waiting: it was found in its loader, and left there. is_unformatted: it has our partitions
    but no file system yet, as after interrupted flashing; this is checked only if it is waiting.
    """

    chip: str
    mac: str
    flash_bytes: int
    partitions: tuple[Partition, ...] | None
    program: str = ""
    psram: tuple[str, ...] = ANY_PSRAM
    may_wait: bool = False
    warnings: tuple[str, ...] = ()  # from esptool
    is_waiting: bool = False
    is_unformatted: bool = False

    @property
    def has_other_program(self) -> bool:
        return self.partitions is not None and all(p.name != RAFT for p in self.partitions)

    @property
    def has_micropython(self) -> bool:
        return self.program.startswith(firmware_image.MICROPYTHON) or any(
            p.name in (RAFT, VFS) for p in self.partitions or ()
        )


@dataclass(frozen=True)
class Flashed:
    """What was done. written: the pieces that weren't there already. may_wait: see Attached.

    released: whether Bluetooth's memory is.
    """

    board: str
    mac: str
    written: tuple[str, ...]
    wiped: bool
    may_wait: bool
    released: bool = False


def ask(port: str, start: bool = False, may_ask: bool = False, is_deaf: bool = False) -> Attached:
    """Ask the board's ROM loader. Raises PortError, FlashError.

    The board is reset, unless it is waiting in its loader. start: then too, if it has MicroPython.
    may_ask, is_deaf: see Loader.
    """
    with Loader(port, may_ask=may_ask, is_deaf=is_deaf) as loader:
        attached = _attached(loader)
        is_wanted = not loader.was_waiting or (start and attached.has_micropython)
        if is_wanted and attached.partitions:
            return replace(attached, may_wait=not loader.start())
        files = next((p for p in attached.partitions or () if p.name == VFS), None)
        if files and not attached.has_other_program:
            is_unformatted = loader.read(files.offset, len(NO_FILES)) == NO_FILES
            attached = replace(attached, is_unformatted=is_unformatted)
        return replace(attached, is_waiting=loader.was_waiting)


def erase(port: str, mac: str) -> None:
    """Erase the flash of the board with that MAC, as far as is ever used.

    Raises PortError, FlashError.
    """
    with Loader(port, may_ask=True, with_stub=True) as loader:
        if loader.mac != mac:  # ports get other numbers
            raise FlashError(f"{port} has another board now: try again")
        loader.erase(0, min(loader.flash_bytes, REACHED_BYTES))


def application(firmware: Path, board: Board, release: bool = False) -> bytes:
    """What of that file goes into the application's partition. Raises FlashError."""
    return _pieces(firmware, _read(firmware), board, release)[-1].data


def chip_of(firmware: Path) -> str:
    """What a firmware file is for, as in board.toml. Raises FlashError."""
    return firmware_image.chip(_read(firmware))


def variant_of(firmware: Path) -> str:
    """See `firmware_image.variant`. Raises FlashError."""
    return firmware_image.variant(_read(firmware))


def kinds_for(attached: Attached, kinds: Sequence[Board]) -> list[Board]:
    """The kinds that leave the board's log in place, or else all; those with its PSRAM first."""
    keeping = [kind for kind in kinds if kind.partition(RAFT) in (attached.partitions or ())]
    return sorted(keeping or kinds, key=lambda kind: kind.psram not in attached.psram)


def flash(
    port: str,
    firmware: Path | Callable[[Attached], Path],
    board: Board | Callable[[Attached], Board | None] | None,
    wipe: bool,
    baud: int,
    report: Report,
    claim: bool = False,
    mac: str = "",
    release: Callable[[Attached], bool] = lambda attached: False,
    erase_files: bool = False,
) -> Flashed:
    """Write what differs, after all has been checked, and start it.

    firmware, board: each may be a function that chooses it for the board. board: None for the one
    that fits board and firmware. wipe: erase the raft log, nothing else. claim: do that as well if
    the board had another program, which knew of no raft log. mac: of the board that is meant, if
    that is known: ports get other numbers. release: whether to release that board's memory for
    Bluetooth, if the image allows it. erase_files: empty the file system even if it could stay.
    Raises PortError, FlashError, BoardFileError.
    """
    if isinstance(firmware, Path):  # A wrong file is refused before the board is reset.
        _candidates(firmware, None if callable(board) else board)

    def attempt(port: str, baud: int, with_stub: bool) -> Flashed:
        with Loader(port, baud, may_ask=True, with_stub=with_stub) as loader:
            return _flash(
                loader, port, firmware, board, wipe, report, claim, mac, release, erase_files
            )

    report("asking the board", None)
    with suppress(Garbled):
        return attempt(port, baud, True)
    # Some USB bridges, such as the M5 Atom's, take a rate that they can't keep.
    if baud > ports.BAUD:
        report(f"trying again at {ports.BAUD:,} baud", None)
        with suppress(Garbled):
            return attempt(usb.current(port), ports.BAUD, True)
    report("trying again without esptool's stub", None)
    return attempt(usb.current(port), min(baud, ports.BAUD), False)


def _flash(
    loader: Loader,
    port: str,
    firmware: Path | Callable[[Attached], Path],
    board: Board | Callable[[Attached], Board | None] | None,
    wipe: bool,
    report: Report,
    claim: bool,
    mac: str,
    release: Callable[[Attached], bool],
    erase_files: bool,
) -> Flashed:
    attached = _attached(loader)
    if mac and attached.mac != mac:
        raise FlashError(f"{port} has the board {attached.mac} now: `raftctl up` again")
    file = firmware if isinstance(firmware, Path) else firmware(attached)
    data, kinds = _candidates(file, board(attached) if callable(board) else board)
    board = _one_of(kinds, attached, file, data)
    pieces = _pieces(file, data, board, release(attached))
    wipe = wipe or (claim and attached.has_other_program)
    _check(attached, board, port, wipe)
    if wipe:
        report("erasing the raft log", None)
        log = board.partition(RAFT)
        loader.erase(log.offset, log.size)
    files = board.partition(VFS)
    if erase_files or files not in (attached.partitions or ()):
        report("looking for a file system", None)
        if erase_files or not _can_have_files(loader, files):
            # First: with the new table in place, an interrupted run wouldn't look here again.
            pieces.insert(0, _Piece(FILES, files.offset, NO_FILES))
    written = _write(loader, pieces, board.flash_bytes, report)
    released = bluetooth_memory.is_released(pieces[-1].data)
    return Flashed(board.name, attached.mac, written, wipe, not loader.start(), released)


@dataclass(frozen=True)
class _Piece:
    name: str
    offset: int
    data: bytes


def _attached(loader: Loader) -> Attached:
    table = loader.read(partition_table.OFFSET, partition_table.TABLE_BYTES)
    attached = Attached(
        loader.chip, loader.mac, loader.flash_bytes, partition_table.decode(table),
        psram=psram_of(loader.chip, loader.features), warnings=tuple(loader.warnings),
    )  # fmt: skip
    if attached.has_other_program:
        return replace(attached, program=_program(loader, attached.partitions or ()))
    return attached


def _program(loader: Loader, partitions: Iterable[Partition]) -> str:
    """What the application there says that it is."""
    at = next((p.offset for p in partitions if p.type == APP), None)
    if at is None:
        return ""
    image = loader.read(at, firmware_image.BYTES)
    while (
        firmware_image.is_nameless(image)
        and firmware_image.SIGNATURE not in image
        and len(image) < firmware_image.SIGNATURE_WITHIN
    ):
        image += loader.read(at + len(image), BLOCK_BYTES)
    unnamed = firmware_image.UNNAMED if image.startswith(firmware_image.MAGIC) else ""
    return firmware_image.decode(image) or unnamed


def _can_have_files(loader: Loader, place: Partition) -> bool:
    """Whether MicroPython finds a file system there, or makes one.

    It makes none where anything else lies, or one of another size, and doesn't start
    (ports/esp32/modules/inisetup.py, check_bootsec).
    """
    data = loader.read(place.offset, len(NO_FILES))
    copies = data[:BLOCK_BYTES], data[BLOCK_BYTES:]
    return data == NO_FILES or any(_fits(copy, place) for copy in copies)


def _write(
    loader: Loader, pieces: list[_Piece], flash_bytes: int, report: Report
) -> tuple[str, ...]:
    """Gives the names of those that weren't in the flash already; all are verified."""
    total = sum(len(piece.data) for piece in pieces)
    written: list[str] = []

    def progress(end: int) -> None:
        piece = max((p for p in pieces if p.offset < end), key=lambda p: p.offset)
        if piece.name not in written:
            written.append(piece.name)
        before = sum(len(p.data) for p in pieces[: pieces.index(piece)])
        report(f"writing the {piece.name}", min(1, (before + end - piece.offset) / total))

    report("comparing the flash", None)
    loader.write([(piece.offset, piece.data) for piece in pieces], flash_bytes, progress)
    return tuple(written)


def psram_of(chip: str, features: str) -> tuple[str, ...]:
    """The types of PSRAM that a board may have, by esptool's description of its chip.

    That shows only PSRAM in the chip's package. An S3 module has it there, octal from 8 MB on. An
    ESP32 module such as the WROVER has it beside the chip.
    """
    if size := re.search(r"(?<!No )Embedded PSRAM(?: (\d+)MB)?", features):
        return (OCTAL,) if chip == "esp32s3" and int(size[1] or 0) >= 8 else (QUAD,)
    return (NO_PSRAM,) if chip == "esp32s3" else ANY_PSRAM


def _fits(superblock: bytes, place: Partition) -> bool:
    """Whether it is that of a file system for that place."""
    name, block_bytes, blocks = SUPERBLOCK.unpack_from(superblock)
    # One that a newer littlefs has written anew may have its size further behind.
    is_told = block_bytes == BLOCK_BYTES
    return name == LITTLEFS and not (is_told and blocks * BLOCK_BYTES != place.size)


def _read(firmware: Path) -> bytes:
    try:
        with firmware.open("rb") as file:
            data = file.read(MAX_FIRMWARE_BYTES + 1)
    except OSError as e:
        raise FlashError(f"{firmware} can't be read ({e.strerror}): give another file") from e
    if len(data) > MAX_FIRMWARE_BYTES:
        raise FlashError(f"{firmware} is larger than any board's flash: give another file")
    problem = firmware_image.problem(data)
    if problem:
        raise FlashError(f"{firmware} {problem}")
    return data


def _candidates(firmware: Path, board: Board | None) -> tuple[bytes, list[Board]]:
    """The file's contents, and the kinds that it may be for; checked if there is only one."""
    data = _read(firmware)
    kinds = [board] if board else _kinds_with(firmware_image.chip(data), firmware)
    if len(kinds) == 1:
        _pieces(firmware, data, kinds[0])
    return data, kinds


def _kinds_with(chip: str, firmware: Path) -> list[Board]:
    if kinds := boards.with_chip(chip, Path()):  # `raftctl flash` has no --cluster
        return kinds
    raise FlashError(
        f"{firmware} is for an {chip}: add its kind (`raftctl manual configuration board-models`)"
    )


def _one_of(kinds: Sequence[Board], attached: Attached, firmware: Path, data: bytes) -> Board:
    """The kind that fits the board's log, the variant of MicroPython, and the board's PSRAM."""
    kinds, variant = kinds_for(attached, kinds), firmware_image.variant(data)
    fitting = [kind for kind in kinds if kind.variant == variant] or kinds
    if all(kind.psram not in attached.psram for kind in fitting):
        fitting = boards.with_psram(fitting, [NO_PSRAM])  # this image can't use the board's PSRAM
    fitting = boards.with_psram(fitting, attached.psram)
    if len(fitting) > 1:
        which = ", ".join(kind.name for kind in fitting)
        raise FlashError(
            f"{firmware} is for an {fitting[0].chip}: choose its kind with --board {which}"
        )
    return fitting[0]


def _pieces(firmware: Path, data: bytes, board: Board, release: bool = False) -> list[_Piece]:
    """What goes into the flash, of a file with boot loader and application as MicroPython has it.

    Its partition table gives way to the board's.
    """
    start = board.firmware_offset
    app = next(p for p in board.partitions if p.type == APP)
    boot = _Piece(BOOT_LOADER, start, data[: partition_table.OFFSET - start])
    application = _Piece(APPLICATION, app.offset, data[app.offset - start :])
    partitions = romfs.table(board.partitions, application.data)
    table = _Piece(TABLE, partition_table.OFFSET, partition_table.encode(partitions))
    _check_image(firmware, boot, board)
    _check_image(firmware, application, board)
    if len(application.data) > app.size:
        raise FlashError(
            f"{firmware} has an application of {len(application.data)} bytes, and the partition "
            f"{app.name} of {board.name} has {app.size}: enlarge it in partitions.csv"
        )
    if release:
        application = replace(application, data=bluetooth_memory.release(application.data))
    return [boot, table, application]


def _check_image(firmware: Path, piece: _Piece, board: Board) -> None:
    """Whether it is whole, and for this chip."""
    if not firmware_image.is_whole(piece.data, board.chip):
        raise FlashError(f"{firmware} is truncated or damaged in its {piece.name}: get it again")
    chip = firmware_image.chip(piece.data)
    if chip != board.chip:
        raise FlashError(
            f"{firmware} is for an {chip}, and {board.name} has an {board.chip}: "
            f"give MicroPython's .bin for {board.micropython}"
        )


def other_log(log: Partition, board: Board) -> str:
    """What to do about a board whose log partition has another size than its kind's."""
    return (
        f"has a raft log of {log.size >> 10} KB, and {board.name} one of "
        f"{board.partition(RAFT).size >> 10} KB: keep the board's earlier kind, or erase its log "
        f"and files with `raftctl flash --board {board.name} --wipe`, one board at a time"
    )


def _check(attached: Attached, board: Board, port: str, wipe: bool) -> None:
    """Whether this is the board that it is taken for, and what lies in it may be lost."""
    if attached.chip != board.chip:
        raise FlashError(
            f"{port} has an {attached.chip}, and {board.name} has an {board.chip}: give an image "
            f"for an {attached.chip}, or another port"
        )
    if attached.flash_bytes < board.flash_bytes:
        raise FlashError(
            f"{port} has a flash of {attached.flash_bytes >> 20} MB, and {board.name} of "
            f"{board.flash_bytes >> 20}: choose or add a kind with less "
            "(`raftctl manual configuration board-models`)"
        )
    raft = board.partition(RAFT)
    if attached.partitions is not None and raft not in attached.partitions and not wipe:
        log = next((p for p in attached.partitions if p.name == RAFT), None)
        if log and log.offset == raft.offset:
            raise FlashError(f"{port} {other_log(log, board)}")
        what = f"its raft log at {log.offset:#x}" if log else "no raft log yet"
        if attached.program:
            what += f", but {attached.program}, which would be lost with its files"
        raise (FlashError if log else InUse)(
            f"{port} has {what}: what lies from {raft.offset:#x} to {raft.end:#x}, where "
            f"{board.name} has its log, would be taken for one; erase it with --wipe"
        )
