"""Which board runs each job, or why none does, from the statuses of nodes and client boards."""

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping
from shlex import quote
from typing import NamedTuple

from host_tools import text
from host_tools.client.jobs import OVERRUN
from host_tools.client.reports import schedules
from host_tools.client.reports.status import AnyStatuses, Statuses, parsed
from host_tools.client.run_request import NO_PINS
from host_tools.ops.diagnosis.problems import REMEDIES, Trouble
from host_tools.raftlib import hold_format

UNREPORTED = "no board reports running it"


class _Job(NamedTuple):
    node: int
    board: str
    state: str
    seconds: int
    reason: str
    is_schedule: bool
    paused_s: int


def summaries(
    statuses: AnyStatuses,
    free: Collection[str] = (),
    busy_holders: Mapping[str, int] | None = None,
    holds: Mapping[str, list[int] | None] | None = None,
) -> Iterator[Trouble]:
    """One for each job. It has a remedy only if something is wrong. free: locks that are.

    busy_holders: by job, as far as they are known; None if no node is busy. holds: as in a Survey.
    """
    jobs, seen = defaultdict(list), parsed(statuses)
    for node, status in sorted(seen.items()):
        board = title(seen, node)
        for name, one in status.jobs.items():
            reason = text.reason(one.reason)
            job = _Job(node, board, one.state, one.retry_s, reason, one.is_schedule, one.paused_s)
            jobs[name].append(job)
    for name, boards in sorted(jobs.items()):
        if (pin := stopping_pin(seen, name)) is not None:
            yield stop(name, pin)
            continue
        what, remedy = _summary(boards, name in free)
        if holder := (busy_holders or {}).get(name):
            others = [_why(job) for job in boards if job.state in ("failed", "declined")]
            held = f"node {holder} holds its lock, and is too busy to report on it"
            what, remedy = "; ".join([held, *others]), ""
        elif busy_holders is not None and name not in free:
            what = what.replace(UNREPORTED, f"{UNREPORTED}, but a busy node may run it", 1)
        own = (holds or {}).get(name)
        if own and (rest_s := own[hold_format.REST_S]):
            what += f"; after max_on_s, all boards rest for up to {text.duration(1000 * rest_s)}"
        if counts_s := schedules.overrun_counts_s(own):
            what += f"; {overrun_words(name, counts_s)}"
        if paused_s := max(schedules.held_s(own), *(job.paused_s for job in boards)):
            what += f"; {pause_words(schedules.pause_left_s(paused_s))}"
        type_ = "failed" if any(job.state == "failed" for job in boards) else "no_holder"
        yield Trouble(f"job {name}", what, remedy, type_ if remedy else "")


def stopping_pin(statuses: Statuses, name: str) -> int | None:
    """The pin whose overruns have stopped that job, if any board reports one."""
    troubles = [one.trouble.split() for one in schedules.reports_of(statuses, name).values()]
    return next((int(words[1]) for words in troubles if words[:1] == ["overrun"]), None)


def stop(name: str, pin: int) -> Trouble:
    """For a job that overruns of that pin have stopped."""
    what = f"it is stopped, since {OVERRUN.format(pin=pin)}"
    remedy = REMEDIES["overrun"].replace("NAME", quote(name))
    return Trouble(f"job {name}", what, remedy, "overrun")


def overrun_words(name: str, seconds: int) -> str:
    """seconds: as `Job.overrun_counts_s`."""
    left = text.duration(1000 * seconds)
    return (
        f"it has exceeded max_on_s once, and a second overrun within {left} stops it "
        f"(`raftctl jobs --unpause {quote(name)}` clears the first)"
    )


def pause_words(seconds: int | None) -> str:
    """seconds: as `Job.paused_s`."""
    if seconds is None:
        return "it is paused until you end that with `raftctl jobs --unpause NAME`"
    return f"it is paused for up to another {text.duration(1000 * seconds)}"


def title(statuses: Statuses, node: int) -> str:
    return f"{'client' if statuses[node].is_client else 'node'} {node}"


def _summary(jobs: list[_Job], is_free: bool) -> tuple[str, str]:
    if running := [job.board for job in jobs if job.state == "running"]:
        others = [_why(job) for job in jobs if job.state in ("failed", "declined")]
        others += [
            job.reason for job in jobs if job.state == "running" and job.is_schedule and job.reason
        ]
        verb = "keeps its schedule" if any(job.is_schedule for job in jobs) else "runs it"
        return "; ".join([*(f"{board} {verb}" for board in running), *others]), ""
    if is_free and any(job.state == "waiting" and not job.reason for job in jobs):
        others = [_why(job) for job in jobs if job.state != "waiting" or job.reason]
        return "; ".join(["its lock is free", *others]), ""
    # Not "no board runs it": the holder may be unreachable, or its status incomplete.
    return "; ".join([UNREPORTED, *map(_why, jobs)]), _remedy(jobs)


def _why(job: _Job) -> str:
    if job.reason == NO_PINS:
        return f"{job.board} is a computer without real pins"
    reason = f" ({job.reason})" if job.reason else ""
    if job.state in ("failed", "declined"):
        verb = "failed" if job.state == "failed" else "gave way"
        return f"{job.board} {verb}{reason}, and retries once the lock is free for {job.seconds} s"
    if job.state == "done":
        return f"its function has returned on {job.board}"
    return f"{job.board} is {job.state}{reason}"


def _remedy(jobs: list[_Job]) -> str:
    jobs = [job for job in jobs if job.reason != NO_PINS]
    if not jobs:
        return "start a board that has this job"
    if failed := [job.node for job in jobs if job.state == "failed"]:
        return f"`raftctl logs {failed[0]}` shows the cause"
    if any(job.state == "declined" for job in jobs):
        return "fix what makes the job give way"
    if all(job.state == "done" for job in jobs):
        return (
            "a board runs it again only after a restart, so let the function loop, or "
            '`raise GiveWay("reason")` from raft.lock'
        )
    if any(job.reason for job in jobs):
        return "fix that cause; `raftctl get` with the job's name shows its lock"
    return ""
