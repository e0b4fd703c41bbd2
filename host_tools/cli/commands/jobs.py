"""`raftctl jobs`"""

import json
import math
import re
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import asdict
from pathlib import Path

import click
from rich.text import Text

from host_tools.cli.commands.values import connected
from host_tools.cli.options import cluster_option, json_option, timeout_option
from host_tools.client import Client, ClusterError, Job, Run, run_request
from host_tools.client.jobs import STATUS_S, can_stop_waiting_run, holds_of, overrun_pin, read
from host_tools.client.reports import schedules
from host_tools.client.reports.next_start import Start, earliest_start
from host_tools.client.transport import busy
from host_tools.config.cluster import Cluster
from host_tools.device.messages.log_parser import UNPRINTABLE
from host_tools.ops import time_of_day
from host_tools.ops.diagnosis import health, problems, survey
from host_tools.ops.diagnosis import jobs as advice
from host_tools.raftlib import control
from host_tools.text import UNTOLD, duration, reason
from host_tools.ui import tables

ABOUT_JOBS = (
    *problems.TABLE["job"], *problems.TABLE["reading"], *problems.TABLE["sensor"],
    "app_failed", "incomplete", "failing", "ended", "misfit", "no_time", "clock",
)  # fmt: skip
TOO_SOON = "since that would follow the last run too soon"
MAY_START = "it may start by itself at any moment: cut its power before you work on it"
UNITS_S = {"s": 1, "m": 60, "h": 3600, "d": 86400, "w": 7 * 86400}
PART = r"(\d{1,9}(?:\.\d+)?) ?(s|min|m|h|d|w) ?"

Report = tuple[dict[str, object], str]  # for --json, and as a sentence


def _seconds(ctx: click.Context, param: object, given: str | None) -> int | None:
    if given is None:
        return None
    if re.fullmatch(f"({PART})+", given.lower()):
        parts = re.findall(PART, given.lower())
        seconds = round(sum(float(number) * UNITS_S[unit[0]] for number, unit in parts))
        if 1 <= seconds <= control.MAX_PAUSE_S:
            return seconds
    raise click.BadParameter("give up to a year with a unit, such as 90s, 30m, 12h, 2d or 1d12h")


@click.command()
@click.argument("name", required=False)
@click.option("--run", metavar="NAME", help="Start a run of this schedule now.")
@click.option(
    "--on", type=click.IntRange(1, control.MAX_BOARD), metavar="N",
    help="With --run: on this board, to try its relay.",
)  # fmt: skip
@click.option(
    "--wait",
    type=click.FloatRange(1, 3600),
    default=run_request.WAIT_S,
    show_default=True,
    metavar="SECONDS",
    help="With --run: withdraw the request if the run hasn't started by then.",
)
@click.option("--stop", metavar="NAME", help="End this schedule's run, also one that waits.")
@click.option("--pause", metavar="NAME", help="Stop this job on all boards, and skip its runs.")
@click.option(
    "--for", "for_s", metavar="DURATION", callback=_seconds,
    help="With --pause: such as 30m, 12h or 2d.  [default: until --unpause]",
)  # fmt: skip
@click.option("--unpause", metavar="NAME", help="End this job's pause, and clear its overruns.")
@cluster_option
@timeout_option
@json_option
def jobs(
    name: str | None,
    run: str | None,
    on: int | None,
    wait: float,
    stop: str | None,
    pause: str | None,
    for_s: int | None,
    unpause: str | None,
    cluster_file: Path,
    timeout: float,
    as_json: bool,
) -> None:
    """Show jobs and their runs; run, stop or pause one.

    Lists each schedule and exclusive job with the board that holds it. `runs` counts the runs that
    started or were skipped, `cut` those of them that were cut short or failed, and `missed` those
    that no board started in time. With NAME, shows the last ten runs of that schedule.

    --run returns once the run has started. Its exit status is 2 if the request is refused, as
    during a run or a pause, 3 if no run has started or will, and 4 if one still may.
    """
    if sum(given is not None for given in (name, run, stop, pause, unpause)) > 1:
        raise click.UsageError("give only one of NAME, --run, --stop, --pause and --unpause")
    if on and run is None:
        raise click.UsageError("--on needs --run NAME")
    if for_s and pause is None:
        raise click.UsageError("--for needs --pause NAME")
    with connected(cluster_file, timeout) as client, _escaping():
        if run is not None:
            fields, sentence = _run(client, run, on or 0, wait)
        elif stop is not None:
            fields, sentence = _stop(client, stop)
        elif pause is not None:
            fields, sentence = _pause(client, pause, for_s)
        elif unpause is not None:
            fields, sentence = _unpause(client, unpause)
        else:
            return _list(client, as_json) if name is None else _history(client, name, as_json)
    click.echo(json.dumps(fields) if as_json else _safe(sentence))


