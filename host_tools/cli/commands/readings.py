"""`raftctl readings`"""

import json
from pathlib import Path

import click
from rich.text import Text

from host_tools.cli.commands.values import connected
from host_tools.cli.options import cluster_option, json_option, timeout_option
from host_tools.client import jobs
from host_tools.client.readings import Reading, read
from host_tools.device.messages.log_parser import UNPRINTABLE
from host_tools.text import UNTOLD, duration
from host_tools.ui import tables


@click.command()
@cluster_option
@timeout_option
@json_option
def readings(cluster_file: Path, timeout: float, as_json: bool) -> None:
    """Show the sensors' values that the boards share.

    A value is shown only while a board confirms that it isn't too old. `from` is the board that has
    measured it. A reading has several lines if boards declare it differently.
    """
    with connected(cluster_file, timeout) as client:
        found = client.perform(read, jobs.statuses(client))
    if as_json:
        click.echo(json.dumps([_as_object(one) for one in found]))
    elif found:
        _print(found)
    else:
        click.echo("No board declares a reading: see node.reading().", err=True)


def _as_object(one: Reading) -> dict[str, object]:
    return one.fields | {"value": one.value, "source": one.source, "boards": one.boards}


def _print(found: list[Reading]) -> None:
    names = "reading", "value", "from", "max age", "boards"
    table = tables.plain_table(*names, left=names)
    for one in found:
        age, boards = duration(1000 * one.fields["max_age_s"]), " ".join(map(str, one.boards))
        cells = one.name, one.shown, str(one.source or UNTOLD), age, boards
        table.add_row(*(Text(UNPRINTABLE.sub("\ufffd", cell)) for cell in cells))
    tables.console().print(table)
