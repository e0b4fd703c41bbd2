"""`raftctl bridge`"""

import asyncio
from contextlib import suppress
from pathlib import Path

import click

from host_tools import compat
from host_tools.cli.options import NOT_POSSIBLE, Failure, cluster_option
from host_tools.raftlib import preload


@click.command()
@cluster_option
def bridge(cluster_file: Path) -> None:
    """Join the cluster to MQTT and Home Assistant.

    Publishes the cluster, its nodes and each [[entity]] of cluster.toml to the broker of [mqtt],
    and writes what is changed in Home Assistant. It waits for a broker or cluster that is down.
    Of several bridges, one is active. Ctrl-C stops it.
    """
    preload("raft")
    asyncio.run(_serve(cluster_file))


async def _serve(cluster_file: Path) -> None:
    from host_tools.bridge import connection, service  # here, so that --help stays quick

    running = asyncio.create_task(service.run(cluster_file, click.echo))
    compat.on_stop_signals(running.cancel)
    try:
        with suppress(asyncio.CancelledError):
            await running
    except connection.BrokerRefused as e:
        raise Failure(str(e), NOT_POSSIBLE) from e
