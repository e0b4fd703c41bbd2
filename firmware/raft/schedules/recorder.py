"""Writes a schedule's history (history.py).

A fragmented heap has few blocks of the history's size, so the value is edited in place, inside the
command that stores it.
"""

import struct
from binascii import crc32

from raft import requests
from raft.interpreter import IS_CLIENT
from raft.schedules.history import (
    ENTRY,
    ENTRY_BYTES,
    HEAD,
    HEAD_BYTES,
    PREFIX,
    RESULTS,
    SIZE,
    is_history,
    stamp_of,
)
from raft.schedules.ledger import ALL_DONE_S, BOARD, MISSED, NUMBER, RESULT

_MISSED, _DONE = 1, 3  # in RESULTS


async def update(job, record, run) -> int:
    """Bring it up to that record. run: the run.Run of that record, if this board has had it.

    Returns the seconds of the longest run that was done, plus 1; or 0. Raises ClusterError.
    """
    clock = job.node.about.get("clock")
    times = clock[0] if clock else 0, stamp_of(await job.taking.look())
    command = await _read(job, PREFIX + job.key)
    value, before = command[-SIZE:], crc32(command)
    _note_missed(value, record[MISSED], times)
    if record[RESULT] in RESULTS[2:]:
        _note_run(value[HEAD_BYTES:], record, run, times)
    if crc32(command) != before:
        await job.node.lock_session().command(bytes(command) if IS_CLIENT else command)
    return _longest_s(value)


async def _read(job, key: bytes) -> memoryview:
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
    elif count < 0 and entries[4] == _MISSED:  # a correction of the clock has taken them back
        entries[:-ENTRY_BYTES] = entries[ENTRY_BYTES:]
        entries[-ENTRY_BYTES:] = bytes(ENTRY_BYTES)


def _note_run(entries: memoryview, record, run, times: tuple) -> None:
    number, code, _, utc, stamp, seconds, reason = struct.unpack_from(ENTRY, entries)
    is_new = number != record[NUMBER] or code <= _MISSED
    if run or is_new:
        seconds, reason = (run.seconds(), _reason(run, record)) if run else (0, b"")
    if is_new:
        is_known = bool(run) and seconds < ALL_DONE_S or record[RESULT] == "skipped"
        utc, stamp = [max(0, time - seconds) * is_known for time in times]
    code = RESULTS.index(record[RESULT])
    seconds *= record[RESULT] != "running"  # if its board fails, its length stays unknown
    _put_first(entries, is_new, record[NUMBER], code, record[BOARD], utc, stamp, seconds, reason)


def _put_first(entries: memoryview, is_new: bool, *fields) -> None:
    """Insert a new entry before the first, or replace that one."""
    if is_new:
        entries[ENTRY_BYTES:] = entries[:-ENTRY_BYTES]
    entries[:ENTRY_BYTES] = struct.pack(ENTRY, *fields)


def _reason(run, record) -> bytes:
    usual = "it was resumed at %d s" % run.done_s if run.done_s and record[RESULT] == "done" else ""
    return (run.shortfall or (repr(run.error) if run.error else usual)).encode()


def _longest_s(value: memoryview) -> int:
    done = [at for at in range(HEAD_BYTES, SIZE, ENTRY_BYTES) if value[at + 4] == _DONE]
    return max([0] + [struct.unpack_from(ENTRY, value, at)[5] + 1 for at in done])
