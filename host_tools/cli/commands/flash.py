"""`raftctl flash`"""

import dataclasses
import json
from collections.abc import Sequence
from functools import partial
from pathlib import Path

import click

from host_tools.cli import completion, prompts
from host_tools.cli.options import (
    NOT_POSSIBLE,
    Failure,
    baud_option,
    boards_argument,
    chosen_port,
    json_option,
)
from host_tools.config import boards, cluster
from host_tools.config.tomlfile import FileError
from host_tools.device import detect, ports, search, usb
from host_tools.device.detect import Asked, Silent
from host_tools.device.flashing import Flashed, FlashError, InUse
from host_tools.device.images import bluetooth_memory
from host_tools.device.ports import PortError
from host_tools.device.repl import ReplError
from host_tools.device.workers import Workers
from host_tools.ops.deploy import finding
from host_tools.ops.flasher import Flasher
from host_tools.terminal import is_somebody_there
from host_tools.ui import tables
from host_tools.ui.progress import reporting

ERRORS = FlashError, PortError, ReplError, OSError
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
@boards_argument
@click.option(
    "--board",
    "board_name",
    metavar="NAME",
    shell_complete=completion.kinds,
    help="The board's kind, a folder in boards/.  [default: by cluster.toml, or board and image]",
)
@click.option(
    "--firmware",
    "firmwares",
    multiple=True,
    type=click.Path(path_type=Path),
    metavar="FILE",
    help="MicroPython's .bin; repeat for several chips.  [default: from `raftctl firmware`]",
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
@prompts.options
@json_option
def flash(
    names: tuple[str, ...],
    board_name: str | None,
    firmwares: tuple[Path, ...],
    wipe: bool,
    release: bool | None,
    baud: int,
    yes: bool,
    backup: Path | None,
    as_json: bool,
) -> None:
    """Put MicroPython and the partition table onto boards.

    This is the first stage of `up`. The default is all boards of cluster.toml, or the only board
    on USB. A running node is flashed only if it is named alone, so that its cluster goes on.

    First checks that image, chip and kind match. Parts that are already in flash are skipped. The
    raft log and the board's identity are kept, so a node resumes where it stopped.

    --wipe erases the log, and nothing else. A wiped voter may have forgotten a vote, so it can't
    vote until the leader has heard from all other nodes. Wipe one board of a cluster at a time,
    and save the keys and values first with `raftctl export`.

    It asks before it overwrites other software. In a script, pass --backup, --yes or --wipe.
    With --json it prints an object for one board, and a list of them for several.
    """
    file = completion.cluster_file(click.get_current_context())
    kind = boards.load(board_name, project=Path()) if board_name else None
    if wipe and len(names) > 1:
        raise click.UsageError(f"--wipe takes one board at a time, and not {' and '.join(names)}")
    problems: list[str] = []
    try:
        present = names or ports.candidates()
        described = _project(file, is_needed=len(present) > 1)
        flasher = Flasher(described, kind, firmwares, release, wipe, baud)
        is_single = len(present) == 1 or not names and (wipe or not flasher.members)
        if is_single:
            port = usb.pin(chosen_port(present[0] if len(present) == 1 else None))
            done = {port: _flash_one(flasher, port, yes, backup, file, as_json)}
        else:
            if names or not described:
                found = detect.ask_all(present)
            else:
                are_new = finding.are_new(described, described.everyone)
                found = search.members(described, described.everyone, present, are_new=are_new)
            macs = [b.mac for b in found if isinstance(b, Asked)] if names else [*flasher.members]
            found = prompts.settle(found, macs, yes, backup, file)
            done, problems = _flash_all(flasher, found, macs, as_json)
            if names or len(done) < len(macs):
                problems += [board.problem for board in found if isinstance(board, Silent)]
    except ERRORS as e:
        raise Failure(str(e), NOT_POSSIBLE) from e
    if release and not all(one.released for one in done.values()):
        click.echo(f"warning: {UNCHANGED}", err=True)
    if as_json:
        rows = [{"port": port, **dataclasses.asdict(one)} for port, one in done.items()]
        click.echo(json.dumps(rows[0] if is_single else rows))
    else:
        for port, one in done.items():
            click.echo(summary(port, one, wipe))
    if problems:
        raise Failure("\n".join(problems), NOT_POSSIBLE)


def _project(file: Path, is_needed: bool) -> cluster.Cluster | None:
    """One board can be flashed without cluster.toml, also while that has an error."""
    try:
        return cluster.load(file)
    except FileError:
        if is_needed and file.exists():
            raise
        return None


def _flash_one(
    flasher: Flasher, port: str, yes: bool, backup: Path | None, file: Path, is_silent: bool
) -> Flashed:
    """Go straight to the ROM loader where possible, since the board may be waiting there."""

    def run(claim: bool) -> Flashed:
        with reporting(tables.console(), is_silent) as report:
            return flasher.flash(port, partial(report, ""), claim)

    if backup or (flasher.wipe and is_somebody_there() and not yes):
        there = detect.ask(port)
        if backup and (there.runs != detect.NOTHING or there.program):
            prompts.save(port, there.mac, backup)
        elif prompts.is_strange(there):
            click.confirm(f"{port} holds {prompts.held(there)}. Overwrite it?", abort=True)
    try:
        return run(claim=yes or backup is not None)
    except InUse:
        if not is_somebody_there():
            raise
    there = detect.ask(port)
    (settled,) = prompts.settle([there], [there.mac], yes, backup, file)
    if isinstance(settled, Asked) and settled.refusal:
        raise FlashError(settled.refusal)
    return run(claim=True)


def _flash_all(
    flasher: Flasher, found: Sequence[Asked | Silent], macs: Sequence[str], is_silent: bool
) -> tuple[dict[str, Flashed], list[str]]:
    """Flash the boards with these MACs together. Returns the results by port, and the errors."""
    present = {board.mac: board for board in found if isinstance(board, Asked)}
    problems = [
        f"{flasher.members[mac].title}: the board {mac} was not found: plug it in"
        for mac in macs
        if mac not in present
    ]
    chosen = [board for board in present.values() if board.mac in macs]

    def attempt(board: Asked) -> Flashed | str:
        try:
            return flasher.flash_unless_running(board, partial(report, tables.short(board.port)))
        except ERRORS as e:
            return str(e)

    done = {}
    with reporting(tables.console(), is_silent) as report, Workers() as pool:
        for board, result in zip(chosen, pool.map(attempt, chosen), strict=True):
            if isinstance(result, Flashed):
                done[board.port] = result
            else:
                problems.append(result)
    return done, problems


def summary(port: str, done: Flashed, wipe: bool) -> str:
    written = ", ".join(done.written)
    what = f"{written} written and verified" if written else "all is there already"
    log = WIPED if wipe else f"The raft log is {'new' if done.wiped else 'untouched'}."
    press = "\nIf the board doesn't start, press its RESET button." if done.may_wait else ""
    released = f"{bluetooth_memory.RELEASED}.\n" * done.released
    return f"{port}: {done.board} {done.mac}: {what}.\n{released}{log}{press}"
