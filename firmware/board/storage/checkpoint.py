"""Keeps the commit index in NVS, so that a board without a leader has its own copy after a start.

Raft itself doesn't store that index: a node that starts applies only its snapshot, until a leader
tells it how much of its log is committed. `identity.restore_commit` reads it back.
"""

import struct

from esp32 import NVS

from board.record import COMMIT_KEY, COMMIT_RECORD, NAMESPACE

PAUSE_S = 30  # between two writes: at that rate NVS lasts 20 years


def save_commits(node):
    """Save the commit index when it has changed. A generator: advance it once a second."""
    core = node.core
    saved = core.commit
    nvs = NVS(NAMESPACE)  # only once: MicroPython never closes a handle
    while True:
        if saved != core.commit:
            saved = core.commit
            try:
                record = struct.pack(
                    COMMIT_RECORD, node.store.identity, saved, core.log.term(saved)
                )
                nvs.set_blob(COMMIT_KEY, record)
                nvs.commit()
            except Exception:  # such as NVS that an app has filled
                pass
            for _ in range(PAUSE_S):
                yield
        yield
