"""`raftctl jobs`"""

import json
from collections.abc import Iterator
from dataclasses import asdict, replace
from pathlib import Path

import click
from rich.text import Text

from host_tools.cli.commands.values import connected
from host_tools.cli.options import cluster_option, json_option, timeout_option
from host_tools.client import Client, snapshot
from host_tools.config.cluster import Cluster
from host_tools.device.log_parser import UNPRINTABLE
from host_tools.ops import client_boards, fencing, run_request, schedules, time_of_day
from host_tools.ops.schedules import Job
from host_tools.text import UNTOLD, duration
from host_tools.ui import tables

WAIT_S = 15.0  # outlasts a change of holders with the default ttl_s
REMEDIES = {
    "time": "see `raftctl time`",
    "setting": "nothing runs until it is corrected",
    "overdue": "let the function end sooner",
}


@click.command()
@click.option("--run", "name", metavar="NAME", help="Start a run of this schedule now.")
@click.option(
    "--wait",
    type=click.FloatRange(1, 3600),
    default=WAIT_S,
    show_default=True,
    metavar="SECONDS",
    help="With --run: withdraw the request if the run hasn't started by then.",
)
@cluster_option
@timeout_option
@json_option
def jobs(name: str | None, wait: float, cluster_file: Path, timeout: float, as_json: bool) -> None:
    """Show the app's jobs and their runs, or start a run.

    Lists each schedule and exclusive job with the board that holds it. `runs` counts the runs that
    started, `cut` those of them that were cut short or failed, and `missed` those that never
    started.

    --run returns once the run has started. Its exit status is 2 if a run is going on, 3 if none
    has started or will, and 4 if one still may.
    """
    with connected(cluster_file, timeout) as client:
        if name is not None:
            run = run_request.start(client, name, wait)
            fields = {"name": name, "number": run.number, "board": run.board}
            sentence = f"Run {run.number} of {name} has started on board {run.board}."
            click.echo(json.dumps(fields) if as_json else sentence)
            return
        cluster, found = client.cluster, _read(client)
    if as_json:
        click.echo(json.dumps([asdict(job) for job in found]))
    elif found:
        _print(cluster, found)
    else:
        click.echo("No board reports a job: see node.schedule() and node.exclusive().", err=True)


def _read(client: Client) -> list[Job]:
    values = snapshot.read(client, schedules.PREFIX).values
    clients = {i: status for i, status in client_boards.statuses(client.cluster).items() if status}
    statuses = time_of_day.node_statuses(client) | clients
    found = schedules.jobs(statuses, values)
    # A status that would exceed a datagram omits its jobs. Then the lock names the holder.
    omitting = {board for board, status in statuses.items() if "jobs" not in status}
    for index, job in enumerate(found):
        if job.name and omitting and not job.holder:
            if (holder := fencing.board(client.get(job.name))) and holder in omitting:
                found[index] = replace(job, holder=holder, boards=(*job.boards, holder))
    return found


def _print(cluster: Cluster, found: list[Job]) -> None:
    names = "job", "holder", "last run", "next run", "runs", "cut", "missed"
    table = tables.plain_table(*names, left=("job", "last run", "next run"))
    for column in table.columns[2:4]:
        column.no_wrap = False
    for job in found:
        cells: list[object] = ["not scheduled"]
        if job.is_schedule:
            cells = [_last(cluster, job), _next(cluster, job), job.runs, job.cut, job.missed]
        table.add_row(*(Text(_safe(cell)) for cell in (job.name, job.holder or UNTOLD, *cells)))
    tables.console().print(table)
    for job in found:
        for note in _notes(job):
            click.echo(_safe(f"job {job.name}: {note}"))


def _safe(value: object) -> str:
    return UNPRINTABLE.sub("\ufffd", str(value))


def _last(cluster: Cluster, job: Job) -> str:
    if not job.result:
        return UNTOLD
    words = job.result
    if job.last_board and job.result != schedules.MISSED:
        words += f" on {job.last_board}"
    return f"{words}, {time_of_day.shown(cluster, job.last_utc)}" if job.last_utc else words


def _next(cluster: Cluster, job: Job) -> str:
    if job.is_requested:
        return "requested"
    parts = [] if job.next_in_s is None else [f"in {duration(1000 * max(0, job.next_in_s))}"]
    if job.next_utc:
        parts.append(time_of_day.shown(cluster, job.next_utc))
    return ", ".join(parts) or "unknown"


def _notes(job: Job) -> Iterator[str]:
    reason = f" ({job.reason})" if job.reason else ""
    if not job.boards:
        key = schedules.PREFIX.decode() + job.name
        yield f"no board reports it: if no app has it any more, delete the key {key}"
    elif not job.holder:
        yield f"no board reports holding it{reason}: see `raftctl status`"
    elif job.problem in REMEDIES:
        yield f"{schedules.PROBLEMS[job.problem]}{reason}: {REMEDIES[job.problem]}"
    elif job.reason:
        yield job.reason
    if job.result == schedules.FAILED:
        yield f"its last run failed: see `raftctl logs {job.last_board}`"
