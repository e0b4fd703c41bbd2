"""`raftctl status`"""

import dataclasses
import json
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import click

from host_tools import text
from host_tools.cli.commands.values import connected
from host_tools.cli.options import (
    NEGATIVE,
    NOT_COMMITTED,
    TIMEOUT_S,
    Failure,
    cluster_option,
    json_option,
)
from host_tools.client import Client
from host_tools.client.reports import schedules
from host_tools.client.reports.status import NO_STATUS, Fields, Status, parsed
from host_tools.client.reports.wear import wear
from host_tools.config.cluster import Cluster
from host_tools.device.messages.crash_record import CRASHES
from host_tools.device.messages.log_parser import UNPRINTABLE
from host_tools.ops import page, time_of_day
from host_tools.ops.diagnosis import findings, health, majority, survey
from host_tools.ops.diagnosis.problems import problem
from host_tools.ops.diagnosis.survey import Survey
from host_tools.ui import tables

WAIT_S = 1.0
# A node that has replied gets longer for each further request: a short heap has to load code.
REPLY_S = 3.0
ELECTION_CAUSES = {
    "handover": "because node {} handed over",
    "timeout": "because it heard node {} no more",
    "": "in place of node {}",
}


@click.command()
@cluster_option
@click.option(
    "--timeout",
    type=click.FloatRange(0, min_open=True),
    show_default=f"{WAIT_S:g}; with --check, {TIMEOUT_S:g}",
    metavar="SECONDS",
    help="How long to wait for nodes that don't answer.",
)
@click.option("--flash", is_flag=True, help="Show how full and how worn the flash is.")
@click.option("--check", is_flag=True, help="Only say whether it is healthy; exit with 1 if not.")
@json_option
def status(
    cluster_file: Path, timeout: float | None, flash: bool, check: bool, as_json: bool
) -> None:
    """Show whether the cluster and each board are healthy.

    \b
    With --flash:
      sectors        in use / total
      left out       failed sectors
      snapshot       the last entry that it covers
      size           of the snapshot
      erases         since the node's start, like the next two
      written        bytes
      entries/erase  log entries
      years          until a sector of the ring has had 100,000 erases, at the
                     rate since the node's start: `-` in the first minute, and
                     before the first erase

    If a board on USB doesn't answer and waits at its REPL, this shows why its node isn't running.

    The exit status is 3 unless a leader and a majority of the nodes answer. With --check it is 1
    for any other problem of a board or a job (`raftctl manual troubleshooting`).
    """
    if flash and check:
        raise click.UsageError("--check doesn't judge the wear of the flash: leave out one of them")
    wait_s = timeout or (TIMEOUT_S if check else WAIT_S)
    with connected(cluster_file, wait_s if timeout or flash else max(wait_s, REPLY_S)) as client:
        if flash:
            found = client.perform(survey.steps, parsed(client.statuses()), {}, False)
        else:
            found = survey.take(client, wait_s)
        if not (check or as_json):
            survey.measure_records(client, found)
    cluster, verdict = found.cluster, found.verdict
    clients = {} if flash else {board: found.clients.get(board) for board in cluster.clients}
    if as_json:
        shown = {
            n: dataclasses.asdict(wear(s)) if flash else s.fields for n, s in found.nodes.items()
        }
        whole: dict[str, Any] = {"cluster": cluster.name, "leader": found.leader or None}
        whole["nodes"] = {str(node): shown.get(node) for node in sorted(cluster.nodes)}
        whole |= {"busy": _as_sent(found.busy)} if found.busy else {}
        whole |= {} if flash else {"health": dataclasses.asdict(verdict)}
        click.echo(json.dumps(whole | ({"clients": _as_sent(clients)} if clients else {})))
    elif not check:
        _show(found, clients, flash)
    elif verdict.healthy:
        click.echo(verdict.text)
    if cluster.clock.problem and not check:
        click.echo(f"warning: {cluster.clock.problem}", err=True)
    _require_service(found, client)
    if check and not verdict.healthy:
        raise Failure(f"{verdict.text} `raftctl status` shows more.", NEGATIVE)


def _as_sent(statuses: Mapping[int, Status | None]) -> dict[int, Fields | None]:
    return {board: None if one is None else one.fields for board, one in statuses.items()}


