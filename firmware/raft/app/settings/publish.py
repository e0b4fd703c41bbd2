"""Writes the declarations of a board's settings to the store, in the format of rules.py."""

import json

from raft import requests
from raft.app.settings.rules import DAYS, DEFAULT, FORMAT, FORMAT_KEY, NAME, PAGES, TIMES, TYPE
from raft.interpreter import IS_CLIENT, MAY_USE_CLOCK

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Sequence

    from raft.app.settings import DeclaringNode
    from raft.app.settings.reading import Reading
    from raft.app.settings.setting import Setting

PAGE_BYTES = 400  # a longer row has a page to itself


async def publish(node: "DeclaringNode", settings: list) -> None:
    """Write only what the store lacks. Raises ClusterError."""
    if MAY_USE_CLOCK:
        note_schedules(node, settings)
    await write_pages(node, PAGES, settings)
    await _write(node, FORMAT_KEY, FORMAT)


async def write_pages(
    node: "DeclaringNode", prefix: bytes, declared: "Sequence[Setting | Reading]"
) -> None:
    """declared: settings or readings."""
    pages = _pages(declared)
    key, number = prefix + b"%d/" % node.id, 0
    for rows in pages:
        await _write(node, key + b"%d" % number, b"[%d" % len(pages) + rows + b"]")
        number += 1
    while await _write(node, key + b"%d" % number, None):
        number += 1


def note_schedules(node: "DeclaringNode", settings: "list[Setting]") -> None:
    """A text that is itself a schedule's `at=` or `days=` gets that type, whatever its default."""
    for job in (node.known_jobs or {}).values():
        when = job.schedule and job.schedule.when
        for setting in settings if isinstance(when, tuple) else ():
            if setting is when[0] or setting is when[1]:
                setting.row = retyped(setting.row, TIMES if setting is when[0] else DAYS)


def retyped(row: tuple, type_: str) -> tuple:
    """The row with the type TIMES or DAYS, if it is a plain text's."""
    return (row[NAME], type_) + row[DEFAULT:] if row[TYPE] == "text" else row


def _pages(settings: "Sequence[Setting | Reading]") -> list:
    pages = [b""]
    for setting in settings:
        row = b"," + json.dumps(setting.row, separators=(",", ":")).encode()
        if pages[-1] and len(pages[-1]) + len(row) > PAGE_BYTES:
            pages.append(b"")
        pages[-1] += row
    return pages


async def _write(node: "DeclaringNode", key: bytes, value: "bytes | None") -> bool:
    """value: None deletes the key. Returns whether the store had something else."""
    if IS_CLIENT:
        old = requests.get_answer(await node.client().query(requests.get_query(key)))
    else:
        old = requests.own_value(node, key)
    if old != value:
        await node.client().command(requests.put(key, value) if value else requests.delete(key))
    return old != value
