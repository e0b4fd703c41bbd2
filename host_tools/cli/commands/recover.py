"""`raftctl recover`"""

import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import click

from host_tools.cli.commands.values import connected
from host_tools.cli.options import (
    NOT_COMMITTED,
    NOT_POSSIBLE,
    Failure,
    cluster_option,
    timeout_option,
)
from host_tools.client import Client, Refused, Unknown
from host_tools.client.reports.membership import Membership
from host_tools.client.reports.overview import leader_of
from host_tools.client.reports.status import Status, Statuses, parsed
from host_tools.config import edit, keys
from host_tools.ops.diagnosis import foundings, majority
from host_tools.ops.diagnosis.problems import problem
from host_tools.ops.diagnosis.script_advice import NEW_KEY
from host_tools.ops.membership import key_rotation, quorum
from host_tools.terminal import is_somebody_there
from host_tools.text import listed
from host_tools.ui import tables

LEAD_S = 10.0
LOOK_S = 0.1


@click.command()
@cluster_option
@click.option("--yes", is_flag=True, help="Don't ask for confirmation.")
@timeout_option
def recover(cluster_file: Path, yes: bool, timeout: float) -> None:
    """Form a new cluster from the surviving nodes.

    Use it only if the majority is gone for good. It shows what may be lost, and asks for
    confirmation. All surviving nodes must be running. The others are removed from cluster.toml;
    erase them before they run again, or they might form a cluster of their own.

    The cluster gets a new key, so that lost nodes can't disturb it if they return. Give that key to
    all survivors at once. Lost values can then be restored with `raftctl import`, from a file
    that `raftctl export` wrote earlier.
    """
    keys.of(cluster_file)  # or another one can't be made later
    with connected(cluster_file, timeout) as client:
        told = client.members()
        _check_unled(told.leader)
        statuses = parsed(client.statuses())
        _check_unled(leader_of(statuses))
        if client.busy_nodes:  # They would be left out.
            raise Failure(problem(f"node {min(client.busy_nodes)}", "busy").line, NOT_COMMITTED)
        _check_majority(statuses, told)
        survivors = [node for node in statuses if node in told.nodes]
        best = max(survivors, key=lambda node: _log(statuses[node]))
        gone = [node for node in told.nodes if node not in survivors]
        tables.console().print(_table(statuses, survivors, best))
        click.echo(f"Node {best} has the longest log, and the new cluster starts from it.")
        click.echo("Acknowledged writes that are in none of these logs are LOST.")
        click.echo("Locks may then issue fencing numbers again. If you have a file from")
        click.echo(
            "`raftctl export`, `raftctl import FILE --dry-run` shows afterwards what differs."
        )
        click.echo(f"Left out for ever: {listed(gone)}. Erase each of these before it runs again.")
        if not yes:
            _ask(survivors)
        leader = _recovered(client, best, survivors)
    edit.note_cluster_exists(cluster_file)
    for node in gone:
        if node in client.cluster.nodes:
            edit.remove_node(cluster_file, node)
    click.echo(f"Node {leader} leads; members: {listed(survivors)}.")
    key_rotation.replace(client.cluster)
    click.echo("The cluster has another key, which those left out don't have. Now")
    for line in key_rotation.restart(survivors, client.cluster, at_once=True):
        click.echo(f"  {line}")
    if not all(statuses[node].is_deployed for node in survivors):
        click.echo(NEW_KEY)
    click.echo("Until then raftctl can't reach them.")


def _check_unled(leader: int) -> None:
    if leader:
        raise Failure(
            f"node {leader} leads, so the majority is there: `raftctl remove` removes the others",
            NOT_POSSIBLE,
        )


def _check_majority(statuses: Statuses, told: Membership) -> None:
    """Raises Failure where there is nothing to recover, or nothing to recover it from."""
    alive = [voter for voter in told.voters if voter in statuses]
    is_majority = len(alive) > len(told.voters) // 2
    lack = majority.missing(statuses, {}, told.voters)
    slip = next(foundings.troubles(statuses), None)
    if lack and (slip or is_majority):
        raise Failure(f"{lack.what}: {lack.remedy}", NOT_POSSIBLE)
    if slip:
        advice = "Only nodes with the log that you want to keep may run during `recover`."
        raise Failure(f"{slip.line}. {advice}", NOT_POSSIBLE)
    if is_majority:
        raise Failure(
            f"{len(alive)} of {len(told.voters)} voters answer, a majority: wait until one of them "
            "leads (`raftctl status`)",
            NOT_POSSIBLE,
        )
    if not alive:
        remedy = lack.remedy if lack else "start those that are left, and then `raftctl recover`"
        raise Failure(f"no voter answers: {remedy}", NOT_POSSIBLE)


def _log(status: Status) -> tuple[bool, int, int]:
    """How far its log reaches, if it can be trusted: the more, the better (Raft paper, 5.4.1)."""
    return not status.recovery_index, status.last_term, status.last_index


def _table(statuses: Statuses, survivors: Sequence[int], best: int) -> Any:
    made = tables.plain_table("node", "last", "its term", "commit")
    for node in survivors:
        status = statuses[node]
        made.add_row(
            str(node), str(status.last_index), str(status.last_term), str(status.commit),
            style="bold" if node == best else None,
        )  # fmt: skip
    return made


def _ask(survivors: Sequence[int]) -> None:
    if not is_somebody_there():
        raise Failure("no terminal to confirm on: pass --yes to go ahead", NOT_POSSIBLE)
    click.confirm(f"Go on with {listed(survivors)} alone", abort=True)


def _recovered(client: Client, best: int, survivors: Sequence[int]) -> int:
    """The leader, when that is done. Raises Refused, Unknown, Failure."""
    try:
        client.recover(best, survivors)
    except (Refused, Unknown):
        # It may be done, its answer lost, and what was sent again refused.
        if list(client.members().nodes) != survivors:
            raise
    end = time.monotonic() + LEAD_S
    while time.monotonic() < end:
        leader = quorum.membership(client).leader
        if leader:
            return leader
        time.sleep(LOOK_S)
    raise Failure(
        "the members are changed, but there is no leader yet: see `raftctl status`", NOT_COMMITTED
    )