@contextmanager
def _escaping() -> Iterator[None]:
    """Errors repeat the job's name, which may have control characters."""
    try:
        yield
    except ClusterError as e:
        raise type(e)(_safe(e)) from e


def _run(client: Client, name: str, on: int, wait_s: float) -> Report:
    number, board = client.run_job(name, on, wait_s)
    sentence = f"Run {number} of {name} has started on board {board}."
    return {"name": name, "number": number, "board": board}, sentence


def _stop(client: Client, name: str) -> Report:
    is_waiting = can_stop_waiting_run(client, name)
    number = client.stop_job(name)
    sentence = f"Run {number} of {name} is stopped: its outputs go off within two seconds."
    if not number:
        sentence = (
            f"The waiting run of {name} is stopped."
            if is_waiting
            else f"{name} has no run to stop."
        )
    return {"name": name, "number": number}, sentence


def _pause(client: Client, name: str, seconds: int | None) -> Report:
    client.pause_job(name, seconds)
    if stop := _stop_line(client, name):
        return {"name": name, "paused_s": None}, stop
    end = f"for {duration(1000 * seconds)}" if seconds else "until you end that with --unpause"
    return {"name": name, "paused_s": seconds}, f"{name} is paused {end}."


def _stop_line(client: Client, name: str) -> str:
    """Empty unless overruns have stopped the job."""
    pin = overrun_pin(holds_of(client, name))
    return "" if pin is None else advice.stop(name, pin).line


def _unpause(client: Client, name: str) -> Report:
    holds = holds_of(client, name)
    had_overrun = schedules.overrun_counts_s(holds)
    was_paused = client.unpause_job(name)
    sentence = f"The pause of {name} has ended." if was_paused else f"{name} wasn't paused."
    if (pin := overrun_pin(holds)) is not None:
        sentence = f"The stop of {name} has ended. Two overruns of pin {pin} had caused it."
        if schedules.held_s(holds_of(client, name)):
            sentence += " Its app has paused it, and another --unpause ends that."
    if had_overrun:
        sentence += " Its overrun no longer counts."
    return {"name": name, "was_paused": was_paused}, sentence


def _list(client: Client, as_json: bool) -> None:
    surveyed = survey.take(client, STATUS_S)
    found = read(client, surveyed.boards)
    named = {where for where, type_ in surveyed.verdict.problems if type_ == "overrun"}
    if as_json:
        click.echo(json.dumps([asdict(job) for job in found]))
    elif found:
        stops = {job.name: _stop_line(client, job.name) for job in found if job.paused_s is None}
        locks = {name for one in surveyed.boards.values() for name in one.fields.get("locks", ())}
        starts = {job.name: _start(client, job) for job in found}
        _print(client.cluster, found, stops, starts)
        for job in found:
            start = starts[job.name]
            if f"job {job.name}" not in named:  # The verdict's `overrun` says all about it.
                _print_notes(job, start, bool(client.busy_nodes), stops.get(job.name, ""))
            if job.name not in locks and (warning := _warning(job, start)):
                click.echo(_safe(f"job {job.name}: {warning}"))
            if job.skips_utc and not job.problem:
                when = time_of_day.shown(client.cluster, job.skips_utc)
                click.echo(_safe(f"job {job.name}: it skips {when}, {TOO_SOON}"))
    elif not client.busy_nodes:
        click.echo("No board reports a job: see node.schedule() and node.exclusive().", err=True)
    for trouble in health.troubles(surveyed):
        if trouble.type in ABOUT_JOBS and not as_json:
            click.echo(trouble.line)
    if client.busy_nodes:
        click.echo(busy.explained(client.busy_nodes, "exclusive jobs may be missing"), err=True)


def _start(client: Client, job: Job) -> Start:
    held_s = schedules.held_s(holds_of(client, job.name)) if job.paused_s else 0
    return earliest_start(job, schedules.pause_left_s(held_s))


def _history(client: Client, name: str, as_json: bool) -> None:
    runs = client.job_history(name)
    if as_json:
        click.echo(json.dumps([asdict(run) for run in runs]))
    elif runs:
        _print_runs(client.cluster, runs)
    else:
        click.echo(_safe(f"{name} has no history yet."), err=True)
    if stop := _stop_line(client, name):
        click.echo(stop, err=True)


