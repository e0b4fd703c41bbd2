"""Which board runs each job, or why none does, from the statuses of nodes and client boards."""

from collections import defaultdict
from collections.abc import Iterator
from typing import NamedTuple

from host_tools.device.log_parser import UNPRINTABLE
from host_tools.ops.health import Statuses, Trouble
from host_tools.raftlib import CLIENT


class _Job(NamedTuple):
    node: int
    board: str
    state: str
    seconds: int
    reason: str
    is_schedule: bool


def summaries(statuses: Statuses) -> Iterator[Trouble]:
    """One for each job. It has a remedy only if something is wrong."""
    jobs = defaultdict(list)
    for node, status in sorted(statuses.items()):
        board = f"{'client' if status.get('role') == CLIENT else 'node'} {node}"
        for name, (state, seconds, reason, *more) in status.get("jobs", {}).items():
            jobs[name].append(_Job(node, board, state, seconds, reason, bool(more)))
    for name, boards in sorted(jobs.items()):
        parts = f"job {name}", *_summary(boards)
        yield Trouble(*(UNPRINTABLE.sub("\ufffd", part) for part in parts))


def _summary(jobs: list[_Job]) -> tuple[str, str]:
    if running := [job.board for job in jobs if job.state == "running"]:
        others = [_why(job) for job in jobs if job.state in ("failed", "declined")]
        others += [
            job.reason for job in jobs if job.state == "running" and job.is_schedule and job.reason
        ]
        verb = "is scheduled" if any(job.is_schedule for job in jobs) else "runs"
        return "; ".join([f"{verb} on {' and '.join(running)}", *others]), ""
    # Not "no board runs it": the holder may be unreachable, or its status too long for its jobs.
    return "; ".join(["no board reports running it", *map(_why, jobs)]), _remedy(jobs)


def _why(job: _Job) -> str:
    reason = f" ({job.reason})" if job.reason else ""
    if job.state in ("failed", "declined"):
        verb = "failed" if job.state == "failed" else "gave way"
        return f"{job.board} {verb}{reason}, and retries once the lock is free for {job.seconds} s"
    if job.state == "done":
        return f"its function has returned on {job.board}"
    return f"{job.board} is {job.state}{reason}"


def _remedy(jobs: list[_Job]) -> str:
    if failed := [job.node for job in jobs if job.state == "failed"]:
        return f"`raftctl logs {failed[0]}` shows the traceback"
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
