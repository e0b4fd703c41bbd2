"""`raftctl status`"""

import dataclasses
import json
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import click

from host_tools.cli.commands.values import connected
from host_tools.cli.options import (
    NEGATIVE,
    NOT_COMMITTED,
    TIMEOUT_S,
    Failure,
    cluster_option,
    json_option,
)
from host_tools.client import Client, ClusterError, schedules, settings
from host_tools.client.jobs import holder_of, holds_of
from host_tools.client.status import leader_of, rightful, wear
from host_tools.config.cluster import Cluster
from host_tools.device import app_failures, detect, healing, ports
from host_tools.device.crash_record import CRASHES
from host_tools.device.log_parser import UNPRINTABLE
from host_tools.ops import (
    client_boards,
    foundings,
    health,
    jobs,
    majority,
    page,
    time_of_day,
    verdict,
)
from host_tools.ops.findings import (
    bad_settings,
    doubted_times,
    doubts,
    failures,
    key_changes,
    last_failures,
    overflows,
    refusals,
    shortages,
    silences,
    strangers,
    versions,
)
from host_tools.ui import tables

WAIT_S = 1.0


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
    for any other problem of a board or a job (`raftctl manual health`).
    """
    if flash and check:
        raise click.UsageError("--check doesn't judge the wear of the flash: leave out one of them")
    timeout = timeout or (TIMEOUT_S if check else WAIT_S)
    with connected(cluster_file, timeout) as client:
        cluster = client.cluster
        statuses, lagging = _survey(client)
        busy = {n: short for n, short in client.short_statuses.items() if n not in statuses}
        ask_s = max(timeout, client_boards.ASK_S)
        clients = {} if flash else client_boards.statuses(cluster, ask_s)
        heard = {board: fields for board, fields in clients.items() if fields}
        records = {} if flash else _records(client, verdict.record_keys(statuses, heard, busy))
        is_led = verdict.leader_among(statuses, busy) and not flash
        misfits = _misfits(client) if is_led else []
        everyone = {**rightful(statuses), **heard}
        needs_locks = (records or busy and is_led) and not (check or as_json)
        locks = _unclaimed_locks(client, everyone) if needs_locks else {}
        holds = _holds(client, everyone) if is_led and not (check or as_json) else {}
    expected = client_boards.expected(cluster)
    found = verdict.judge(statuses, heard, expected, records, misfits, busy, cluster.nodes)
    if as_json:
        shown: dict[int, Any] = dict(statuses)
        if flash:
            shown = {node: dataclasses.asdict(wear(status)) for node, status in shown.items()}
        nodes = {str(node): shown.get(node) for node in sorted(cluster.nodes)}
        whole: dict[str, Any] = {
            "cluster": cluster.name,
            "leader": verdict.leader_among(statuses, busy) or None,
            "nodes": nodes,
        }
        whole |= {"busy": busy} if busy else {}
        whole |= {} if flash else {"health": dataclasses.asdict(found)}
        click.echo(json.dumps(whole | ({"clients": clients} if clients else {})))
    elif check:
        if found.healthy:
            click.echo(found.text)
    else:
        if not flash:
            click.echo(found.text)
        free = [name for name, lock in locks.items() if schedules.is_free(lock)]
        held = {name: holder_of(lock) for name, lock in locks.items() if holder_of(lock) in busy}
        summaries = jobs.summaries(everyone, free, held if busy else None, holds)
        of_jobs = *summaries, *jobs.troubles(everyone, records or {})
        _show(cluster, statuses, clients, [*lagging, *of_jobs], flash, busy)
    if cluster.clock.problem and not check:
        click.echo(f"warning: {cluster.clock.problem}", err=True)
    _require_service(client, statuses, busy)
    if check and not found.healthy:
        raise Failure(f"{found.text} `raftctl status` shows more.", NEGATIVE)


def _show(
    cluster: Cluster,
    statuses: health.Statuses,
    clients: Mapping[int, Mapping[str, Any] | None],
    troubles: list[health.Trouble],
    flash: bool,
    busy: health.Statuses,
) -> None:
    table = tables.flash_table if flash else tables.table
    console = tables.console()
    console.print(tables.narrowed(table(cluster, statuses, tables.UNREACHABLE, busy), console))
    if clients:
        tables.console().print(tables.client_table(cluster, clients))
    heard = {client: facts for client, facts in clients.items() if facts}
    for of_clients in (failures, versions, app_failures.sentences, healing.sentences):
        for sentence in of_clients(heard):
            click.echo(sentence)
    for sentences in (
        doubts, silences, strangers, failures, refusals,
        key_changes, versions, shortages, overflows, app_failures.sentences, healing.sentences,
    ):  # fmt: skip
        for sentence in sentences(statuses):
            click.echo(sentence)
    everyone = {**rightful(statuses), **heard}
    for sentence in (*bad_settings(everyone), *doubted_times(everyone)):
        click.echo(UNPRINTABLE.sub("\ufffd", sentence))
    ghosts = *foundings.troubles(statuses), *verdict.ghosts(cluster, statuses, busy)
    for trouble in (*ghosts, *verdict.busy_troubles(busy), *health.troubles(statuses), *troubles):
        click.echo(trouble.line)
    for sentence in _time(cluster, everyone):
        click.echo(UNPRINTABLE.sub("\ufffd", sentence))
    if not flash and (line := page.line(cluster, dict.fromkeys([*everyone, *busy], ""))):
        click.echo(line)
    for sentence in last_failures({**statuses, **heard}, cluster.path.parent):
        click.echo(sentence)
    for sentence in _resting(cluster, set(cluster.nodes) - {*statuses, *busy}):
        click.echo(sentence)


def _require_service(client: Client, statuses: health.Statuses, busy: health.Statuses) -> None:
    """Raises Failure unless the cluster can commit."""
    leader = verdict.leader_among(statuses, busy)
    if not statuses and not busy:
        raise Failure(f"no node answers: {client.advice}", NOT_COMMITTED)
    if lack := majority.missing(statuses, busy, client.cluster.voters):
        raise Failure(f"{lack.what}: {lack.remedy}", NOT_COMMITTED)
    if not leader:
        raise Failure("no leader: try again in a moment", NOT_COMMITTED)
    if statuses.get(leader, {}).get("overfull"):
        raise Failure(f"node {leader} leads, and is overfull: it answers no client", NOT_COMMITTED)


def _survey(client: Client) -> tuple[health.Statuses, list[health.Trouble]]:
    """The statuses of all members, and what the leader knows of those that have sent none."""
    statuses = client.statuses()
    unlisted = verdict.unlisted(client.cluster, statuses)
    if not unlisted and (not leader_of(statuses) or statuses.keys() >= client.cluster.nodes.keys()):
        return statuses, []
    try:
        membership = client.members()  # which also gives the client the addresses of the unlisted
    except ClusterError:
        return statuses, []
    if unlisted:
        statuses |= client.statuses(unlisted)
    return statuses, list(health.unanswering(client.short_statuses | statuses, membership))


def _records(client: Client, keys: list[bytes]) -> dict[bytes, bytes] | None:
    """None if the cluster serves no read."""
    try:
        return {key: client.get(key) or b"" for key in keys}
    except ClusterError:
        return None


def _unclaimed_locks(client: Client, statuses: health.Statuses) -> dict[str, bytes | None]:
    """The values of the locks that no board reports holding."""
    names = [job.name for job in schedules.jobs(statuses, {}) if job.name and not job.holder]
    try:
        return {name: client.get(name) for name in names}
    except ClusterError:
        return {}


def _holds(client: Client, statuses: health.Statuses) -> dict[str, list[int] | None]:
    """A status shows neither an exclusive job's pause nor the rest after an overrun."""
    names = [job.name for job in schedules.jobs(statuses, {}) if not job.holder]
    try:
        return {name: holds_of(client, name) for name in names}
    except ClusterError:
        return {}


