"""What raftctl needs to know of a board to decide whether an update can succeed."""

import gc
import json
import os
import sys

from board import versions
from raft.interpreter import NAME, free_heap

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from board.supervision.tasks import Tasks

LAYOUT = 3  # of the files (manual/storage.md)


def as_json(tasks: "Tasks", with_room: bool) -> bytes:
    """with_room: add `free`, the free bytes of the file system, and `levels` (board/levels.py).

    littlefs can take seconds to count the bytes, so a board must hand its duties over first.
    """
    gc.collect()
    facts = {
        "reuses": True,
        "layout": LAYOUT,
        "heap": free_heap(),
        "interpreter": NAME,
        "mpy": sys.implementation._mpy & 0xFF,
        "state": versions.now()[1],
        "deployed": tasks.node.about.get("deployed"),  # type: ignore[attr-defined]
        "rom": "/rom" in sys.path,
    }
    if with_room:
        from board.levels import recorded_levels

        facts["levels"] = list(recorded_levels()[0])
        size, _, _, free = os.statvfs("/")[:4]
        facts["free"] = size * free
    return json.dumps(facts).encode()
