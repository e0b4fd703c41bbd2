"""Frees a board of its duties before it takes raftctl's orders (update.py).

Writing files can stall a board for seconds. So a leader first transfers its leadership, and the
board restarts without its app, which gives its locks back and frees the heap for the update.
It loads as little as possible until then, because that app may have filled the heap.
"""

import io  # for `open`: the built-in one may be an app's (board/app/app_files.py)
import sys

import machine

from board.supervision.safe_mode import END, UPDATING
from raft.loader import keep

BEGIN, WHY, FACTS = b"\0", b"\x08", b"\x0c"
REASON_BYTES = 512


def answer(tasks, order) -> "bytes | None":
    """The reply to an order. With None the board doesn't reply, and the host repeats the order."""
    what, is_updating = order[5:6], tasks.lives.is_updating
    # Files can't replace code in ROMFS, so such a board doesn't have the code for an update.
    if what == FACTS or what == BEGIN and "/rom" in sys.path:
        from board.ota.facts import as_json

        return _reply_of(lambda: as_json(tasks, what == BEGIN))  # raftctl 0.4.0 expects the room
    try:
        from board.supervision.halt import OUT_OF_TURN, restart, transfers_leadership
    except MemoryError:
        if what == BEGIN:  # Its locks then have to expire, as after any other reset.
            tasks.lives.record[END] = UPDATING
            tasks.lives.note_running(b"")
            machine.reset()
        return None
    if what != WHY and (is_updating or what == BEGIN):
        if transfers_leadership(tasks.node):
            return None
        if not is_updating:
            restart(tasks, machine.reset, UPDATING)
            return None
        from board.ota.update import take

        keep(__name__)
        return take(tasks, order)
    # Any other order is a late copy, such as of the one that has started this version's trial.
    return _reply_of(_failure) if what == WHY else OUT_OF_TURN


def _failure() -> bytes:
    from board import versions

    with io.open(versions.ROOT + versions.now()[2] + versions.FAILURE, "rb") as file:
        file.seek(max(0, file.seek(0, 2) - REASON_BYTES))
        return file.read()


def _reply_of(read) -> bytes:
    try:
        return b"+" + read()
    except (OSError, MemoryError) as e:
        return b"-" + repr(e).encode()
