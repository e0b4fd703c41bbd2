"""Decides whether update.py is loaded for an order of raftctl, or the board restarts first."""

import gc
import sys

import machine

from board.supervision.halt import OUT_OF_TURN, restart
from board.supervision.safe_mode import UPDATING
from raft.interpreter import free_heap, unload
from raft.limits import UPDATE_BYTES


def answer(tasks, order):
    """The answer to an order; None if it is to get none.

    Where a large app, or many keys, leave no heap for an update, the board restarts without the app
    first, and the host repeats its order. So it does while it runs a task that has reset it before.
    """
    if "board.ota.update" not in sys.modules:
        # Not for a copy of the order that has ended the life before: this one is on trial.
        if order[5:6] != b"\0":  # BEGIN
            return OUT_OF_TURN
        unload("raft.server", "status")  # which the host has just asked for
        gc.collect()
        is_at_risk = any([part.NAME == "probation" and part.is_trying for part in tasks.parts])
        if is_at_risk or tasks.is_stopped or free_heap() < UPDATE_BYTES:
            return restart(tasks, machine.reset, UPDATING)
    from board.ota.update import take

    return take(tasks, order)
