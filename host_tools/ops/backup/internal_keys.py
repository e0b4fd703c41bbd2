"""The keys that describe what one cluster is doing now, and so go into no backup as they are."""

from collections.abc import Iterable, Mapping

from host_tools.client import Client, operations, readings, settings
from host_tools.client.reports import schedules
from host_tools.client.reports.status import Status
from host_tools.client.transport.pending import Steps
from host_tools.client.transport.protocol import Exchange
from host_tools.config.export_file import Entry
from host_tools.ops.backup import pauses, timings
from host_tools.raftlib import (
    clock,
    history,
    hold_format,
    job_keys,
    kv,
    ledger,
    padded,
    reading_keys,
    setting_rules,
)

# Those that the job's name follows directly
JOB_PREFIXES = tuple(
    prefix
    for prefix in job_keys.smallest_sizes()
    if prefix not in (job_keys.ON_PREFIX, job_keys.REPAIR_PREFIX)
)


def is_internal(key: bytes, value: bytes) -> bool:
    """Whether it is the time of day, a schedule's record, a reading or a board's declarations.

    Users may have such keys of their own.
    """
    if key == clock.KEY:
        return len(value) == clock.SIZE and clock.unpacked(value)[0] is not None
    if settings.is_record(key, value) or readings.is_record(key, value):
        return True
    if key.startswith(history.PREFIX):
        return history.is_history(value)
    if key.startswith(job_keys.PLACE_PREFIX):
        return len(value) == job_keys.PLACE_SIZE and bool(padded.fields_in(value, ledger.NO_PLACE))
    if key.startswith(job_keys.AGAIN_PREFIX):
        blank = {job_keys.TAKEOVER_1_SIZE: (1, 0), job_keys.TALLY_SIZE: ledger.NO_TALLY}.get(
            len(value)
        )
        return bool(blank and padded.fields_in(value, blank))
    if key.startswith(job_keys.REPAIR_PREFIX):
        return len(value) == job_keys.REPAIR_SIZE and bool(padded.fields_in(value, (1, 0, 0)))
    if key.startswith(job_keys.MEMORY_PREFIX):
        return timings.is_memory(key, value)
    if key.startswith(job_keys.ON_PREFIX):
        return len(value) == job_keys.ON_SIZE and bool(padded.fields_in(value, hold_format.NOT_ON))
    if key.startswith(hold_format.PREFIX):
        return len(value) == hold_format.SIZE and bool(schedules.holds(value))
    return key.startswith(schedules.PREFIX) and schedules.record(value) is not None


def total_bytes(client: Client, boards: Mapping[int, Status]) -> int:
    """What the keys of these boards' settings, readings and jobs take. Raises ClusterError.

    The keys of what no board declares any more don't count, since the owner may delete them.
    """
    return client.perform(_total_bytes, boards)


def _total_bytes(asks: Exchange, boards: Mapping[int, Status]) -> Steps[int]:
    jobs = {name.encode() for status in boards.values() for name in status.jobs}
    sensors = {name.encode() for status in boards.values() for name in status.summary.uses}
    keys = {key for status in boards.values() for key in _keys_of_time_on(status)}
    if not all(board in boards and boards[board].is_complete for board in asks.cluster.everyone):
        # Any job or reading in the store may be that of a board which hasn't reported its own.
        listed = yield from operations.keys(asks, b"")
        jobs |= _names_under(JOB_PREFIXES, listed)
        sensors |= _names_under((reading_keys.PREFIX, reading_keys.SENSORS), listed)
        of_outputs = [key for key in listed if key.startswith(job_keys.ON_PREFIX)]
        keys |= {key for key in of_outputs if key.rpartition(b"/")[2] in jobs}
    pages = yield from operations.items(asks, setting_rules.PAGES)
    declared = settings.current(asks, settings.declared_in(pages), boards)
    keys |= {*jobs, clock.KEY, setting_rules.FORMAT_KEY, *(one.key for one in declared)}
    keys |= {prefix + name for prefix in JOB_PREFIXES for name in jobs}
    keys |= {
        prefix + name for prefix in (reading_keys.PREFIX, reading_keys.SENSORS) for name in sensors
    }
    keys.update((yield from operations.keys(asks, reading_keys.PAGES)))
    records = pages | (yield from operations.get_many(asks, sorted(keys)))
    return sum(kv.KEY_RAM_BYTES + len(key) + len(value) for key, value in records.items())


def _keys_of_time_on(status: Status) -> list[bytes]:
    """Where the board's outputs may share their time on (firmware/board/app/limited.py)."""
    locks = [lock.encode() for _, lock, _ in status.outputs]
    return [
        (b"%s%d/%s" % (job_keys.ON_PREFIX, number, lock))[: kv.MAX_KEY]
        for lock in set(locks)
        for number in range(locks.count(lock))
    ]


def _names_under(prefixes: tuple[bytes, ...], keys: Iterable[bytes]) -> set[bytes]:
    return {key.partition(b"/")[2] for key in keys if key.startswith(prefixes)}


def for_backup(
    entries: dict[bytes, Entry], prefix: bytes = b"", utc: int | None = None
) -> dict[bytes, Entry]:
    """Of the internal keys only the pauses and the timing of schedules are left.

    prefix: with which their keys must start. utc: see `timings.saved`.
    """
    kept = {key: entry for key, entry in entries.items() if not is_internal(key, entry.value)}
    values = {key: entry.value for key, entry in entries.items()}
    saved = pauses.saved(values) | timings.saved(values, utc)
    return {key: Entry(value) for key, value in saved.items() if key.startswith(prefix)} | kept


def readable(key: bytes, value: bytes) -> bytes:
    """For a listing: some internal values are binary, and would garble a terminal."""
    if key.startswith(reading_keys.SENSORS) and readings.is_record(key, value):
        return b"(binary: `raftctl status` names the sensors that have failed)"
    is_history = key.startswith(history.PREFIX) and history.is_history(value)
    return b"(binary: `raftctl jobs NAME` shows these runs)" if is_history else value
