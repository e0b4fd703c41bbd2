"""What the boards' statuses and the keys `_jobs/NAME` say about each job. Nothing here does I/O."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, NamedTuple

from host_tools.ops.health import Statuses
from host_tools.raftlib import ledger

PREFIX = ledger.PREFIX
NEW, RUNNING, DONE, CUT, FAILED, MISSED, SKIPPED, STOPPED = RESULTS = (
    "new", "running", "done", "cut", "failed", "missed", "skipped", "stopped",
)  # fmt: skip
MAX_NUMBER = 1 << 32  # in a record; also keeps its times within what `datetime` takes
PROBLEMS = {
    "time": "the time of day is unknown",
    "setting": "a setting is invalid",
    "overdue": "a run is still going on, and the next is overdue",
}


class Record(NamedTuple):
    """The value of a key `_jobs/NAME`; firmware/raft/jobs/ledger.py describes the fields."""

    format: int
    epoch: int
    number: int
    result: str
    board: int
    due: int
    done_s: int
    next: int
    wait_s: int
    missed: int
    cut: int
    asked: int
    problem: str
    every_s: int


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
    problem: str = ""  # a key of PROBLEMS, or empty


def record(value: bytes | None) -> Record | None:
    """None unless the value is a schedule's record."""
    if not (fields := ledger.unpack(value)):
        return None
    found = Record(*fields)
    is_bounded = all(abs(field) < MAX_NUMBER for field in found if isinstance(field, int))
    return found if is_bounded and found.result in RESULTS else None


def requesting(value: bytes | None, is_wanted: bool = True) -> bytes:
    """Return the value that requests a run now, or withdraws the request. Write it with `cas`.

    Raises ValueError if `value` is no record, or a run is going on.
    """
    if not (value and (found := record(value))):
        raise ValueError("no board has started that schedule yet")
    if is_wanted and found.result == RUNNING:
        raise ValueError(f"run {found.number} hasn't ended")
    return ledger.pack(list(found._replace(asked=int(is_wanted))))


def jobs(statuses: Statuses, values: Mapping[bytes, bytes]) -> list[Job]:
    """All jobs, by name. statuses: of nodes and client boards. values: of the store, by key."""
    records = {
        key.removeprefix(PREFIX).decode(errors="replace"): found
        for key, value in values.items()
        if key.startswith(PREFIX) and (found := record(value))
    }
    reports: dict[str, dict[int, list[Any]]] = {name: {} for name in records}
    for board, status in sorted(statuses.items()):
        for name, report in status.get("jobs", {}).items():
            reports.setdefault(name, {})[board] = report
    return [_job(name, reports[name], records.get(name)) for name in sorted(reports)]


def _job(name: str, reports: Mapping[int, list[Any]], last: Record | None) -> Job:
    """reports: by board, [state, pause, reason] and, for a schedule, the seconds until its run."""
    holder = next((board for board, report in reports.items() if report[0] == "running"), None)
    is_schedule = not reports or any(len(report) > 3 for report in reports.values())
    relevant = [reports[holder]] if holder else reports.values()
    reason = next((report[2] for report in relevant if report[2]), "")
    if not (last and is_schedule):
        return Job(name, is_schedule, tuple(reports), holder, reason)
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
        done_s=last.done_s if last.done_s < ledger.ALL_DONE_S else 0,
        next_utc=None if last.problem == "setting" else last.next or None,
        next_in_s=next(iter(reports[holder][3:]), None) if holder else None,
        missed=last.missed,
        cut=last.cut,
        is_requested=last.asked > 0,
        problem=last.problem,
    )
