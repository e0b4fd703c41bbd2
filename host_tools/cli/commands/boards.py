"""`raftctl boards`"""

import dataclasses
import json
from collections.abc import Sequence

import click
from rich.table import Table

from host_tools.cli.options import NEGATIVE, NOT_POSSIBLE, Failure, boards_argument, json_option
from host_tools.device import ports, search
from host_tools.device.detect import Asked, Silent
from host_tools.device.ports import PortError
from host_tools.text import UNTOLD
from host_tools.ui import tables


@click.command()
@boards_argument
@json_option
def boards(names: tuple[str, ...], as_json: bool) -> None:
    """List the boards that are plugged in, and what runs on them.

    Running nodes aren't disturbed; a node that is starting gets up to 20 seconds. Any other board
    is reset, and its software starts again. A device whose USB id can't be an ESP32's is left
    alone, unless its port is named. A port that another program has open is never touched.

    The exit status is 1 if no board answers.
    """
    try:
        found = search.everything(names)
    except PortError as e:
        raise Failure(str(e), NOT_POSSIBLE) from e
    if as_json:
        click.echo(json.dumps([dataclasses.asdict(board) for board in found]))
    else:
        console = tables.console()
        if not console.is_terminal:  # a script needs whole cells, however long a port's name is
            console.width += max((len(board.port) for board in found), default=0)
        console.print(_table(found))
        for board in found:
            if isinstance(board, Silent):
                click.echo(board.problem)
        if not names and (others := ports.left_alone()):
            click.echo(others, err=True)
    if not any(isinstance(board, Asked) for board in found):
        raise SystemExit(NEGATIVE)


def _table(found: Sequence[Asked | Silent]) -> Table:
    names = ["port", "chip", "MAC", "MicroPython", "node", "runs"]
    has_esp32 = any(isinstance(board, Asked) and board.bluetooth for board in found)
    names += ["Bluetooth"] * has_esp32
    made = tables.plain_table(*names, left=names)
    for board in found:
        if isinstance(board, Silent):
            made.add_row(board.port, *[UNTOLD] * 4, "doesn't answer", style="red")
        else:
            node = UNTOLD if board.node is None else str(board.node)
            version = board.micropython or UNTOLD
            made.add_row(
                board.port, board.chip, board.mac, version, node, board.runs,
                *[board.bluetooth or UNTOLD] * has_esp32, style=tables.ROLE_STYLES.get(board.runs),
            )  # fmt: skip
    return made
