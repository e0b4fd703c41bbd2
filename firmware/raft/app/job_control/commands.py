"""Stores the commands of control.py for an app. Each function takes its controller.Control."""

from raft.app.locks.hold_format import (
    APP_S,
    LOCK_ID,
    NO_HOLDS,
    OWNER_S,
    encoded_holds,
    first_holds,
    hold_key,
)
from raft.app.schedules.ledger import PREFIX, Record
from raft.requests import NotCommitted, cas
from raft.state.padded import fields_in

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable, Sequence

    from raft._hints import Ticks
    from raft.app.job_control.controller import Control

ATTEMPTS = 20
CONTENDED = "the job's record keeps changing: try again"


async def send_request(handle: "Control", board: int) -> None:
    began, paused_s = await handle.node.client().opened(), 0
    shared_id = (await _holds(handle, handle.key))[LOCK_ID]
    for name in await _names(handle) if shared_id else ():
        if _id_of(name) == shared_id:
            holds = await _holds(handle, name)
            paused_s = holds[OWNER_S] or holds[APP_S]
    from raft.app.job_control.control import request_run

    await _change_record(handle, began, request_run, board, paused_s)


async def send_order(handle: "Control", pause_s: "int | None") -> str:
    """pause_s: see `order_holds`. The pause of a lock also stops each schedule that shares it.

    Returns what was `stoppable` before.
    """
    ended = await _store_order(handle, pause_s, False)
    for name in await _names(handle) if pause_s else ():
        shared_id = (await _holds(handle, name))[LOCK_ID]
        if shared_id and shared_id == _id_of(handle.key):
            await _store_order(type(handle)(handle.node, name), None, True)
    return ended


def _id_of(name: bytes) -> int:
    from raft.app.locks.holds import lock_id

    return lock_id(hold_key(name))


async def _holds(handle: "Control", name: bytes) -> "Sequence[int]":
    began = await handle.node.client().opened()
    return fields_in(await handle.read_key(hold_key(name), began), NO_HOLDS) or NO_HOLDS


async def _names(handle: "Control") -> list:
    """The jobs that have holds, including those of other boards' apps."""
    from raft.state.listing import keys_answer, keys_query

    client, prefix, has_more = handle.node.client(), hold_key(b""), True
    keys: list = []
    while has_more:
        query = keys_query(prefix, keys[-1] if keys else b"")
        page, has_more = keys_answer(await client.query(query, False, await client.opened()))
        keys += page
    return [key[len(prefix) :] for key in keys]


async def _store_order(handle: "Control", pause_s: "int | None", is_known: bool) -> str:
    from raft.app.job_control.control import order_holds, order_record, stoppable

    began, key = await handle.node.client().opened(), hold_key(handle.key)
    record = Record(await handle.read_key(PREFIX + handle.key, began))
    for _ in range(ATTEMPTS):
        value = await handle.read_key(key, began)
        if not (is_known or record.is_stored):
            handle.require_started(pause_s is not None and _is_job(handle, value))
        holds = fields_in(value, NO_HOLDS) or first_holds(record.paused_s)
        order_holds(holds, pause_s, handle.is_owner)
        if await _swap(handle, began, key, value, encoded_holds(holds)):
            if record.is_stored:
                await _change_record(handle, began, order_record, holds, pause_s)
            return stoppable(record)
    raise NotCommitted(CONTENDED)


async def _change_record(
    handle: "Control", began: "Ticks", command: "Callable", *arguments: object
) -> None:
    for _ in range(ATTEMPTS):
        value = await handle.read_key(PREFIX + handle.key, began)
        record = Record(value)
        handle.require_started(record.is_stored)
        command(record, *arguments)
        if await _swap(handle, began, PREFIX + handle.key, value, record.encoded()):
            return
    raise NotCommitted(CONTENDED)


async def _swap(
    handle: "Control", began: "Ticks", key: bytes, old: "bytes | None", new: bytes
) -> bool:
    return (
        old == new or await handle.node.client().command(cas(key, old, new), False, began) == b"\1"
    )


def _is_job(handle: "Control", hold_value: "bytes | None") -> bool:
    return bool(hold_value) or handle.key in (handle.node.known_jobs or ())
