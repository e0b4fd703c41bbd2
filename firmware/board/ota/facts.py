"""What raftctl needs to know of a board to decide whether an update can succeed."""

import gc
import json
import os
import sys

from board import versions
from raft.interpreter import NAME, free_heap

LAYOUT = 3  # of the files (manual/storage.md)
FOLDER_TYPE = 0x4000  # of `os.ilistdir`
POINTER_BYTES = 8  # that littlefs takes of a file's block, on average


def runs_from_romfs() -> bool:
    """Files can't replace such code, so the board doesn't have the code for an update."""
    return "/rom" in sys.path


def as_json() -> bytes:
    """`free` and `clearable` are bytes of the file system; the latter hold an obsolete version."""
    size, _, _, free = os.statvfs("/")[:4]
    here, state = versions.now()[:2]
    obsolete = versions.ROOT + versions.FOLDERS[here == versions.FOLDERS[0]]
    gc.collect()
    facts = {
        "reuses": True,
        "layout": LAYOUT,
        "heap": free_heap(),
        "interpreter": NAME,
        "mpy": sys.implementation._mpy & 0xFF,
        "free": size * free,
        "clearable": size * _blocks(obsolete[:-1], size),
        "state": state,
        "rom": runs_from_romfs(),
    }
    return json.dumps(facts).encode()


def _blocks(folder: str, size: int) -> int:
    """Estimate the blocks of that size which a folder takes with its contents."""
    count = 2
    try:
        for entry in os.ilistdir(folder):  # type: ignore[attr-defined, unused-ignore]
            if entry[1] == FOLDER_TYPE:
                count += _blocks(folder + "/" + entry[0], size)
            else:
                count += entry[-1] // (size - POINTER_BYTES) + 1
    except OSError:
        return 0
    return count
