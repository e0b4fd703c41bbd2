"""Reads jobs and their runs, and stops and pauses schedules: for the clients, raftctl and bridge.

The commands themselves are the firmware's (raft/app/job_control/control.py). This adds the refusals
that need the boards' statuses.
"""

# mypy: allow-untyped-calls

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import TYPE_CHECKING

from host_tools.client import operations
from host_tools.client.reports import schedules
from host_tools.client.reports.overview import rightful
from host_tools.client.reports.schedules import Job, Record, Run
from host_tools.client.reports.status import Status, Statuses, parsed
from host_tools.client.transport.pending import NotCommitted, Refused, Request, Steps
from host_tools.client.transport.protocol import Exchange
from host_tools.raftlib import (
    control,
    counters,
    history,
    hold_format,
    hold_review,
    job_keys,
    job_state,
    kv,
    messages,
    overruns,
    records,
    requests,
)

if TYPE_CHECKING:
    from host_tools.client.sync import Client

STATUS_S = 1.0  # for the status of a board that may be down
CLIENT_BOARD_S = 3.0  # a TLS handshake holds a board for two
POLL_S = 0.2
HANDOVER_S = 3.0  # for which a lock may be free between two turns
CAS_ATTEMPTS = 20
HAS_NO_RUNS = "is an exclusive job or a lock, and only a schedule has runs; a pause stops any job"
OVERRUN = "pin {pin} exceeded max_on_s twice within seven days"
CONTENDED = "the schedule's record keeps changing: try again"


def statuses(client: Client, client_board_s: float = CLIENT_BOARD_S) -> dict[int, Status]:
    """Of nodes and client boards. Raises NotCommitted if no node answers, not even as busy."""
    end = client.now() + client.timeout
    while not (nodes := client.perform(operations.statuses, None, client.now() + STATUS_S)):
        if client.busy_nodes:
            break
        if client.now() >= end:
            raise NotCommitted(f"no node answers: {client.advice}")
    return parsed({**rightful(nodes), **client._client_statuses(client_board_s)})


def read(client: Client, seen: Statuses | None = None) -> list[Job]:
    seen = seen or statuses(client)
    found = _recorded(client, seen)
    if any(job.is_interrupted and job.last_board in seen for job in found):
        seen = statuses(client)  # The run may have started after that board's status.
        found = _recorded(client, seen)
    return [_completed(client, job, seen) for job in found]


def _recorded(client: Client, seen: Statuses) -> list[Job]:
    values = {key: client.get(key) or b"" for key in client.keys(schedules.PREFIX)}
    return schedules.jobs(seen, values)


def holder_of(lock: bytes | None) -> int:
    """The board that a lock's value names; 0: none."""
    return int(counters.holder_in(lock)[1])


def is_free(asks: Exchange, name: str, lock: bytes | None) -> Steps[bool]:
    """lock: its value, which names a dead holder until the next board needs the lock."""
    if not (parsed_lock := counters.parse_lock(lock or None)):
        return False
    _, owner, expiry = parsed_lock
    if not owner:
        return True
    steady = yield from _steady(asks, name)
    return bool(steady) and int.from_bytes(steady[:4], "little") >= int(expiry)


def holds_of(client: Client, name: str) -> list[int] | None:
    return schedules.holds(client.get(hold_format.hold_key(name.encode())))


def lock_paused_s(client: Client, holds: list[int] | None) -> int:
    """What is left of the pause of the shared lock that a schedule's holds name."""
    if holds and (shared_id := holds[hold_format.LOCK_ID]):
        for key in client.keys(hold_format.PREFIX):
            if hold_review.lock_id(key) == shared_id:
                return schedules.held_s(schedules.holds(client.get(key)))
    return 0


def overrun_pin(holds: list[int] | None) -> int | None:
    """The pin whose overruns have stopped the job with those holds."""
    return overruns.stopping_pin(holds[hold_format.OWNER_S]) if holds else None


