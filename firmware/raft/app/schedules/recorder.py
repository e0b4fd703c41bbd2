"""Writes a schedule's history (history.py).

A fragmented heap has few blocks of the history's size, so the value is edited in place, inside the
command that stores it.
"""

import struct
from binascii import crc32

from raft import requests
from raft.app.locks.hold_format import STOPPED_S
from raft.app.schedules.history import (
    COUNT,
    ENTRY,
    ENTRY_BYTES,
    HEAD,
    HEAD_BYTES,
    PREFIX,
    RESULTS,
    SIZE,
    is_history,
)
from raft.app.schedules.ledger import ALL_DONE_S
from raft.interpreter import IS_CLIENT
from raft.state.counters import holder_in

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft._hints import Buffer
    from raft.app.locks.job import Job
    from raft.app.schedules.ledger import Record
    from raft.app.schedules.run import Run
    from raft.app.schedules.schedule import Schedule

_MISSED, _RUNNING, _DONE = 1, 2, 3  # in RESULTS
# To spare the flash, the history gets a write in HISTORY_MS on average, after a burst of thirty.
# Only the first ten of a burst may be for a run that hasn't ended.
HISTORY_MS, BURST_MS, START_BURST_MS = 30000, 900000, 300000
# The runs that have this reason share one entry, so that the overruns stay in the history.
_OVERRUNS = b"two overruns have stopped the job"


async def history_command(schedule: "Schedule", run: "Run | None") -> "Buffer | None":
    """The command that brings the history up to the schedule's record, if it needs one.

    run: the record's run.Run, if this board has had that.
    Notes in the schedule the seconds of the longest run that was done. Raises ClusterError.
    """
    job, record = schedule.job, schedule.record
    now_ms, burst_ms = job.clock_ms(), START_BURST_MS if record.result == "running" else BURST_MS
    if schedule.history_ms - now_ms >= burst_ms:
        return None
    clock = job.node.about.get("clock")
    times = clock[0] if clock else 0, holder_in(await job.taking.look())[2]
    command = await _read(job, PREFIX + job.key)
    value, before = command[-SIZE:], crc32(command)
    _note_missed(value, record.missed, times)
    if record.result in RESULTS[2:]:
        _note_run(value[HEAD_BYTES:], record, run, times, schedule.view.lock_problem)
    schedule.longest_s = _longest_s(value)
    if crc32(command) == before:
        return None
    schedule.history_ms = max(schedule.history_ms, now_ms) + HISTORY_MS
    return bytes(command) if IS_CLIENT else command


async def _read(job: "Job", key: bytes) -> memoryview:
    """The command that puts the present history, or zeros if there is none."""
    head = requests.put(key, b"")
    command = memoryview(bytearray(len(head) + SIZE))
    command[: len(head)] = head
    old = not IS_CLIENT and job.node.own_kv.view_of(bytes((len(key),)) + key)
    old = old or await job.taking.look(key)  # the store may be elsewhere
    if is_history(old):
        command[len(head) :] = old
    return command


def _note_missed(value: memoryview, total: int, times: tuple) -> None:
    entries = value[HEAD_BYTES:]
    count = total - struct.unpack_from(HEAD, value)[1] if is_history(value) else 0
    struct.pack_into(HEAD, value, 0, 1, total)
    if count > 0:
        _put_first(entries, True, count, _MISSED, 0, times[0], times[1], 0, b"")


def _note_run(
    entries: memoryview, record: "Record", run: "Run | None", times: tuple, lock_problem: str
) -> None:
    number, code, _, utc, stamp, seconds, reason = struct.unpack_from(ENTRY, entries)
    is_new = number != record.number or code <= _MISSED
    cause, remark = _pause_reason(record, lock_problem), record.remark.encode()
    result = RESULTS.index(record.result)
    for earlier in range(record.number - min(record.passed, COUNT) + 1, record.number * is_new):
        if cause != _OVERRUNS:
            _put_first(entries, True, earlier, result, 0, 0, 0, 0, cause or remark)
    is_added = is_new and not (cause == _OVERRUNS and reason.startswith(cause))
    if run or is_new:
        seconds, reason = (run.seconds(), _reason(run, record)) if run else (0, remark)
    if run or is_new or code == _RUNNING:
        reason = cause or reason
        if reason and record.board and not run:
            seconds = ALL_DONE_S  # The length is unknown. Beside a reason, 0 would be believed.
    if is_new:
        # A resumed run has stood still for a time that no board knows.
        is_known = bool(run and not run.done_s) or not record.board
        utc, stamp = [max(0, time - seconds) * is_known for time in times]
        # Both terms are rounded, and the first is up to a second old. No run starts early.
        utc = utc and max(utc, record.due)
    if run:
        seconds = max(0, seconds - (run.life.lost_ms + 500) // 1000)
    seconds *= record.result != "running"  # if its board fails, its length stays unknown
    _put_first(entries, is_added, record.number, result, record.board, utc, stamp, seconds, reason)


def _put_first(entries: memoryview, is_new: bool, *fields: "int | bytes") -> None:
    """Insert a new entry before the first, or replace that one."""
    if is_new:
        entries[ENTRY_BYTES:] = entries[:-ENTRY_BYTES]
    entries[:ENTRY_BYTES] = struct.pack(ENTRY, *fields)


def _pause_reason(record: "Record", lock_problem: str) -> bytes:
    if record.result == "skipped" and record.paused_s >= STOPPED_S:
        return _OVERRUNS
    is_cause = "paused" in (record.problem, lock_problem) and record.result in (
        "stopped",
        "skipped",
    )
    return b"its lock was paused" if is_cause else b""


def _reason(run: "Run", record: "Record") -> bytes:
    usual = "it was resumed at %d s" % run.done_s if run.done_s and record.result == "done" else ""
    return (run.life.reason or (repr(run.error) if run.error else usual)).encode()


def _longest_s(value: memoryview) -> int:
    done = [at for at in range(HEAD_BYTES, SIZE, ENTRY_BYTES) if value[at + 4] == _DONE]
    return max([0] + [struct.unpack_from(ENTRY, value, at)[5] + 1 for at in done])
