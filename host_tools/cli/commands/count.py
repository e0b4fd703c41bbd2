"""`raftctl count`: a counter in the key-value store."""

from pathlib import Path

import click

from host_tools.cli.commands.values import about, connected
from host_tools.cli.options import TakesValues, cluster_option, timeout_option


@click.command(cls=TakesValues)
@click.argument("key")
@click.argument("delta", type=int, default=1)
@cluster_option
@timeout_option
def count(key: str, delta: int, cluster_file: Path, timeout: float) -> None:
    """Add DELTA, or 1, to the number at KEY, and print the sum.

    DELTA may be negative. A missing key counts as 0. A key that expires is refused, since a count
    would make it permanent.
    """
    with connected(cluster_file, timeout) as client:
        if ttl_s := client.ttls(key).get(key):
            raise ValueError(
                f"{key} expires, and a count would make it permanent: `raftctl put` the new "
                f"number, with --ttl {ttl_s} if it should still expire"
            )
        with about(key):
            click.echo(client.add(key, delta))
