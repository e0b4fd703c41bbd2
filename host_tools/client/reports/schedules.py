"""What the boards' statuses and the keys `_jobs/NAME` say about each job. Nothing here does I/O."""

# mypy: allow-untyped-calls

from collections.abc import Mapping
from dataclasses import dataclass

from host_tools.client.reports.overview import rightful
from host_tools.client.reports.status import (
    AnyStatuses,
    JobReport,
    parsed,
)
from host_tools.raftlib import control, hold_format, ledger, overruns, padded

Record = ledger.Record
PREFIX = ledger.PREFIX
NEW, RUNNING, DONE, CUT, FAILED, MISSED, SKIPPED, STOPPED = RESULTS = (
    "new", "running", "done", "cut", "failed", "missed", "skipped", "stopped",
)  # fmt: skip
INTERRUPTED = "interrupted"  # shown for RUNNING if the run's board doesn't report the run
MAX_NUMBER = 1 << 32  # in a record; also keeps its times within what `datetime` takes
WAITING = "waiting"  # in the place of a problem, though it is none
LOCK_PAUSED = "paused"  # likewise
PROBLEMS = {
    "time": "the time of day is unknown",
    "setting": "a setting is invalid",
    "overdue": "a run has lasted beyond its plan, or into the time of the next",
}
REMARKS = PROBLEMS | {
    WAITING: "a run waits for its shared lock, for min_off_s, or for a first reading",
    LOCK_PAUSED: "its shared lock is paused",
}


@dataclass(frozen=True)
class Job:
    """An exclusive job or a schedule. Its strings come from boards: escape them for a terminal."""

    name: str
    is_schedule: bool
    boards: tuple[int, ...]  # those that report the job; none if only its record is left
    holder: int | None  # the board that reports holding its lock
    reason: str  # what a board says is wrong, or empty
    runs: int = 0  # started so far
    result: str | None = None  # of the last run: one of RESULTS, but None in place of NEW
    last_board: int | None = None
    last_utc: int | None = None  # when the last run was due, if it had a time of day
    done_s: int = 0  # of the last run, as far as that was recorded
    next_utc: int | None = None
    next_in_s: int | None = None
    missed: int = 0
    cut: int = 0  # runs that were cut or failed
    is_requested: bool = False  # see `requesting`
    problem: str = ""  # a key of REMARKS, or empty
    last_start_utc: int | None = None  # by the history, like the next
    last_age_s: int | None = None
    paused_s: int | None = 0  # that are left of a pause, to a minute; None if it has no end
    is_free: bool = False  # its lock is free, and a board is ready to take it
    lock_paused_s: int | None = 0  # as `paused_s`, of its shared lock
    last_min_age_s: int | None = None  # see `Run`
    is_interrupted: bool = False  # `result` is RUNNING, but `last_board` doesn't report the run
    overrun_counts_s: int = 0  # for which a first overrun of `max_on_s` still counts, to an hour
    skips_utc: int | None = None  # a time before `next_utc` that would follow the last run too soon

    @property
    def shown_result(self) -> str | None:
        return INTERRUPTED if self.is_interrupted else self.result

    @property
    def skips_next(self) -> bool:
        """Whether its next run falls into a pause, its own or its shared lock's."""
        pauses = self.paused_s, self.lock_paused_s
        return any(left_s is None or left_s > max(0, self.next_in_s or 0) for left_s in pauses)


@dataclass(frozen=True)
class Run:
    """An entry of a schedule's history. What isn't known is None."""

    number: int | None  # None if it was missed
    result: str  # one of RESULTS, or "unknown" if its end wasn't recorded
    board: int | None
    utc: int | None  # of its start
    age_s: int | None  # None after an outage, since the cluster counts no time without a leader
    seconds: int | None
    reason: str  # why it isn't done. It comes from a board: escape it for a terminal
    count: int  # of missed runs; otherwise 1
    min_age_s: int | None = None  # known after an outage too
    is_interrupted: bool = False  # see `Job`


