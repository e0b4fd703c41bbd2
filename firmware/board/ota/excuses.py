"""Decides whether an exception counts against a new version.

A board's trial applies this rule, and so does raftctl, by cable as over the network.
"""

from board.record import TASK_CHARACTERS

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Sequence

# With this line among its excuses, a version needn't leave the heap for a status.
SHORT_HEAP = "\theap"
SHORT_LOAN = "\tloan"  # With this, it needn't get all the heap that its plan counts on.
UNLENT = (
    "its heap is %d bytes smaller than the app needs: make the app smaller, empty the board's "
    "boot.py, or use MicroPython 1.28 or a board with PSRAM"
)


def counts_against(task: str, error: str, is_outage: bool, excused: "Sequence[str]") -> bool:
    """`error` is the exception's repr. Each excuse is a prefix of the task, a tab and the error."""
    # A deployment's own restarts cause outages, and any task but the main program starts again.
    if task != "app" and (is_outage or error.startswith("LockLost")):
        return False
    line = task[:TASK_CHARACTERS] + "\t" + error
    return error.startswith("MemoryError") or not any([line.startswith(one) for one in excused])
