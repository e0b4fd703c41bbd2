"""`raftctl flash`"""

import dataclasses
import json
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path

import click

from host_tools.cli import completion, prompts
from host_tools.cli.options import (
    NOT_POSSIBLE,
    Failure,
    baud_option,
    chosen_port,
    json_option,
    port_option,
)
from host_tools.config import boards, cluster
from host_tools.config.boards import Board
from host_tools.config.tomlfile import FileError
from host_tools.device import bluetooth_memory, detect, downloads, flashing, usb
from host_tools.device.flashing import Attached, Flashed, FlashError
from host_tools.device.flashing import flash as flash_board
from host_tools.device.ports import PortError
from host_tools.device.repl import ReplError
from host_tools.ops import board_setup
from host_tools.terminal import is_somebody_there
from host_tools.ui import tables
from host_tools.ui.progress import reporting

WIPED = (
    "The raft log was wiped. If this board was a voter it can't vote until the leader has heard "
    "from all other nodes: until then wipe no other board of its cluster. While a majority runs, "
    "`raftctl export` saves the cluster's keys and values."
)
UNCHANGED = (
    "the image was written unchanged: Bluetooth's memory can be released only in an unsigned image "
    "for an ESP32 without PSRAM that reserves it as the stock images do"
)


@click.command()
@port_option
@click.option(
    "--board",
    "board_name",
    metavar="NAME",
    shell_complete=completion.kinds,
    help="The board's kind, a folder in boards/.  [default: by board and image]",
)
@click.option(
    "--firmware",
    type=click.Path(path_type=Path),
    metavar="FILE",
    help="MicroPython's .bin for this board.  [default: from `raftctl firmware`]",
)
@click.option("--wipe", is_flag=True, help="Erase the raft log too.")
@click.option(
    "--release-bluetooth/--keep-bluetooth",
    "release",
    default=None,
    help="Give a plain ESP32 the RAM that is reserved for Bluetooth.  [default: as `up` would, "
    "for a board of cluster.toml; otherwise keep]",
)
@baud_option
@prompts.backup_option
@json_option
def flash(
    port: str | None,
    board_name: str | None,
    firmware: Path | None,
    wipe: bool,
    release: bool | None,
    baud: int,
    backup: Path | None,
    as_json: bool,
) -> None:
    """Put MicroPython and the partition table onto a board.

    First checks that image, chip and kind match. Parts that are already in flash are skipped. The
    raft log and the board's identity are kept, so a node resumes where it stopped.

    --wipe erases the log, and nothing else. A wiped voter may have forgotten a vote, so it can't
    vote until the leader has heard from all other nodes. Wipe one board of a cluster at a time,
    and save the keys and values first with `raftctl export`.

    A board that holds other software is refused without --wipe, because its contents and files
    would be lost.
    """
    board = boards.load(board_name, project=Path()) if board_name else None
    try:
        port = usb.pin(chosen_port(port))
        image = firmware or (_downloaded(board.chip, [board]) if board else None)
        if backup or (wipe and is_somebody_there()):
            _see_to_files(port, backup)
        with reporting(tables.console(), as_json) as report:
            done = flash_board(
                port, image or _fitting, board, wipe, baud, partial(report, ""),
                release=_wants_release if release is None else lambda attached: release,
            )  # fmt: skip
    except (FlashError, PortError, ReplError, OSError) as e:
        raise Failure(str(e), NOT_POSSIBLE) from e
    if release and not done.released:
        click.echo(f"warning: {UNCHANGED}", err=True)
    if as_json:
        click.echo(json.dumps({"port": port, **dataclasses.asdict(done)}))
    else:
        click.echo(summary(port, done))


def _see_to_files(port: str, backup: Path | None) -> None:
    """Save what a board holds, or ask about it if that isn't ours."""
    there = detect.ask(port)
    if backup:
        prompts.save(port, there.mac, backup)
    elif prompts.is_strange(there):
        click.confirm(f"{port} holds {prompts.held(there)}. Overwrite it?", abort=True)


def _wants_release(attached: Attached) -> bool:
    """Only cluster.toml can tell that the board's app does without Bluetooth."""
    with suppress(FileError):
        described = cluster.load(completion.cluster_file(click.get_current_context()))
        for member in described.everyone.values():
            if member.mac == attached.mac:
                kind = boards.load(member.board, project=described.folder)
                return board_setup.wants_release(described, member, kind)
    return False


def _fitting(attached: Attached) -> Path:
    kinds = boards.with_chip(attached.chip, Path())
    return _downloaded(attached.chip, flashing.kinds_for(attached, kinds))


def _downloaded(chip: str, kinds: Sequence[Board]) -> Path:
    """The file for the first of these kinds that has one. Raises Failure, FlashError."""
    for kind in kinds:
        file = downloads.fitting(kind, ())
        if file:
            return file
    raise Failure(
        f"no MicroPython image for an {chip} was downloaded: get it with "
        "`raftctl firmware KIND`, or give a file with --firmware",
        NOT_POSSIBLE,
    )


def summary(port: str, done: Flashed) -> str:
    written = ", ".join(done.written)
    what = f"{written} written and verified" if written else "all is there already"
    log = WIPED if done.wiped else "The raft log is untouched."
    press = "\nIf the board doesn't start, press its RESET button." if done.may_wait else ""
    released = f"{bluetooth_memory.RELEASED}.\n" * done.released
    return f"{port}: {done.board} {done.mac}: {what}.\n{released}{log}{press}"
