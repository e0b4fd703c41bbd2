"""`raftctl time`"""

import json
from collections.abc import Container, Mapping
from dataclasses import asdict
from pathlib import Path

import click
from rich.text import Text

from host_tools import text
from host_tools.cli.commands.values import answer_no, connected
from host_tools.cli.options import (
    NOT_POSSIBLE,
    Failure,
    cluster_option,
    json_option,
    timeout_option,
)
from host_tools.client.transport.busy import TooBusy
from host_tools.config.cluster import Cluster
from host_tools.device.messages.log_parser import UNPRINTABLE
from host_tools.local.runtime import time_source
from host_tools.ops import time_of_day
from host_tools.ops.time_of_day import Reading
from host_tools.ui import tables

UNUSED = (
    "no board that answers keeps the time of day: only an app with node.schedule(at=...), "
    "node.utc() or node.local_time() does"
)
UNSYNCHRONIZED = "warning: this computer's clock isn't synchronized: check the time that it has set"


@click.command()
@click.option("--set", "is_setting", is_flag=True, help="Set it from this computer's clock.")
@cluster_option
@timeout_option
@json_option
def time(is_setting: bool, cluster_file: Path, timeout: float, as_json: bool) -> None:
    """Show or set the boards' time of day.

    Shows each board's time, how far it is ahead of this computer's, and where it came from. A time
    that is set lasts until all boards are off at once, or another source replaces it.

    The exit status is 1 if no board keeps the time, or one that answers doesn't know it or hasn't
    taken it.
    """
    with connected(cluster_file, timeout) as client:
        cluster, clocks = client.cluster, time_of_day.read(client)
        lacking = [board for board, clock in clocks.items() if clock == Reading()]
        if client.busy_nodes and not any(clocks.values()):
            raise TooBusy(client.busy_nodes, "no clock can be read")
        if is_setting:
            if not any(clocks.values()):
                raise Failure(UNUSED, NOT_POSSIBLE)
            clocks, lacking = time_of_day.set_clocks(client)
            if not time_source.is_synchronized():
                click.echo(UNSYNCHRONIZED, err=True)
    if as_json:
        boards = {board: asdict(clock) if clock else None for board, clock in clocks.items()}
        click.echo(json.dumps({"timezone": cluster.clock.timezone or None, "boards": boards}))
    elif any(clocks.values()):
        _print(cluster, clocks, client.busy_nodes)
    if not any(clocks.values()):
        answer_no(UNUSED)
    if lacking:
        answer_no(_advice(cluster, lacking, is_setting))


def _print(cluster: Cluster, clocks: Mapping[int, Reading | None], busy: Container[int]) -> None:
    table = tables.plain_table("board", "time", "ahead", "source", "set", left=("time", "source"))
    for board, clock in sorted(clocks.items()):
        if clock and clock.utc and clock.set_at is not None:
            table.add_row(
                str(board),
                time_of_day.shown(cluster, clock.utc),
                f"{clock.ahead_s:+}s",
                Text(UNPRINTABLE.sub("\ufffd", str(clock.source))),
                f"{text.duration(1000 * max(0, clock.utc - clock.set_at))} ago",
            )
        elif board in busy:
            table.add_row(str(board), tables.BUSY)
        else:
            table.add_row(str(board), "unknown" if clock else tables.UNREACHABLE)
    tables.console().print(table)


def _advice(cluster: Cluster, lacking: list[int], was_set: bool) -> str:
    boards = f"board{'s' * (len(lacking) > 1)} {text.listed(lacking)}"
    logs = f"`raftctl logs {lacking[0]}`"
    if was_set:
        return f"the time wasn't taken by {boards}: see `raftctl status` and {logs}"
    remedy = f"name an SNTP `server` under [clock] in {cluster.path}"
    if cluster.clock.server:
        remedy = f"see in {logs} why {cluster.clock.server[0]} doesn't give it"
    return f"the time is unknown on {boards}: run `raftctl time --set`, or {remedy}"