def with_skipped_time(client: Client, job: Job) -> Job:
    if not job.next_utc:
        return job
    memory = client.get(job_keys.MEMORY_PREFIX + job.name.encode())
    return replace(job, skips_utc=job_state.skipped_utc(memory, job.next_utc))


def _completed(client: Client, job: Job, seen: Statuses) -> Job:
    """With what its memory, its holds, its lock and its history say."""
    job = with_skipped_time(client, job)
    if holds := holds_of(client, job.name):
        job = replace(job, lock_paused_s=schedules.pause_left_s(lock_paused_s(client, holds)))
        job = replace(job, overrun_counts_s=schedules.overrun_counts_s(holds))
        paused_s = schedules.held_s(holds)
        if job.paused_s is not None and paused_s > job.paused_s:
            job = replace(job, paused_s=schedules.pause_left_s(paused_s))
        if (pin := overrun_pin(holds)) is not None:
            job = replace(job, reason=OVERRUN.format(pin=pin))
    if job.name and not job.holder:
        lock = client.get(job.name)
        # A short status has no jobs, and an incomplete one may lack them.
        holder = holder_of(lock)
        if holder in client.busy_nodes or holder in seen and not seen[holder].lists_jobs:
            job = replace(job, holder=holder, boards=(*job.boards, holder))
            job = replace(job, is_interrupted=job.is_interrupted and holder != job.last_board)
        reports = schedules.reports_of(seen, job.name).values()
        is_awaited = any(one.state == "waiting" and not one.reason for one in reports)
        job = replace(job, is_free=is_awaited and client.perform(is_free, job.name, lock))
    for run in _runs(client, job.name, bool(job.boards))[:1] if job.result else ():
        if run.number == job.runs or run.result == job.result == schedules.MISSED:
            job = replace(job, last_start_utc=run.utc, last_age_s=run.age_s)
            job = replace(job, last_min_age_s=run.min_age_s)
    return job


def runs(client: Client, name: str) -> list[Run]:
    """Only the holder writes the history, so the last run gets its result from the record."""
    record_of(client, name)
    found = _runs(client, name, True)
    if found and found[0].result == schedules.RUNNING:
        found[:1] = [_as_recorded(found[0], job) for job in read(client) if job.name == name]
    return found


def _as_recorded(run: Run, job: Job) -> Run:
    if run.number != job.runs or job.result == schedules.MISSED:
        return replace(run, result="unknown")
    result = job.result or run.result
    reason = control.USUAL_REASONS.get(result, run.reason)
    board, is_interrupted = job.last_board, job.is_interrupted
    return replace(run, result=result, board=board, reason=reason, is_interrupted=is_interrupted)


def _runs(client: Client, name: str, awaits_holder: bool) -> list[Run]:
    """Without a time of day, only a lock that is held gives the ages."""
    value, end = client.get(history.PREFIX + name.encode()), client.now() + HANDOVER_S
    while True:
        lock = client.get(name)
        found = control.runs(value, lock)
        is_dated = counters.holder_in(lock)[2] or not found or found[0]["utc"]
        if is_dated or not awaits_holder or client.now() >= end:
            break
        client._sleep(POLL_S)
    steady = client.perform(_steady, name) if found else b""
    return [Run(**fields) for fields in control.with_true_ages(found, lock, steady)]


def _steady(asks: Exchange, name: str) -> Steps[bytes]:
    """Empty if the leader doesn't answer."""
    return bytes(
        (yield Request(messages.READ, requests.read(records.STEADY + name.encode()))) or b""
    )


def stop(client: Client, name: str) -> int | None:
    """Returns the number of the run that was going on."""
    record_of(client, name)
    require_runs(statuses(client, STATUS_S), name)
    before = order(client, name, None)
    return before.number if before.result == schedules.RUNNING else None


