"""Ends a trial that has gone well (trial.py). This code takes no heap during the trial."""

import os

from board.record import FAILURE_FILE, HAS_APP
from raft.heap_gate import STATUS, footprints
from raft.interpreter import IS_CLIENT, free_heap
from raft.limits import MARGIN_BYTES, RADIO_BYTES

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from board.supervision.tasks import Tasks
    from raft.node.node import Node

TRIAL_BYTES = 700  # of the trial's code, which is about to leave the heap


def try_accept(tasks: "Tasks", node: "Node", folder: str, is_lenient: bool) -> str:
    """Accept the version in that folder, or return why it leaves too little memory.

    If `is_lenient`, it may leave too little for a status, as long as an update can replace it.
    """
    from board.serial.introduction import memory

    heap, facts = memory(node), tasks.lives.facts
    # The start of an update takes about as much as a status, but may use the margin.
    needed = footprints[STATUS] + MARGIN_BYTES * (not is_lenient) - TRIAL_BYTES
    is_low = free_heap() is not None and heap[0] < needed
    if is_low or "idf_taken" in facts and facts["idf_free"] < RADIO_BYTES:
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
