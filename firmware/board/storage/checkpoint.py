"""Keeps the commit index and the log's note in one record in NVS. identity.py reads it back.

Raft itself doesn't store that index: a node that starts applies only its snapshot, until a leader
tells it how much of its log is committed. With it, a board without a leader has its own copy. The
note (raft/storage/sector.py) shows whether the log has lost its end.

NVS holds about 20 million such writes, which is 20 years at two a minute: each takes three of a
page's 126 entries, five pages are used in turn, and a page endures 100,000 erases. The note
stays old if an app has filled NVS.
"""

import struct

import esp32

from board.record import COMMIT_KEY, COMMIT_RECORD, NAMESPACE

PAUSE_S = 30  # between two writes for new commits: at that rate NVS lasts 20 years


def save_checkpoints(node, tasks):
    """A generator: advance it once a second, and at an orderly stop.

    So no write of NVS lies on the path of a commit or of a vote.
    """
    core, store = node.core, node.store
    commit, voted_in, pause_s = core.commit, 0, 0
    nvs = esp32.NVS(NAMESPACE)  # only once: MicroPython never closes a handle
    while True:
        pause_s -= pause_s > 0
        has_voted = store.vote and store.term != voted_in
        # A step that has failed or was interrupted may have left the store ahead of the flash.
        if not node._is_amid and (
            has_voted or tasks.is_stopped or commit != core.commit and not pause_s
        ):
            if commit != core.commit:
                commit, pause_s = core.commit, PAUSE_S
            if has_voted:
                voted_in = store.term
            try:
                record = struct.pack(COMMIT_RECORD, store.identity, commit, core.log.term(commit))
                nvs.set_blob(COMMIT_KEY, record + store.note())
                nvs.commit()
            except Exception:  # such as NVS that an app has filled
                pass
        yield