def key_of(name: str) -> bytes:
    return bytes(PREFIX) + name.encode()


def holds(value: bytes | None) -> list[int] | None:
    """None unless the value is a job's holds (firmware/raft/app/locks/hold_format.py)."""
    fields: list[int] | None = padded.fields_in(value, hold_format.NO_HOLDS)
    return fields


def held_s(fields: list[int] | None) -> int:
    """The longer pause of those holds."""
    return max(fields[hold_format.OWNER_S], fields[hold_format.APP_S]) if fields else 0


def overrun_counts_s(fields: list[int] | None) -> int:
    """As `Job.overrun_counts_s`, of those holds."""
    return 3600 * overruns.counting_h(fields) if fields else 0


def pause_left_s(seconds: int) -> int | None:
    """As `Job.paused_s`, of the number in a record or a status."""
    return None if seconds >= hold_format.FOR_EVER_S else max(0, seconds)


def reports_of(statuses: AnyStatuses, name: str) -> dict[int, JobReport]:
    """That job's entry in each status that has one."""
    return {board: one.jobs[name] for board, one in parsed(statuses).items() if name in one.jobs}


def record(value: bytes | None) -> Record | None:
    """None unless the value is a schedule's record."""
    found = Record(value)
    fields = *vars(found).values(), found.order_code()
    is_bounded = all(abs(field) < MAX_NUMBER for field in fields if isinstance(field, int))
    return found if found.is_stored and is_bounded and found.result in RESULTS else None


def requesting(
    value: bytes | None, is_wanted: bool = True, board: int = 0, lock_paused_s: int = 0
) -> bytes:
    """Return the value that requests a run now, or withdraws the request. Write it with `cas`.

    Raises ValueError if `value` is no record, a run is going on, or the schedule is paused.
    """
    if not (fields := record(value)):
        raise ValueError("no board has started that schedule yet")
    fields.is_requested = False
    if is_wanted:
        control.request_run(fields, board, lock_paused_s)
    return fields.encoded()


def jobs(statuses: AnyStatuses, values: Mapping[bytes, bytes]) -> list[Job]:
    """All jobs, by name. statuses: of nodes and client boards. values: of the store, by key."""
    records = {
        key.removeprefix(PREFIX).decode(errors="replace"): found
        for key, value in values.items()
        if key.startswith(PREFIX) and (found := record(value))
    }
    reports: dict[str, dict[int, JobReport]] = {name: {} for name in records}
    for board, status in sorted(rightful(statuses).items()):
        for name, report in status.jobs.items():
            reports.setdefault(name, {})[board] = report
    return [_job(name, reports[name], records.get(name)) for name in sorted(reports)]


def _job(name: str, reports: Mapping[int, JobReport], last: Record | None) -> Job:
    holder = next((board for board, report in reports.items() if report.state == "running"), None)
    is_schedule = not reports or any(report.is_schedule for report in reports.values())
    relevant = [reports[holder]] if holder else reports.values()
    reason = next((report.reason for report in relevant if report.reason), "")
    if not (last and is_schedule):
        return Job(name, is_schedule, tuple(reports), holder, reason)
    is_reported = last.board in reports and reports[last.board].has_run
    return Job(
        name,
        is_schedule,
        tuple(reports),
        holder,
        reason,
        runs=last.number,
        result=None if last.result == NEW else last.result,
        last_board=last.board or None,
        last_utc=None if last.result == MISSED else last.due or None,
        done_s=last.booked_s if last.booked_s < ledger.ALL_DONE_S else 0,
        next_utc=None if last.problem == "setting" else last.next_due or None,
        next_in_s=reports[holder].due_s if holder else None,
        missed=last.missed,
        cut=last.cuts,
        is_requested=last.is_requested,
        problem=last.problem,
        paused_s=pause_left_s(last.paused_s),
        is_interrupted=last.result == RUNNING and not is_reported,
    )
