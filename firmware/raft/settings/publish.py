"""Writes the declarations of a board's settings to the store, in the format of rules.py."""

import json

from raft import requests
from raft.interpreter import IS_CLIENT
from raft.settings.rules import FORMAT, FORMAT_KEY, PAGES

PAGE_BYTES = 400  # a longer row has a page to itself


async def publish(node, settings: list) -> None:
    """Write only what the store lacks. Raises ClusterError."""
    pages = _pages(settings)
    key, number = PAGES + b"%d/" % node.id, 0
    for rows in pages:
        await _write(node, key + b"%d" % number, b"[%d" % len(pages) + rows + b"]")
        number += 1
    while await _write(node, key + b"%d" % number, None):
        number += 1
    await _write(node, FORMAT_KEY, FORMAT)


def _pages(settings: list) -> list:
    pages = [b""]
    for setting in settings:
        row = b"," + json.dumps(setting.row, separators=(",", ":")).encode()
        if pages[-1] and len(pages[-1]) + len(row) > PAGE_BYTES:
            pages.append(b"")
        pages[-1] += row
    return pages


async def _write(node, key: bytes, value) -> bool:
    """value: None deletes the key. Returns whether the store had something else."""
    if IS_CLIENT:
        old = requests.get_answer(await node.client().query(requests.get_query(key)))
    else:
        old = requests.own_value(node, key)
    if old != value:
        await node.client().command(requests.put(key, value) if value else requests.delete(key))
    return old != value