def _misfits(client: Client) -> list[str]:
    try:
        return client._run(settings.misfits(client._asks, verdict.sleepers(client.cluster)))
    except ClusterError:
        return []


def _time(cluster: Cluster, statuses: health.Statuses) -> Iterator[str]:
    """A line about the time of day, if any board's app has a clock."""
    clocks = [status["clock"] for status in statuses.values() if "clock" in status]
    if known := [clock for clock in clocks if clock]:
        utc, _, source, *_ = max(known, key=lambda clock: clock[1])
        rest = "; not every board knows it yet: see `raftctl time`" * (len(known) < len(clocks))
        yield f"time of day: {time_of_day.shown(cluster, utc)}, from {source}{rest}"
    elif clocks:
        verb = "check the" if cluster.clock.server else "name an"
        remedy = f"`raftctl time --set`, or {verb} SNTP server in [clock] of {cluster.path.name}"
        yield f"time of day: unknown, so no schedule with `at` runs: {remedy}"


def _resting(cluster: Cluster, missing: set[int]) -> Iterator[str]:
    """Why no node runs on boards that are plugged in here."""
    if not (cluster.has_boards and missing):
        return
    macs = {cluster.nodes[node].mac: node for node in missing}
    for board in detect.resting(ports.found()):
        if board.mac in macs and board.ends.count >= CRASHES:
            yield f"node {macs[board.mac]} is in safe mode: {board.ends.why}: {board.ends.remedy}"
