"""`raftctl view`"""

import asyncio
import dataclasses
import os
import tempfile
import webbrowser
from contextlib import ExitStack, suppress
from pathlib import Path

import click
from click.core import ParameterSource

from host_tools import compat
from host_tools.cli import make_advice
from host_tools.cli.commands.node import interpreter_option
from host_tools.cli.options import NOT_POSSIBLE, Failure, cluster_option
from host_tools.config import cluster as cluster_module
from host_tools.config import keys
from host_tools.config.cluster import Cluster
from host_tools.device import search
from host_tools.files import write_output, write_whole
from host_tools.local import launcher, twin
from host_tools.local.twin import Twin
from host_tools.raftlib import preload

NODES = 5
SPARE = 2  # that can be added
PACES = (1, 2, 5, 10, 20, 50, 100)
FLASH_KB = 104  # so little that snapshots are soon needed
STATE_KB = 8


@click.command()
@cluster_option
@click.option(
    "--nodes",
    type=click.IntRange(1, 9),
    metavar="N",
    help="Start this many local nodes, ignoring any cluster file.  [default: 5 if there is no "
    "cluster file]",
)
@click.option(
    "--desk",
    is_flag=True,
    help="Run all nodes and clients of the cluster file on this machine, with their apps and "
    "imitated pins, in place of its boards.",
)
@click.option(
    "--slow",
    type=click.Choice([str(pace) for pace in PACES]),
    default="20",
    show_default=True,
    help="Slow the nodes' clocks by this factor; adjustable on the page.",
)
@interpreter_option
@click.option(
    "--port", type=click.IntRange(0, 65535), default=0, help="TCP port of the page.  [default: any]"
)
@click.option(
    "--record",
    type=click.Path(path_type=Path, dir_okay=False, writable=True),
    metavar="FILE.html",
    help="On exit, save the run as a page that plays offline.",
)
@click.option(
    "--listen/--no-listen",
    default=True,
    help="Show the events of boards on USB. This occupies their serial ports.",
)
@click.option("--browser/--no-browser", default=True, help="Open the page in a browser.")
def view(
    cluster_file: Path,
    nodes: int | None,
    desk: bool,
    slow: str,
    interpreter: str,
    port: int,
    record: Path | None,
    listen: bool,
    browser: bool,
) -> None:
    """Watch a cluster live in a browser.

    Shows the cluster of cluster.toml, or starts a temporary one. For a cluster with an app it opens
    the owner's page, which links to the view of Raft. Ctrl-C stops the view and the nodes that it
    started.
    """
    if desk and nodes:
        raise click.UsageError("--desk runs the nodes of the cluster file: leave out --nodes")
    try:
        launcher.interpreter_command(interpreter)
    except launcher.DeskError as e:
        raise Failure(str(e), NOT_POSSIBLE) from e
    with ExitStack() as stack:
        source = click.get_current_context().get_parameter_source("cluster_file")
        is_named = source is not ParameterSource.DEFAULT
        is_own = desk or nodes is not None or not (is_named or os.path.lexists(cluster_file))
        local = None
        if is_own:
            folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="raft-view-")))
            local = twin.make(cluster_module.load(cluster_file), folder) if desk else None
            cluster = (
                local.cluster if local else own_cluster(folder / "cluster.toml", nodes or NODES)
            )
        else:
            cluster = cluster_module.load(cluster_file)
        has_boards = any(member.mac for member in cluster.nodes.values())
        names = search.to_watch(cluster) if listen and has_boards else []
        try:
            # Windows' default loop stops reading a UDP socket after its first error.
            with asyncio.Runner(loop_factory=asyncio.SelectorEventLoop) as runner:
                runner.run(
                    show(
                        cluster, is_own, interpreter, int(slow), port, record, browser, names, local
                    )
                )
        except OSError as e:
            raise Failure(f"{e.filename or f'port {port}'}: {e.strerror}", NOT_POSSIBLE) from e


def own_cluster(path: Path, nodes: int) -> Cluster:
    """A new one, with nodes to spare that wait to be added."""
    cluster = cluster_module.on_free_ports(path, nodes + SPARE)
    members = {
        i: dataclasses.replace(member, join=i > nodes) for i, member in cluster.nodes.items()
    }
    cluster = dataclasses.replace(
        cluster, name="view", nodes=members, flash_kb=FLASH_KB, state_kb=STATE_KB
    )
    path.write_text(cluster.to_toml(), encoding="utf-8")
    keys.ensure(path, cluster.name)
    return cluster


def how_to_get_nodes(cluster: Cluster) -> str:
    """Advice for a cluster of which no node answers."""
    if any(member.mac for member in cluster.nodes.values()):
        start = "Switch the boards on, or set new ones up with `raftctl up`."
    else:
        start = f"Start each node, as with `raftctl node --id {min(cluster.nodes)}`."
    desk = "Or run a copy of the cluster on this computer: `raftctl view --desk`."
    return make_advice.as_printed(f"{start}\n{desk}")


def redirect_to(address: str, cleanup: ExitStack) -> str:
    """The URL of a private file that leads there. Raises OSError.

    The address holds the view's secret, and every account can read a browser's command line.
    """
    # A browser from a snap, as on Ubuntu, can read neither /tmp nor hidden folders.
    file = Path.home() / f"raftctl-view-{os.urandom(4).hex()}.html"
    write_whole(file, f'<meta http-equiv="refresh" content="0; url={address}">'.encode())
    cleanup.callback(file.unlink, missing_ok=True)
    return file.as_uri()


async def show(
    cluster: Cluster,
    is_own: bool,
    interpreter: str,
    slow: int,
    port: int,
    record: Path | None,
    browser: bool,
    names: list[str],
    local: Twin | None,
) -> None:
    """Until SIGINT or SIGTERM. names: of ports with boards."""
    from host_tools.ui.web import page  # here, so that --help stays quick
    from host_tools.ui.web.controller import Stage
    from host_tools.ui.web.server import Pages

    preload("raft")
    ended = asyncio.Event()
    compat.on_stop_signals(ended.set)
    pages = Pages(port)
    pages.stage = Stage(
        cluster, is_own, interpreter, slow, pages.take, names, local,
        advice="" if is_own else how_to_get_nodes(cluster),
        on_advice=lambda text: click.echo(f"No node of {cluster.path.name} answers.\n{text}"),
    )  # fmt: skip
    async with pages.stage, pages:
        click.echo(f"{pages.address}\nCtrl-C ends it.")
        if local:
            click.echo(f"Other commands reach these boards with --cluster {cluster.path}")
        with ExitStack() as stack:
            if browser:
                with suppress(OSError):  # The address has been printed.
                    await asyncio.to_thread(webbrowser.open, redirect_to(pages.address, stack))
            await ended.wait()
        if record:
            write_output(record, page.made(cluster.name, pages.stage.history.packed()).encode())
