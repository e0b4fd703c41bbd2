"""`raftctl settings`"""

# mypy: allow-untyped-calls

import json
from pathlib import Path
from typing import Any

import click
from rich.text import Text

from host_tools.cli.commands.values import connected
from host_tools.cli.options import cluster_option, json_option, timeout_option
from host_tools.client import settings as declared
from host_tools.client.reports.overview import rightful
from host_tools.client.settings import Declaration
from host_tools.device.messages.log_parser import UNPRINTABLE
from host_tools.ops import time_of_day
from host_tools.ops.diagnosis.findings import unpublished
from host_tools.raftlib import setting_rules, shared
from host_tools.ui import tables

SHOWN_CHARACTERS = 40  # of a value


@click.command()
@cluster_option
@timeout_option
@json_option
def settings(cluster_file: Path, timeout: float, as_json: bool) -> None:
    """List the settings that the boards' apps declare.

    Change one with `raftctl put settings/NAME VALUE`, and return to its default with `raftctl
    delete settings/NAME`. A setting has several lines if boards declare it differently.
    """
    with connected(cluster_file, timeout) as client:
        statuses = rightful(time_of_day.node_statuses(client))
        listed = client.perform(declared.still_declared, statuses)
        rows = [(one, client.get(one.key)) for one in listed]
    if as_json:
        click.echo(json.dumps([_as_object(*row) for row in rows]))
    elif rows:
        _print(rows)
    else:
        click.echo("No board declares a setting: see node.setting().", err=True)
    for sentence in unpublished(statuses):
        click.echo(sentence, err=True)


def _as_object(one: Declaration, stored: bytes | None) -> dict[str, Any]:
    value = one.value_of(stored)
    return one.fields | {
        "key": one.key.decode(),
        "value": value,
        "stored": None if stored is None else stored.decode(errors="replace"),
        "fits": value is not None,
        "boards": one.boards,
    }


def _print(rows: list[tuple[Declaration, bytes | None]]) -> None:
    names = "setting", "value", "default", "allowed", "boards"
    table = tables.plain_table(*names, left=names)
    for column in table.columns[1:]:
        column.no_wrap, column.overflow = False, "fold"
    notes = []
    for one, stored in rows:
        value = one.value_of(stored)
        if value is None:
            notes.append(
                f"{one.key.decode()} is {shared.decoded(stored)!r:.{SHOWN_CHARACTERS}}, and must "
                f"be {one.allowed}: the app can't read it until you `put` another value"
            )
        default = one.row[setting_rules.DEFAULT]
        cells = (
            one.name,
            _shown(value),
            _shown(default),
            one.allowed,
            " ".join(map(str, one.boards)),
        )
        table.add_row(*(Text(UNPRINTABLE.sub("\ufffd", cell)) for cell in cells))
    tables.console().print(table)
    for note in notes:
        click.echo(UNPRINTABLE.sub("\ufffd", note))


def _shown(value: object) -> str:
    if value is None:
        return "not allowed"
    return value if isinstance(value, str) and value else json.dumps(value)
