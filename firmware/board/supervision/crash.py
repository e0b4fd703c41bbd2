"""Ends a life of the board in which its start or its node has failed."""

import gc

from board.supervision import safe_mode
from raft.interpreter import print_exception
from raft.node.events import Events


def restart(error, lives, events=None):
    """Start anew from the flash, since nothing in RAM is to be trusted any more."""
    gc.collect()  # what has failed has left garbage, and may have failed for want of memory
    try:
        if lives:
            lives.crashed(error)
            if lives.trial:
                lives.trial.note(error)
        print_exception(error)
        (events or Events(0))("reset", error=repr(error))
        if lives and not lives.trial:
            from board.supervision.failure import keep

            keep(None, "node", error)
    except Exception:
        gc.collect()  # it can't even be told: all that counts now is the restart
    safe_mode.restart()
