"""Ends a trial that has gone well (trial.py). This code takes no heap during the trial."""

import os

from board.radio.health import measure_radio
from board.record import FAILURE_FILE, HAS_APP
from raft.interpreter import IS_CLIENT, free_heap
from raft.limits import MIN_STATUS_BYTES

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from board.supervision.tasks import Tasks
    from raft.node.node import Node

# An update needs about 5,000 free bytes to start.
# The end of the trial frees 1,600 of them.
MIN_FREE_BYTES = 3400


def try_accept(tasks: "Tasks", node: "Node", folder: str, is_lenient: bool) -> str:
    """Accept the version in that folder, or return why it leaves too little memory.

    If `is_lenient`, it may leave too little for a status, as long as an update can replace it.
    """
    from board.serial.introduction import memory

    heap, facts = memory(node), tasks.lives.facts
    needed = MIN_FREE_BYTES if is_lenient else MIN_STATUS_BYTES
    is_low = free_heap() is not None and heap[0] < needed
    if measure_radio(facts) or is_low:
        return (
            "too little memory for a further update or a status: the heap has %d bytes free, and "
            "the radio %d; make the app smaller, or lower room_kb" % (heap[0], facts["idf_free"])
        )
    node.about["start_heap"] = heap
    _accept(tasks, node, folder)
    return ""


def _accept(tasks: "Tasks", node: "Node", folder: str) -> None:
    from board import versions

    versions.note(folder, versions.GOOD, "", "")
    node.about.pop("trial")
    if node.about.pop("last_failure", None):  # The version before has had that failure.
        try:
            os.remove(FAILURE_FILE)
        except OSError:
            pass  # A full file system had no room for it.
    if not IS_CLIENT:
        node.capacities.on_trial_ended()
        node.seal.begin()
        node.greeter.look()
    lives = tasks.lives
    trial, lives.trial = lives.trial, None
    lives.record[HAS_APP] = trial.has_app
    lives.note_running(b"")
    tasks.parts.remove(trial)
