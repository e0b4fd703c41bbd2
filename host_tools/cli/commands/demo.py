"""`raftctl demo`"""

import dataclasses
import tempfile
from pathlib import Path

import click

from host_tools.cli.commands.node import interpreter_option
from host_tools.cli.options import NEGATIVE, NOT_POSSIBLE, Failure
from host_tools.config import keys
from host_tools.config.cluster import Cluster, on_free_ports
from host_tools.local import launcher
from host_tools.local.demo import Demo, DemoError, Result
from host_tools.terminal import has_keyboard
from host_tools.ui import tables
from host_tools.ui.screens import Lines, Terminal
from host_tools.virtual.habits import ALL, HABITS

NODES = 5
FLASH_KB = 8192
MAX_SECONDS = 1800.0  # every acknowledged write is kept in memory until the end


@click.command()
@click.option(
    "--nodes",
    type=click.IntRange(3, 9),
    default=NODES,
    show_default=True,
    metavar="N",
    help="Number of nodes; it takes three to survive a failure.",
)
@interpreter_option
@click.option(
    "--seconds",
    type=click.FloatRange(0, MAX_SECONDS),
    metavar="SECONDS",
    help="Approximate duration.  [default: each step once]",
)
@click.option(
    "--habit",
    "habits",
    type=click.Choice([*HABITS, ALL]),
    multiple=True,
    metavar="NAME",
    help="A board quirk to imitate, or all; repeatable.",
)
@click.option("--raw", "is_raw", is_flag=True, help="Show the nodes' events with their fields.")
def demo(
    nodes: int, interpreter: str, seconds: float | None, habits: tuple[str, ...], is_raw: bool
) -> None:
    """Watch a cluster lose its leader and elect another one.

    Starts local nodes, writes continuously, and kills and restarts the leader three times, and
    then a majority. At the end it checks that every node's flash has every acknowledged write. The
    exit status is 1 if one was lost.
    """
    try:
        launcher.interpreter_command(interpreter)
    except launcher.DeskError as e:
        raise Failure(str(e), NOT_POSSIBLE) from e
    with tempfile.TemporaryDirectory(prefix="raft-demo-") as folder:
        cluster = on_free_ports(Path(folder) / "cluster.toml", nodes)
        habits = HABITS if ALL in habits else habits
        cluster = dataclasses.replace(cluster, flash_kb=FLASH_KB, habits=habits)
        cluster.path.write_text(cluster.to_toml(), encoding="utf-8")
        keys.ensure(cluster.path, cluster.name)
        try:
            result = perform(cluster, interpreter, seconds, is_raw)
        except DemoError as e:
            raise Failure(str(e), NEGATIVE) from e
    summarize(result, nodes)
    if not result.is_good:
        click.get_current_context().exit(NEGATIVE)


def perform(cluster: Cluster, interpreter: str, seconds: float | None, is_raw: bool) -> Result:
    """The demonstration, as a terminal shows it or as lines."""
    title = f"{len(cluster.nodes)} nodes under {interpreter}"
    console = tables.console()
    if console.is_terminal and has_keyboard():
        with Terminal(cluster, title, console) as terminal:
            return Demo(cluster, interpreter, seconds, terminal, is_raw).run()
    click.echo(f"{title}, their state in {cluster.path.parent}")
    return Demo(cluster, interpreter, seconds, Lines(), is_raw).run()


def summarize(result: Result, nodes: int) -> None:
    click.echo()
    click.echo(f"elections: {result.elections}")
    click.echo(f"failover:  {result.fail_overs()}")
    click.echo(f"writes:    {result.writes} acknowledged, looked for in all {nodes} nodes")
    click.echo(f"lost: {result.lost}")
    if result.doubled:
        click.echo(f"applied twice: {result.doubled}")