def _show(found: Survey, clients: Mapping[int, Status | None], flash: bool) -> None:
    if not flash:
        click.echo(found.verdict.text)
    console, table_of = tables.console(), tables.flash_table if flash else tables.table
    table = table_of(found.cluster, found.nodes, tables.UNREACHABLE, found.busy)
    console.print(tables.narrowed(table, console))
    if clients:
        console.print(tables.client_table(found.cluster, clients))
    for line in filter(None, _lines(found, flash)):
        click.echo(UNPRINTABLE.sub("\ufffd", line))


def _lines(found: Survey, flash: bool) -> Iterator[str]:
    cluster = found.cluster
    for one in health.troubles(found):
        # The table shows who is unreachable, and `_require_service` reports an outage.
        is_in_table = one == problem(one.where, "unreachable")
        if not (is_in_table or one.type in ("no_majority", "no_leader")):
            yield one.line
    yield from (one.line for one in health.job_summaries(found) if not one.remedy)
    for job in found.jobs:
        if job.problem in (schedules.WAITING, schedules.LOCK_PAUSED):
            yield f"job {job.name}: {schedules.REMARKS[job.problem]}"
    if found.readings:
        yield "readings: " + "; ".join(f"{one.name}: {one.shown}" for one in found.readings)
    clocks = [status.clock for status in found.boards.values() if status.keeps_time]
    if known := [clock for clock in clocks if clock]:
        utc, _, source = max(known, key=lambda clock: clock.set_at)
        rest = "; not every board knows it yet: see `raftctl time`" * (len(known) < len(clocks))
        yield f"time of day: {time_of_day.shown(cluster, utc)}, from {source}{rest}"
    if not flash:
        yield _last_election(found)
        yield page.line(cluster, dict.fromkeys([*found.boards, *found.busy], ""))
    yield from findings.remarks(found)
    yield from _resting(cluster, set(cluster.nodes) - {*found.nodes, *found.busy})


def _last_election(found: Survey) -> str:
    seen = {node: status.election for node, status in found.nodes.items() if status.election}
    if not seen:
        return ""
    # The winner knows the cause, and a node that has restarted knows no earlier leader.
    term, leader = max(seen.values())[:2]
    reports = [seen[node] for node in sorted(seen, key=lambda node: node != leader)]
    reports = [one for one in reports if one.term == term]
    before = next((one.before for one in reports if one.before), 0)
    why = ELECTION_CAUSES[next((one.cause for one in reports if one.cause), "")]
    if before in (0, leader):
        why = "again, after a time without a leader" if before else "after the nodes' start"
    age = text.duration(1000 * max(one.age_s for one in reports))
    return f"node {leader} was elected {age} ago, in term {term}, {why.format(before)}"


def _require_service(found: Survey, client: Client) -> None:
    """Raises Failure unless the cluster can commit."""
    if not found.nodes and not found.busy:
        raise Failure(f"no node answers: {client.advice}", NOT_COMMITTED)
    if lack := majority.missing(found.nodes, found.busy, found.cluster.voters):
        raise Failure(f"{lack.what}: {lack.remedy}", NOT_COMMITTED)
    if not (leader := found.leader):
        if ("cluster", "slow") in found.verdict.problems:
            raise Failure(problem("cluster", "slow").line, NOT_COMMITTED)
        raise Failure("no leader: try again in a moment", NOT_COMMITTED)
    if found.nodes.get(leader, NO_STATUS).is_overfull:
        raise Failure(f"node {leader} leads, and is overfull: it answers no client", NOT_COMMITTED)


def _resting(cluster: Cluster, missing: set[int]) -> Iterator[str]:
    """Why no node runs on boards that are plugged in here."""
    if not (cluster.has_boards and missing):
        return
    from host_tools.device import search  # It imports esptool, which takes long.

    macs = {cluster.nodes[node].mac: node for node in missing}
    for board in search.resting(cluster.folder, macs.keys() - {""}):
        if board.mac in macs and board.ends.count >= CRASHES:
            yield f"node {macs[board.mac]} is in safe mode: {board.ends.why}: {board.ends.remedy}"
