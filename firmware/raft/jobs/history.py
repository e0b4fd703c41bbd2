"""The last runs of a schedule, at the key `_runs/NAME`. Loaded to write them.

The value has a fixed size, and is long enough for the store to keep it in flash. Little endian:

    u8 1, u32 the missed runs that it has accounted for, then COUNT entries, the newest first:
    u32 run number, u8 index in RESULTS, u16 board, u32 UTC or 0, u32 stamp or 0, u32 seconds,
    the reason, padded with zeros

The stamp is the time at which the schedule's lock would have expired when the run started. That
gives a run's age without a time of day. The entry of missed runs has their count as its number.

Only the holder of the lock writes it, from the schedule's record. So the next holder makes up for a
write that a failure has prevented, and nothing that decides about a run depends on it.
"""

import struct

from raft import requests
from raft.jobs.ledger import ALL_DONE_S, BOARD, MISSED, NUMBER, RESULT

PREFIX = b"_runs/"
COUNT = 10
HEAD, HEAD_BYTES = "<BI", 5
ENTRY, ENTRY_BYTES = "<IBHIII45s", 64
SIZE = HEAD_BYTES + COUNT * ENTRY_BYTES
RESULTS = "", "missed", "running", "done", "cut", "failed", "skipped", "stopped"
_MISSED, _DONE = 1, 3


def is_history(value) -> bool:
    return bool(value) and len(value) == SIZE and value[0] == 1


def stamp_of(lock_value) -> int:
    """0 unless the lock is held."""
    words = (lock_value or b"").split()
    return int(words[-1]) if len(words) > 2 and words[-1].isdigit() else 0


async def update(job, record, run) -> int:
    """Bring it up to that record. run: the run.Run of that record, if this board has had it.

    Returns the seconds of the longest run that was done, plus 1; or 0. Raises ClusterError.
    """
    key, head = PREFIX + job.key, struct.pack(HEAD, 1, record[MISSED])
    old = await job.taking.look(key)
    times = _utc(job.node.about), stamp_of(await job.taking.look())
    entries = _with_missed(old if is_history(old) else head, record[MISSED], times)
    if record[RESULT] in RESULTS[2:]:
        entries = _with_run(entries, record, run, times)
    value = head + entries[: SIZE - HEAD_BYTES]
    if value != old:
        await job.node.lock_session().command(requests.put(key, value))
    return _longest_s(value)


def _utc(about: dict) -> int:
    clock = about["clock"] if "clock" in about else None  # noqa: SIM401 - see release.py
    return clock[0] if clock else 0


def _with_missed(value: bytes, total: int, times: tuple) -> bytes:
    entries = value[HEAD_BYTES:] or bytes(SIZE - HEAD_BYTES)
    count = total - struct.unpack_from(HEAD, value)[1]
    if count > 0:
        return struct.pack(ENTRY, count, _MISSED, 0, times[0], times[1], 0, b"") + entries
    if count < 0 and entries[4] == _MISSED:  # a correction of the clock has taken them back
        return entries[ENTRY_BYTES:] + bytes(ENTRY_BYTES)
    return entries


def _with_run(entries: bytes, record, run, times: tuple) -> bytes:
    number, code, _, utc, stamp, seconds, reason = struct.unpack_from(ENTRY, entries)
    is_listed = number == record[NUMBER] and code > _MISSED
    if run or not is_listed:
        seconds, reason = (run.seconds(), _reason(run, record)) if run else (0, b"")
    if not is_listed:
        is_known = bool(run) and seconds < ALL_DONE_S or record[RESULT] == "skipped"
        utc, stamp = [max(0, time - seconds) * is_known for time in times]
    code = RESULTS.index(record[RESULT])
    seconds *= record[RESULT] != "running"  # if its board fails, its length stays unknown
    entry = struct.pack(ENTRY, record[NUMBER], code, record[BOARD], utc, stamp, seconds, reason)
    return entry + entries[ENTRY_BYTES * is_listed :]


def _reason(run, record) -> bytes:
    usual = "it was resumed at %d s" % run.done_s if run.done_s and record[RESULT] == "done" else ""
    return (run.shortfall or (repr(run.error) if run.error else usual)).encode()


def _longest_s(value: bytes) -> int:
    done = [at for at in range(HEAD_BYTES, SIZE, ENTRY_BYTES) if value[at + 4] == _DONE]
    return max([0] + [struct.unpack_from(ENTRY, value, at)[5] + 1 for at in done])