def can_stop_waiting_run(client: Client, name: str) -> bool:
    """Whether a run is requested or waits for its output, and a stop would end that."""
    return control.stoppable(record_of(client, name)[1]) == schedules.WAITING


def pause(client: Client, name: str, seconds: float | None) -> None:
    pause_s = control.pause_length(seconds)  # raises ValueError before anything is sent
    is_exclusive = _runs_unscheduled(statuses(client, STATUS_S), name)
    if not is_exclusive:
        _require_job(client, name)
    order(client, name, pause_s, has_record=not is_exclusive)


def unpause(client: Client, name: str) -> bool:
    """Returns whether it was paused."""
    _require_job(client, name)
    return bool(order(client, name, 0).paused_s)


def _runs_unscheduled(seen: Statuses, name: str) -> bool:
    """A job that was a schedule once still has that record, so only the boards can tell."""
    return any(
        job.name == name and job.holder and not job.is_schedule for job in schedules.jobs(seen, {})
    )


def _require_job(client: Client, name: str) -> None:
    """Raises Refused unless it is a job of any type."""
    try:
        record_of(client, name)
    except Refused:
        if not (holds_of(client, name) or schedules.reports_of(statuses(client, STATUS_S), name)):
            raise


def order(client: Client, name: str, pause_s: int | None, has_record: bool = True) -> Record:
    """Store the owner's order (see `control.order_holds`). Returns the record from before it."""
    key, hold_key = schedules.key_of(name)[: kv.MAX_KEY], hold_format.hold_key(name.encode())
    before = Record(client.get(key) if has_record else None)
    holds: list[int] = []

    def with_order(value: bytes | None) -> bytes:
        holds[:] = schedules.holds(value) or hold_format.first_holds(before.paused_s)
        before.paused_s = max(before.paused_s, schedules.held_s(holds))
        control.order_holds(holds, pause_s, True)
        return hold_format.encoded_holds(holds)

    def in_record(value: bytes | None) -> bytes:
        control.order_record(record := Record(value), holds, pause_s)
        return record.encoded()

    change(client, hold_key, with_order)
    if before.is_stored:
        change(client, key, in_record)
    if pause_s:
        stop_sharers(client, hold_key)
    return before


def stop_sharers(client: Client, hold_key: bytes) -> None:
    """Stop each schedule on the lock with those holds, since no holder may see the lock's pause."""
    for key in client.keys(hold_format.PREFIX):
        holds = schedules.holds(client.get(key))
        if holds and holds[hold_format.LOCK_ID] == hold_review.lock_id(hold_key):
            order(client, key.removeprefix(hold_format.PREFIX).decode(), None)


def change(client: Client, key: bytes, changed: Callable[[bytes | None], bytes]) -> bytes:
    """Replace the key's value by compare-and-set, and return the new one."""
    for _ in range(CAS_ATTEMPTS):
        value = client.get(key)
        if client.cas(key, value, new := changed(value)):
            return new
    raise NotCommitted(CONTENDED)


def record_of(client: Client, name: str) -> tuple[bytes, Record]:
    """The value and the record of that schedule. Raises Refused if there is none."""
    key = schedules.key_of(name)
    value = client.get(key) if len(key) <= kv.MAX_KEY else None
    if value and (found := schedules.record(value)):
        return value, found
    for job in schedules.jobs(statuses(client, STATUS_S), {}):
        if job.name == name and job.is_schedule:
            raise Refused(f"no board has started the schedule {name} yet: see `raftctl status`")
        if job.name == name:
            raise Refused(f"{name} {HAS_NO_RUNS}")
    raise Refused(f"no schedule is called {name}: `raftctl jobs` lists them")


def require_runs(seen: Statuses, name: str) -> None:
    """Raises Refused if the job's holder runs it without a schedule."""
    if _runs_unscheduled(seen, name):
        raise Refused(f"{name} {HAS_NO_RUNS}")
