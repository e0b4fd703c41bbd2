"""Delays a board's restart until it is between two runs of its schedules, so that none is cut."""

import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, replace

from host_tools.client import Client, ClusterError
from host_tools.client.reports import schedules
from host_tools.client.reports.schedules import RUNNING, Job
from host_tools.client.reports.status import NO_STATUS
from host_tools.config.cluster import Cluster
from host_tools.config.tomlfile import FileError
from host_tools.device import detect
from host_tools.device.ports import PortError
from host_tools.ops.deploy.job import NotTried
from host_tools.ops.membership import quorum
from host_tools.ops.ota import Updater
from host_tools.raftlib import decision

MAX_RUN_S = (
    120.0  # The wait for a longer run ends, since the deployment may be meant to correct it.
)
MAX_WAIT_S = 900.0  # for runs that follow each other without a gap
SOON_S = 10  # a run that is due so soon could start before the board has stopped
AHEAD_S = 60  # for which the order of the boards allows for a coming run
POLL_S = 0.5
UNREAD = Job("", True, (), None, "", result=RUNNING)  # stands for records that can't be read yet


@dataclass
class Gap:
    """notes: a warning for each run that the restart will interrupt."""

    has_waited: bool = False
    notes: tuple[str, ...] = ()


def due_on(described: Cluster, nodes: list[int]) -> set[int]:
    """Those of the nodes whose restart may have to wait for a run within the next minute."""
    with suppress(FileError, OSError), Updater(described, quorum.ASK_S) as asks:
        return {
            node
            for node, status in (asks.statuses(nodes) if nodes else {}).items()
            if status.is_in_run
            or any(
                job.state == "running" and job.due_s is not None and job.due_s < AHEAD_S
                for job in status.jobs.values()
            )
        }
    return set()


def await_gap(
    described: Cluster,
    board: int,
    report: Callable[[str, None], None],
    may_cut: bool = False,
    has_given_up: bool = False,
    port: str = "",
) -> Gap:
    """Raises NotTried for a long run that can't be resumed, unless `may_cut` is set.

    A board whose records can't be read may have such a run. But there is no wait for a board that
    is silent from the start. report: is called before each pause.
    has_given_up: an earlier wait has found no gap, so only runs that the restart would cut count.
    port: where the board is asked if the network gives no reply.
    """

    def held(known: list[Job]) -> list[Job]:
        """Silence doesn't show that a run has ended, so what is known stands then."""
        try:
            jobs = _held_by(board, asks, client)
        except ClusterError:  # as during the election that follows a handover
            jobs, known = None, known or [UNREAD]
        if jobs is None and port:
            jobs = _told_by_cable(board, port)
        if jobs is None:
            return known
        return [job for job in jobs if not has_given_up or _is_fragile(job)]

    place = described.around(board) if board in described.clients else described
    gap = Gap()
    with (
        suppress(ClusterError, FileError, OSError),
        Updater(place, quorum.ASK_S) as asks,
        Client(described.path, quorum.ASK_S) as client,
    ):
        began = changed_at = asks.now()
        jobs = held([])
        ended_before = _ended(jobs)
        while any(_is_in_the_way(job, ended_before) for job in jobs):
            if asks.now() >= min(changed_at + MAX_RUN_S, began + MAX_WAIT_S):
                if not may_cut and (job := next(filter(_is_fragile, jobs), None)):
                    raise NotTried(f"it was left as it is: {_obstacle(job)}, or pass --cut-runs")
                gap.notes = tuple(_note(job) for job in jobs if job.result == RUNNING)
                break
            gap.has_waited = True
            report("waiting for a scheduled run to end", None)
            asks.pause(POLL_S)
            before, jobs = jobs, held(jobs)
            if before == [UNREAD]:
                ended_before = _ended(jobs)
            if _running(jobs) - _running(before):
                changed_at = asks.now()
    return gap


def _is_fragile(job: Job) -> bool:
    """Whether a restart would cut its run: only one that can be resumed books its progress."""
    return job.result == RUNNING and not job.done_s


def _obstacle(job: Job) -> str:
    if job is UNREAD:
        return "the cluster doesn't say whether a run is going on. Deploy again when it is healthy"
    return (
        f"run {job.runs} of {job.name} is still going on, and can't be resumed. Deploy again after "
        "its end"
    )


def _note(job: Job) -> str:
    if job is UNREAD:
        return "the cluster didn't say whether a run was going on, so the restart may have cut one"
    start = f"run {job.runs} of {job.name} didn't end in time, so the restart has"
    if _is_fragile(job):
        return f"{start} cut it"
    return f"{start} interrupted it: `raftctl jobs {job.name}` shows whether it was resumed"


def _running(jobs: list[Job]) -> set[tuple[str, int]]:
    return {(job.name, job.runs) for job in jobs if job.result == RUNNING}


def _ended(jobs: list[Job]) -> set[tuple[str, int]]:
    return {(job.name, job.runs) for job in jobs} - _running(jobs)


def _held_by(board: int, asks: Updater, client: Client) -> list[Job] | None:
    """None if the board is silent. Raises ClusterError."""
    statuses = asks.statuses([board])
    if board not in statuses and board not in asks.busy_nodes:
        return None
    if board in asks.busy_nodes or statuses.get(board, NO_STATUS).lacks_pages:
        # Only the store shows what it runs.
        held = [job for job in client.jobs() if job.holder == board and job.is_schedule]
        return [replace(job, next_in_s=_earliest_run_s(job, client)) for job in held]
    held = [job for job in schedules.jobs(statuses, {}) if job.holder and job.is_schedule]
    keys = [schedules.key_of(job.name) for job in held]
    return schedules.jobs(statuses, {key: client.get(key) or b"" for key in keys})


def _told_by_cable(board: int, port: str) -> list[Job] | None:
    """Only the schedules that are running. None if the board doesn't say."""
    try:
        runs = detect.runs_on(port)
    except PortError:
        return None
    if runs is None:
        return None
    return [
        Job(job, True, (board,), board, "", number, RUNNING, done_s=int(is_resumable))
        for job, number, is_resumable in runs
    ]


def _earliest_run_s(job: Job, client: Client) -> int | None:
    """How soon the next run may start by the schedule's record, or None if none is planned."""
    record = schedules.record(client.get(schedules.key_of(job.name)))
    if not record or record.problem in ("setting", "time"):
        return None
    if record.every_s:  # The holder counts this time down only at each checkpoint.
        return record.wait_s - decision.CHECKPOINT_S
    return record.next_due - int(time.time()) if record.next_due else None


def _is_in_the_way(job: Job, ended_before: set[tuple[str, int]]) -> bool:
    """If a run has just ended, there is no longer gap to wait for, however soon the next is due."""
    is_soon = job.next_in_s is not None and job.next_in_s < SOON_S and not job.skips_next
    is_soon = is_soon or job.problem == "waiting" or job.is_requested
    return job.result == RUNNING or is_soon and (job.name, job.runs) in ended_before
