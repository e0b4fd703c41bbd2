"""`raftctl deploy --check`"""

import json
from typing import Any

import click
from rich.text import Text

from host_tools import dry_run
from host_tools.cli.options import NOT_POSSIBLE, Failure
from host_tools.config.cluster import Cluster
from host_tools.ops.deploy.checks import apps
from host_tools.ops.deploy.checks.apps import Build
from host_tools.toolchain import symbols
from host_tools.toolchain.apps.usage import Need
from host_tools.toolchain.errors import BuildError
from host_tools.toolchain.memory.plan import HEAP
from host_tools.ui import progress, tables

LARGE_LOAN = (
    "This assumes that the radio can lend that much, as an ESP32's can up to MicroPython 1.28. "
    "`deploy` fails on a board that can't."
)


def report(described: Cluster, as_json: bool, force: bool = False) -> None:
    """Print the memory budget for each kind of board; exit with NOT_POSSIBLE if one is exceeded."""
    try:
        builds, notes = _check(described, force)
    except BuildError as e:
        raise Failure(f"{e}: correct it, and check again", NOT_POSSIBLE) from e
    rows = [_as_object(build) for build in builds]
    rows[0]["warnings"] += notes
    if as_json:
        click.echo(json.dumps(rows))
    else:
        for build in builds:
            _print(build)
        for note in dict.fromkeys(note for row in rows for note in row["warnings"]):
            click.echo(f"warning: {note}", err=True)
    worst = max(builds, key=lambda build: build.memory.missing if build.is_small else 0)
    if worst.refusal:
        raise Failure(worst.refusal, NOT_POSSIBLE)


def _check(described: Cluster, force: bool) -> tuple[list[Build], list[str]]:
    """The builds, and the warnings of the dry runs. Raises BuildError and Refused."""
    console = tables.console()
    with progress.reporting(console, is_silent=not console.is_terminal) as show:
        show("", "trying the app", None)
        described, notes = apps.try_out(described, dry_run.run, force)
        apps.refuse_unequal_machines(described)
        show("", "building the firmware", None)
        builds = apps.builds(described)
        # Boards that have never been deployed to store nothing, so none is looked for.
        nodes = described.nodes.values()
        if any(not node.mac or symbols.exist(described.folder, node.id) for node in nodes):
            show("", "reading the store", None)
            apps.refuse_for_the_store(described)
    return builds, notes


def _as_object(build: Build) -> dict[str, Any]:
    built, memory, is_small = build.built, build.memory, build.is_small
    from_board = [
        f"{by.file} {'imports' if by.need == Need.CERTAIN else 'may import'} {module}, which is "
        "neither in its folder nor built into MicroPython"
        for module, by in built.missing.items()
    ]
    return {
        "board": build.title,
        "node": memory.node,
        "modules": memory.modules,
        "room_kb": memory.room_kb if is_small else None,
        "reserve": memory.reserve if is_small else None,
        "heap_loan": memory.loan if is_small else 0,
        "released": build.board.is_released,
        "missing": memory.missing if is_small else 0,
        "warnings": build.notes + from_board,
    }


def _print(build: Build) -> None:
    memory = build.memory
    rows = [("node", memory.node), *memory.modules.items()]
    if build.is_small:
        rows = [*memory.rows(), ("heap", memory.heap + memory.loan)]
        rows += [("of that, from the radio", memory.loan)] * bool(memory.loan)
        rows += [("missing", memory.missing)] * bool(memory.missing)
    table = tables.plain_table(build.title, "bytes", left=(build.title,))
    for name, size in rows:
        table.add_row(Text(name), f"{size:,}")
    tables.console().print(table)
    if build.is_small and memory.loan > memory.sure_loan and not memory.missing:
        click.echo(LARGE_LOAN, err=True)
    if build.board.is_released:
        click.echo("This assumes that `raftctl up` has released Bluetooth's memory.", err=True)
    elif build.is_small and memory.heap <= HEAP:
        click.echo("This assumes a stock MicroPython image, with Bluetooth.", err=True)
