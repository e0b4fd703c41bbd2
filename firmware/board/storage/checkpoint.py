"""Keeps the commit index and the log's note in one record in NVS. identity.py reads it back.

Raft itself doesn't store that index: a node that starts applies only its snapshot, until a leader
tells it how much of its log is committed. With it, a board without a leader has its own copy. The
note (raft/storage/sector.py) shows whether the log has lost its end.

NVS holds about 20 million such writes, which is 20 years at two a minute: each takes three of a
page's 126 entries, five pages are used in turn, and a page endures 100,000 erases.

If an app has filled NVS, the note stays old. Each attempt then erases up to 1.5 pages, 60 times as
much as a write that succeeds, so the attempts back off.
"""

import struct

import esp32

from board.record import COMMIT_KEY, COMMIT_RECORD, NAMESPACE

PAUSE_S = 30  # between two writes for new commits: at that rate NVS lasts 20 years
MAX_BACKOFF_S = 3600


def save_checkpoints(node, tasks):
    """A generator: advance it once a second, and at an orderly stop.

    So no write of NVS lies on the path of a commit or of a vote.
    """
    core, store = node.core, node.store
    commit, voted_in, pause_s, backoff_s = core.commit, 0, 0, 0
    nvs = esp32.NVS(NAMESPACE)  # only once: MicroPython never closes a handle
    while True:
        pause_s -= pause_s > 0
        has_voted = store.vote and store.term != voted_in
        is_due = not pause_s if backoff_s else has_voted or commit != core.commit and not pause_s
        # A step that has failed or was interrupted may have left the store ahead of the flash.
        if not node._is_amid and (is_due or tasks.is_stopped):
            if commit != core.commit:
                commit, pause_s = core.commit, PAUSE_S
            if has_voted:
                voted_in = store.term
            try:
                record = struct.pack(COMMIT_RECORD, store.identity, commit, core.log.term(commit))
                nvs.set_blob(COMMIT_KEY, record + store.note())
                nvs.commit()
                backoff_s = 0
            except Exception as e:
                pause_s = backoff_s = min(2 * (backoff_s or PAUSE_S), MAX_BACKOFF_S)
                try:
                    if backoff_s == 2 * PAUSE_S:
                        node.events("no_checkpoint", error=repr(e))
                except MemoryError:  # It would end this generator.
                    pass
        yield
