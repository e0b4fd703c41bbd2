"""`raftctl erase`"""

from pathlib import Path

import click

from host_tools.cli import prompts
from host_tools.cli.options import NOT_POSSIBLE, Failure, chosen_port, port_option
from host_tools.config.boards import REACHED_BYTES
from host_tools.device import flashing, usb
from host_tools.device.flashing import FlashError
from host_tools.device.ports import PortError
from host_tools.device.repl import ReplError
from host_tools.terminal import is_somebody_there

REJOIN = (
    "`raftctl up` makes it a node again, which has no vote until a leader has brought it up to "
    "date. So erase one voter at a time, unless you want to start afresh."
)
LOST = (
    "MicroPython, all files, the raft log and its identity will be gone. "
    f"{REJOIN} To keep a copy of its files: --backup FOLDER. To keep the "
    "cluster's keys and values: `raftctl export`, while a majority still runs."
)


@click.command()
@port_option
@click.option("--yes", is_flag=True, help="Don't ask for confirmation.")
@prompts.backup_option
def erase(port: str | None, yes: bool, backup: Path | None) -> None:
    """Erase all of a board's flash.

    MicroPython, all files, the raft log and its identity are lost. The command names the board and
    asks for confirmation first.

    After `raftctl up`, an erased voter has no vote until a leader has brought it up to date. That
    needs a majority of the other voters, so erase one at a time. To empty only the log, use
    `raftctl flash --wipe`.

    Before you erase a cluster's boards, save its keys and values with `raftctl export`.
    """
    try:
        port = usb.pin(chosen_port(port))
        if not yes and not is_somebody_there():
            raise Failure(f"no terminal to confirm on: to erase {port}, pass --yes", NOT_POSSIBLE)
        board = flashing.ask(port, may_ask=True)
        which = f"{port}: {board.chip} {board.mac}"
        holds = f", with {board.program}" if board.program else ""
        click.echo(f"{which}, {board.flash_bytes >> 20} MB of flash{holds}")
        for warning in dict.fromkeys(board.warnings):
            click.echo(f"warning: esptool said: {warning}", err=True)
        click.echo(LOST)
        if not yes:
            click.confirm("Erase it?", abort=True)
        if backup:
            prompts.save(port, board.mac, backup)
        click.echo("erasing, which takes a while")
        flashing.erase(port, board.mac)
    except (FlashError, PortError, ReplError, OSError) as e:
        raise Failure(str(e), NOT_POSSIBLE) from e
    is_whole = board.flash_bytes <= REACHED_BYTES
    rest = (
        ""
        if is_whole
        else f", except the flash beyond {REACHED_BYTES >> 20} MB, which no node uses"
    )
    click.echo(f"{which}: erased{rest}. {REJOIN}")
