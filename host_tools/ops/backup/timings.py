"""The timing of schedules in a backup: each one's record and memory (raft/app/schedules/ledger.py).

The old cluster may have gone on after the backup. So a board may rely on an imported record only if
its next run isn't due yet. Any other gets a foreign epoch, as after `raftctl recover`: what is due
then counts as missed, and an interval starts again.
"""

# mypy: allow-untyped-calls

from collections.abc import Mapping

from host_tools.client import Client
from host_tools.client.reports import schedules
from host_tools.ops.backup import pauses
from host_tools.raftlib import hold_format, job_keys, ledger, padded

ANY_EPOCH = 0
MARGIN_S = 120  # A record counts an interval down once a minute, so its end may be that late.
SKEW_S = 10  # between this computer's time of day and that of the boards


def is_memory(key: bytes, value: bytes) -> bool:
    is_sized = key.startswith(job_keys.MEMORY_PREFIX) and len(value) == job_keys.MEMORY_SIZE
    return is_sized and bool(padded.fields_in(value, ledger.NO_MEMORY))


def saved(values: Mapping[bytes, bytes], utc: int | None) -> dict[bytes, bytes]:
    """The keys and values for a file. utc: when the store had those values, if that is known."""
    found = {key: value for key, value in values.items() if is_memory(key, value)}
    for key, record in _records(values).items():
        if record.every_s:
            record.next_due = utc + record.wait_s if utc else 0
        found[key] = _without_orders(record).encoded()
    return found


def planned(client: Client, values: Mapping[bytes, bytes]) -> dict[bytes, bytes]:
    """What an import of those values writes, each memory before its record. Raises ClusterError.

    A record that a board of this cluster keeps stays, and so does a later one of another file.
    """
    found, utc, paused = {}, int(client._utc()), pauses.saved(values)
    for key, record in sorted(_records(values).items()):
        if (value := client.get(key)) is not None:
            live = schedules.record(value)
            if not live or live.epoch > ledger.FOREIGN or _results(live) >= _results(record):
                continue
        name = key.removeprefix(ledger.PREFIX)
        memory_key = job_keys.MEMORY_PREFIX + name
        if is_memory(memory_key, memory := values.get(memory_key, b"")):
            found[memory_key] = memory
        record = _restored(_without_orders(record), utc)
        record.paused_s = pauses.length_s(paused.get(hold_format.hold_key(name)))
        found[key] = record.encoded()
    return found


def _records(values: Mapping[bytes, bytes]) -> dict[bytes, ledger.Record]:
    return {
        key: record
        for key, value in values.items()
        if key.startswith(ledger.PREFIX) and (record := schedules.record(value))
    }


def _results(record: ledger.Record) -> int:
    return record.number + record.missed


def _without_orders(record: ledger.Record) -> ledger.Record:
    """A request or a run belongs to its moment, and pauses.py saves the pause."""
    record.epoch, record.problem, record.booked_s = ledger.FOREIGN, "", 0
    record.is_requested, record.paused_s = False, 0
    if record.result == schedules.RUNNING:
        record.result = schedules.CUT
    return record


def _restored(record: ledger.Record, utc: int) -> ledger.Record:
    left_s = record.next_due - utc
    is_ahead = left_s > (MARGIN_S if record.every_s else SKEW_S)
    if is_ahead:
        record.epoch = ANY_EPOCH
    if record.every_s:
        record.wait_s = min(left_s, record.every_s) if is_ahead else record.every_s
        record.next_due = 0
    return record
