"""`raftctl salvage`"""

import re
from itertools import product
from pathlib import Path

import click

from host_tools.cli import completion
from host_tools.cli.commands.backup import STDOUT, save
from host_tools.cli.commands.values import answer_no
from host_tools.cli.options import NOT_POSSIBLE, Failure, ports_of
from host_tools.device import log_partition
from host_tools.device.flashing import FlashError
from host_tools.device.ports import PortError
from host_tools.device.repl import ReplError
from host_tools.local.launcher import FLASH_FILE
from host_tools.ops.backup.salvage import replay, report
from host_tools.ops.backup.salvage.records import SECTOR_BYTES, NoLog
from host_tools.raftlib import NoteFile, log_files


@click.command()
@click.argument("flash", required=False, type=click.Path(path_type=Path))
@click.option(
    "--port",
    metavar="PORT",
    shell_complete=completion.found_ports,
    help="Read this board: /dev/ttyUSB0, COM3, a URL, or a node id.",
)
@click.option(
    "-o",
    "--output",
    default=STDOUT,
    type=click.Path(dir_okay=False, allow_dash=True),
    metavar="FILE",
    help="Write this file, which must be new.  [default: stdout]",
)
@click.option(
    "--unverified", is_flag=True, help="Include values that may never have been stored as such."
)
def salvage(flash: Path | None, port: str | None, output: str, unverified: bool) -> None:
    """Save the intact keys of a node with a damaged flash.

    It reads a board on a cable, or FLASH: a stopped node's raft.flash or its log's folder. It
    needs no majority, and doesn't change the flash. A board's node is stopped meanwhile.

    The result is a file for `raftctl import`. Keys that are lost or may be stale are named on
    stderr. If no key is left, nothing is written, and the exit status is 1.
    """
    if bool(flash) == bool(port):
        raise Failure("name either a local node's flash file, or a board with --port", NOT_POSSIBLE)
    if output != STDOUT and Path(output).is_file():
        raise Failure(f"{output} exists, and may be a backup: choose another name", NOT_POSSIBLE)
    try:
        image, note = (_of_file(flash), _note_of(flash)) if flash else _of_board(str(port))
        result = replay.salvage(image, unverified, note)
    except NoLog as e:
        raise Failure(f"{flash or port} can't be salvaged: {e}", NOT_POSSIBLE) from e
    for sentence in report.sentences(result, unverified):
        click.echo(sentence, err=True)
    if not result.contents.entries:
        answer_no("no intact key was found, so nothing was written")
    save(result.contents, output)
    click.echo(
        f"Keys salvaged: {len(result.contents.entries)}. "
        "Sessions and apps' own state machines aren't included.",
        err=True,
    )


def _of_file(path: Path) -> bytes:
    if path.is_dir() and not (path / FLASH_FILE).exists():
        return _of_sector_files(path)
    path = path / FLASH_FILE if path.is_dir() else path
    try:
        return path.read_bytes()
    except OSError as e:
        raise Failure(f"{path} can't be read: {e.strerror}", NOT_POSSIBLE) from e


def _of_sector_files(folder: Path) -> bytes:
    """The log of a script's node. Files that are missing, short or unreadable count as damaged."""
    groups = [int(one.name) for one in folder.glob("*") if re.fullmatch(r"[0-9]{1,4}", one.name)]
    if not groups:
        raise NoLog(f"it has neither {FLASH_FILE} nor the numbered folders of a script's log")
    image = bytearray()
    for group, number in product(range(max(groups) + 1), range(log_files.GROUP)):
        try:
            data = (folder / str(group) / str(number)).read_bytes()
        except OSError:
            data = bytes(SECTOR_BYTES)
        image += data[:SECTOR_BYTES].ljust(SECTOR_BYTES, b"\0")  # 0xFF would pass for unused.
    return bytes(image)


def _note_of(path: Path) -> bytes:
    return NoteFile(str(path if path.is_dir() else path.parent)).load_note()


def _of_board(name: str) -> tuple[bytes, bytes]:
    port = ports_of([name], may_reset=False)[0]
    click.echo(f"{port}: reading the flash log, which can take minutes", err=True)
    try:
        return log_partition.read(port)
    except (PortError, ReplError, FlashError) as e:
        raise Failure(str(e), NOT_POSSIBLE) from e
