"""`raftctl transfer`"""

from pathlib import Path

import click

from host_tools.cli import completion
from host_tools.cli.commands.values import connected
from host_tools.cli.options import cluster_option, timeout_option
from host_tools.client import Refused
from host_tools.config.cluster import MAX_NODE
from host_tools.ops.membership import quorum


@click.command()
@click.argument(
    "node", type=click.IntRange(1, MAX_NODE), required=False, metavar="[ID]",
    shell_complete=completion.nodes,
)  # fmt: skip
@cluster_option
@timeout_option
def transfer(node: int | None, cluster_file: Path, timeout: float) -> None:
    """Transfer leadership to node ID, or to the best other voter.

    The new leader catches up first. Writes wait meanwhile, and none fails.
    """
    with connected(cluster_file, timeout) as client:
        try:
            leader = client.transfer(node or 0) or quorum.membership(client).leader
        except Refused:
            members = quorum.membership(client).nodes
            if node and node not in members:
                known = ", ".join(map(str, members))
                raise Refused(f"there is no node {node}: the members are {known}") from None
            raise
    click.echo(f"Node {leader} leads.")
