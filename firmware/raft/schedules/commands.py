"""Stores the commands of control.py for an app. Each function takes its controller.Control."""

from raft.interpreter import sleep_ms
from raft.locks.hold_format import APP_S, NO_HOLDS, OWNER_S, encoded_holds, first_holds, hold_key
from raft.requests import NotCommitted, cas
from raft.schedules.ledger import PREFIX, Record, is_old_holder
from raft.values.counters import parse_lock
from raft.values.padded import fields_in

ATTEMPTS = 20
CONTENDED = "the job's record keeps changing: try again"


async def current_record(handle) -> Record:
    """A job that is no schedule gets a blank record with its pause."""
    began = await handle.node.client().opened()
    record = Record(await handle.read_key(PREFIX + handle.key, began))
    if not record.is_stored:
        holds = fields_in(await handle.read_key(hold_key(handle.key), began), NO_HOLDS)
        _require_started(handle, holds)
        record.paused_s = max(holds[OWNER_S], holds[APP_S])
    return record


async def send_request(handle, board: int) -> None:
    from raft.schedules.control import UNPAUSE_S, request_run

    if (await current_record(handle)).problem == "paused":
        await sleep_ms(1000 * UNPAUSE_S)
    await _change_record(handle, await _begin(handle), request_run, board)


async def send_order(handle, pause_s) -> None:
    """pause_s: see `order_holds`."""
    from raft.schedules.control import order_holds, order_record

    began, key = await _begin(handle), hold_key(handle.key)
    record = Record(await handle.read_key(PREFIX + handle.key, began))
    for _ in range(ATTEMPTS):
        value = await handle.read_key(key, began)
        _require_started(handle, record.is_stored or pause_s is not None and _is_job(handle, value))
        holds = fields_in(value, NO_HOLDS) or first_holds(record.paused_s)
        order_holds(holds, pause_s, handle.is_owner, record.is_stored)
        if await _swap_holds(handle, began, value, holds, record.is_stored):
            if record.is_stored:
                await _change_record(handle, began, order_record, holds, pause_s)
            return
    raise NotCommitted(CONTENDED)


async def _swap_holds(handle, began, value, holds: list, has_record: bool) -> bool:
    try:
        return await _swap(handle, began, hold_key(handle.key), value, encoded_holds(holds))
    except NotCommitted as e:
        if value or e.is_outage or not has_record:
            raise
        return True  # A full store has no room for the key, and the record alone has to do.


async def _begin(handle):
    began = await handle.node.client().opened()
    lock = parse_lock(await handle.read_key(handle.key, began))
    if lock and is_old_holder(lock[1]):
        raise ValueError("its holder has a version before 0.4.0: deploy to all boards")
    return began


async def _change_record(handle, began, command, *arguments) -> None:
    for _ in range(ATTEMPTS):
        value = await handle.read_key(PREFIX + handle.key, began)
        record = Record(value)
        _require_started(handle, record.is_stored)
        command(record, *arguments)
        if await _swap(handle, began, PREFIX + handle.key, value, record.encoded()):
            return
    raise NotCommitted(CONTENDED)


async def _swap(handle, began, key: bytes, old, new: bytes) -> bool:
    return (
        old == new or await handle.node.client().command(cas(key, old, new), False, began) == b"\1"
    )


def _is_job(handle, hold_value) -> bool:
    return bool(hold_value) or handle.key in (handle.node.known_jobs or ())


def _require_started(handle, is_started) -> None:
    if not is_started:
        raise ValueError("no board has started the schedule %s" % handle.key.decode())
