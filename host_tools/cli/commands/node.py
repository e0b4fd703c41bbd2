"""`raftctl node`"""

from pathlib import Path

import click

from host_tools.cli import completion
from host_tools.cli.options import NOT_POSSIBLE, Failure, cluster_option
from host_tools.config import cluster
from host_tools.local import launcher

interpreter_option = click.option(
    "--interpreter",
    default=launcher.CPYTHON,
    show_default=True,
    metavar="NAME",
    help="cpython, micropython, or an interpreter's name such as micropython-i386.",
)


@click.command()
@cluster_option
@click.option(
    "--id",
    "node",
    type=int,
    required=True,
    metavar="N",
    help="The node's id.",
    shell_complete=completion.nodes,
)
@interpreter_option
@click.option(
    "--state",
    type=click.Path(path_type=Path, file_okay=False),
    metavar="DIR",
    help="The node's folder, in place of a board's flash. "
    "[default: state/node-N beside the cluster file]",
)
@click.option(
    "--app",
    type=click.Path(path_type=Path, exists=True, dir_okay=False),
    metavar="FILE.py",
    help="The app that runs the node, like `[app]` on a board.",
)
@click.option(
    "--hardware",
    type=click.Path(path_type=Path, file_okay=False),
    metavar="DIR",
    help="The app's fake devices and modules.  [default: desk/ beside the cluster file]",
)
def node(
    cluster_file: Path,
    node: int,
    interpreter: str,
    state: Path | None,
    app: Path | None,
    hardware: Path | None,
) -> None:
    """Run a node or a client board on this machine.

    Runs in the foreground, and prints its events to stdout, one per line. SIGTERM and Ctrl-C stop
    it; a leader transfers leadership first. Acknowledged writes survive even SIGKILL. A node that
    can't go on, as after a lasting disk error, ends with status 1.

    The app gets this computer's clock. It gets a board's clock on a client board, and on a node of
    a local cluster that has --hardware or a folder desk/.
    """
    described = cluster.load(cluster_file)
    try:
        launcher.become_node(described, node, interpreter, state, app, hardware)
    except launcher.DeskError as e:
        raise Failure(str(e), NOT_POSSIBLE) from e
