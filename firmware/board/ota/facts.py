"""What raftctl needs to know of a board to decide whether an update can succeed."""

import json
import os
import sys

from board import versions
from raft.heap_gate import collected_heap
from raft.interpreter import NAME
from raft.wire.board_requests import BEGIN, FACTS

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from board.supervision.tasks import Tasks


def as_json(tasks: "Tasks", request: int) -> bytes:
    """The reply to FACTS, BEGIN_SMALL or BEGIN.

    Only the last has `free`, because littlefs can take seconds to count its free bytes.
    """
    heap = collected_heap()
    facts = {
        "heap": heap,
        "interpreter": NAME,
        "mpy": sys.implementation._mpy & 0xFF,
        "state": versions.now()[1],
        "deployed": tasks.node.about.get("deployed"),  # type: ignore[attr-defined]
        "rom": "/rom" in sys.path,
    }
    if request != FACTS:
        from board.levels import recorded_levels

        facts["levels"] = list(recorded_levels()[0])
    if request == BEGIN:
        size, _, _, free = os.statvfs("/")[:4]
        facts["free"] = size * free
    return json.dumps(facts).encode()
