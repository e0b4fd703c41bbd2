"""Frees a board of its duties before it takes raftctl's requests for an update (update.py).

Writing files can stall a board for seconds. So a leader first transfers its leadership. Unless the
update is small, the board then restarts without its app, which gives its locks back and frees the
heap. It loads as little as possible until then, because that app may have filled the heap.
"""

import io  # for `open`: the built-in one may be an app's (board/app/app_files.py)
import sys

import machine

from board.supervision.safe_mode import END, UPDATING
from raft.interpreter import IS_CLIENT
from raft.loader import keep
from raft.wire.board_requests import (
    BEGIN,
    BEGIN_SMALL,
    DATA_AT,
    DONE,
    FACTS,
    FAILED,
    KEEP,
    OUT_OF_TURN,
    ROLL_BACK,
    TYPE_AT,
    WHY,
)

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from board.ota.trial import Trial

REASON_BYTES = 512


def answer(tasks, order) -> "bytes | None":
    """The reply to an order. With None the board doesn't reply, and the host repeats the order."""
    if len(order) < DATA_AT:
        return OUT_OF_TURN
    what, trial = order[TYPE_AT], tasks.lives.trial
    # Files can't replace code in ROMFS, so such a board doesn't have the code for an update.
    if what == FACTS or what == BEGIN and "/rom" in sys.path:
        from board.ota.facts import as_json

        return _reply_of(lambda: as_json(tasks, what))
    if what == WHY:
        return _reply_of(_failure)
    if what in (ROLL_BACK, KEEP) and trial:
        mark = tasks.node.about["deployed"]
        if order[DATA_AT:] != mark.encode():
            return OUT_OF_TURN
        if what == KEEP:
            return _reply_of(lambda: _keep(trial, mark))
        trial.fail("the version has failed on another board")
        return DONE
    # On trial, an update would overwrite the version that the board may still need.
    if what == BEGIN or tasks.open_update or what == BEGIN_SMALL and not trial:
        must_restart = what == BEGIN and not tasks.lives.is_updating
        if (must_restart or not IS_CLIENT and tasks.node.core.leading) and _is_handing_over(
            tasks, must_restart
        ):
            return None
        keep(__name__)
        if not tasks.open_update:
            from board.ota.update import Update

            Update(tasks)
        return tasks.open_update.take(order)
    return OUT_OF_TURN  # It is a late copy, such as of the one that has started this trial.


def _is_handing_over(tasks, must_restart: bool) -> bool:
    try:
        from board.supervision.reboot import restart, transfers_leadership
    except MemoryError:
        if must_restart:  # Its locks then have to expire, as after any other reset.
            tasks.lives.record[END] = UPDATING
            tasks.lives.note_running(b"")
            machine.reset()
        return True
    if transfers_leadership(tasks):
        return True
    if must_restart:
        restart(tasks, machine.reset, UPDATING)
    return must_restart


def _keep(trial: "Trial", mark: str) -> bytes:
    from board import versions

    folder, _, other, _ = versions.now()
    versions.note(folder, versions.KEPT, other, mark)
    trial.is_kept = True
    return b""


def _failure() -> bytes:
    from board import versions

    with io.open(versions.ROOT + versions.now()[2] + versions.FAILURE, "rb") as file:
        file.seek(max(0, file.seek(0, 2) - REASON_BYTES))
        return file.read()


def _reply_of(read) -> bytes:
    try:
        return DONE + read()
    except (OSError, MemoryError) as e:
        return FAILED + repr(e).encode()
