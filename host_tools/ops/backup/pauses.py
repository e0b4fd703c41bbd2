"""The pauses and overruns of jobs in a backup: a key `_hold/NAME` without the other holds."""

from collections.abc import Mapping

from host_tools import text
from host_tools.client import Client, jobs
from host_tools.client.reports import schedules
from host_tools.raftlib import control, hold_format, ledger, overruns

FIELDS = hold_format.OWNER_S, hold_format.APP_S
MAX_S = hold_format.STOPPED_S + 127  # A stop after overruns names its pin.
LAG_S = 120  # A record repeats the pause of the holds, and the two are counted down separately.


def saved(values: Mapping[bytes, bytes]) -> dict[bytes, bytes]:
    """The keys and values that stand for the pauses and overruns among those of a store."""
    found = {}
    for key, value in values.items():
        if key.startswith(hold_format.PREFIX) and len(value) == hold_format.SIZE:
            found[key] = _longer(None, value)
    for key, value in values.items():
        if key.startswith(ledger.PREFIX) and (record := schedules.record(value)):
            # A pause may stand only in the record: if an earlier release has stored it.
            hold_key = hold_format.hold_key(key.removeprefix(ledger.PREFIX))
            paused_s, held_s = record.paused_s, length_s(found.get(hold_key))
            if not held_s or paused_s > held_s + LAG_S:
                owners = hold_format.encoded_holds(hold_format.first_holds(paused_s))
                found[hold_key] = _longer(found.get(hold_key), owners)
    return {key: value for key, value in found.items() if length_s(value) or _counting_h(value)}


def length_s(value: bytes | None) -> int:
    return schedules.held_s(schedules.holds(value))


def merged(client: Client, key: bytes, live: bytes | None, pause: bytes) -> bytes:
    """The holds `live` with that saved pause. Of two pauses or overruns, the longer one stays."""
    record_key = _record_key(key)
    present = saved({key: live or b"", record_key: client.get(record_key) or b""})
    return _longer(_longer(live, present.get(key)), pause)


def restore(client: Client, key: bytes, pause: bytes) -> None:
    """Raises ClusterError."""
    holds = jobs.change(client, key, lambda live: merged(client, key, live, pause))
    if not length_s(pause):  # The file has only a first overrun, which stops no run.
        return

    def in_record(value: bytes | None) -> bytes:
        control.order_record(record := ledger.Record(value), _fields(holds), length_s(holds))
        return record.encoded()

    if schedules.record(client.get(_record_key(key))):
        jobs.change(client, _record_key(key), in_record)
    jobs.stop_sharers(client, key)


def is_in_force(client: Client, key: bytes, pause: bytes) -> bool:
    """False if the job's record, which repeats the holds, lacks that pause."""
    record, paused_s = ledger.Record(client.get(_record_key(key))), length_s(pause)
    return not (record.is_stored and paused_s) or record.paused_s > max(0, paused_s - LAG_S)


def words(value: bytes) -> str:
    """Continues "It is paused ..."."""
    seconds = schedules.pause_left_s(length_s(value))
    return "without an end" if seconds is None else f"for {text.duration(1000 * seconds)}"


def name_of(key: bytes) -> bytes:
    return key.removeprefix(hold_format.PREFIX)


def _record_key(key: bytes) -> bytes:
    return ledger.PREFIX + name_of(key)


def _fields(value: bytes | None) -> list[int]:
    return schedules.holds(value) or list(hold_format.NO_HOLDS)


def _counting_h(value: bytes | None) -> int:
    return overruns.counting_h(_fields(value))


def _longer(value: bytes | None, other: bytes | None) -> bytes:
    holds = _fields(value)
    for field in FIELDS:
        holds[field] = min(max(holds[field], _fields(other)[field]), MAX_S)
    if _counting_h(other) > _counting_h(value):
        overruns.set_counting_h(holds, _counting_h(other))
    return hold_format.encoded_holds(holds)
