"""Deletes the key of a reading whose value is too old (reading.py). A node loads it only then.

Boards and tools don't depend on this, but a plain `get` of the key can't tell the value's age.
"""

import json

from raft import requests
from raft.app.settings.reading_keys import NAME, PAGES, PREFIX

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.app.settings.reading import Reading

MIN_FREE_BYTES = 512  # A fuller store keeps the key, or it might refuse the sensor's next value.


async def delete_value(reading: "Reading") -> bool:
    """Returns whether the key was deleted. Raises ClusterError."""
    node, key = reading.node, PREFIX + reading.row[NAME].encode()
    if node.own_kv.free() < MIN_FREE_BYTES or not _source_agrees(reading):
        return False
    return bool(await node.client().command(requests.delete(key)) == b"\1")


def _source_agrees(reading: "Reading") -> bool:
    """Whether the source has the same declaration. By another, the value may still be current."""
    row, number = json.dumps(reading.row, separators=(",", ":")).encode(), 0
    while page := requests.own_value(reading.node, PAGES + b"%d/%d" % (reading.writer, number)):
        if row in page:
            return True
        number += 1
    return False