def _print_runs(cluster: Cluster, runs: list[Run]) -> None:
    names = "run", "when", "board", "lasted", "result", "why"
    table = tables.plain_table(*names, left=("when", "result", "why"))
    table.columns[-1].no_wrap = False
    for run in runs:
        lasted = None if run.seconds is None else duration(1000 * run.seconds)
        result = schedules.INTERRUPTED if run.is_interrupted else run.result
        result = f"{run.count} {result}" if run.count > 1 else result
        when = _when(cluster, run.utc, run.age_s, run.min_age_s)
        cells = run.number, when, run.board, lasted, result
        why = Text(_safe(reason(run.reason)))
        table.add_row(*(Text(_safe(cell or UNTOLD)) for cell in cells), why)
    tables.console().print(table)


def _when(cluster: Cluster, utc: int | None, age_s: int | None, min_age_s: int | None) -> str:
    if utc:
        return time_of_day.shown(cluster, utc)
    if min_age_s is None:
        return ""
    return "at least " * (age_s is None) + f"{duration(1000 * min_age_s)} ago"


def _print(
    cluster: Cluster, found: list[Job], stops: dict[str, str], starts: dict[str, Start]
) -> None:
    """stops: by job, its `_stop_line`."""
    names = "job", "holder", "last run", "next run", "runs", "cut", "missed"
    table = tables.plain_table(*names, left=("job", "last run", "next run"))
    for column in table.columns[2:4]:
        column.no_wrap = False
    for job in found:
        cells: list[object] = ["not scheduled", "paused" * job.skips_next]
        if job.is_schedule:
            next_run = _next(cluster, job, starts[job.name])
            cells = [_last(cluster, job), next_run, job.runs, job.cut, job.missed]
        if stops.get(job.name):
            cells[1] = "stopped"
        table.add_row(*(Text(_safe(cell)) for cell in (job.name, job.holder or UNTOLD, *cells)))
    tables.console().print(table)


def _print_notes(job: Job, start: Start, is_any_busy: bool, stop: str) -> None:
    notes = (f"job {job.name}: {one}" for one in _notes(job, start, is_any_busy))
    for line in [stop] if stop else notes:
        click.echo(_safe(line))


def _safe(value: object) -> str:
    return UNPRINTABLE.sub("\ufffd", str(value))


def _last(cluster: Cluster, job: Job) -> str:
    if not (words := job.shown_result):
        return UNTOLD
    if job.last_board and job.result != schedules.MISSED:
        words += f" on board {job.last_board}"
    when = _when(cluster, job.last_start_utc or job.last_utc, job.last_age_s, job.last_min_age_s)
    return f"{words}, {when}" if when else words


def _next(cluster: Cluster, job: Job, start: Start) -> str:
    if job.is_requested:
        return "requested"
    if start.is_skipped:
        return "paused"
    parts = [] if job.next_in_s is None else [f"in {duration(1000 * max(0, job.next_in_s))}"]
    if job.next_utc:
        parts.append(time_of_day.shown(cluster, job.next_utc))
    if job.skips_next:
        parts.append("unless still paused" if parts else "paused")
    return ", ".join(parts) or "unknown"


def _warning(job: Job, start: Start) -> str:
    """Empty while the job is going on, or can't start."""
    is_going_on = job.shown_result == schedules.RUNNING if job.is_schedule else job.holder
    if is_going_on or start.earliest_s or not job.boards:
        return ""
    return "once its setting is valid, " * (job.problem == "setting") + MAY_START


def _pause_note(start: Start) -> str:
    if start.pause_s == math.inf:
        return advice.pause_words(None)
    if not start.pause_s:
        return "its pause may end at any moment"
    return f"it is paused for at least another {duration(1000 * int(start.pause_s))}"


def _notes(job: Job, start: Start, is_any_busy: bool) -> Iterator[str]:
    why = f" ({reason(job.reason)})" if job.reason else ""
    if not (job.boards or is_any_busy):
        key = schedules.PREFIX.decode() + job.name
        yield (
            "no board reports it: `raftctl status` shows boards that are off or without their app; "
            f"if no app has it any more, delete the key {key}"
        )
    elif job.is_interrupted:
        yield (
            f"board {job.last_board} has started run {job.runs}, but doesn't report it{why}: the "
            "next holder resumes it, or records it as cut"
        )
    elif not (job.holder or job.is_free or job.skips_next and not job.is_schedule):
        yield f"no board reports holding it{why}: see `raftctl status`"
    elif job.problem == schedules.WAITING:
        yield f"{schedules.REMARKS[job.problem]}{why}: it starts by itself afterwards"
    elif job.problem == schedules.LOCK_PAUSED:
        yield f"{schedules.REMARKS[job.problem]}: its runs are skipped meanwhile"
    elif job.reason and not job.problem:
        yield reason(job.reason)
    if job.paused_s != 0:
        yield _pause_note(start)
    if job.overrun_counts_s:
        yield advice.overrun_words(job.name, job.overrun_counts_s)
