"""The leader's part in keys that expire (state/expiry.py): it logs the deletion of each one.

So a key ends at the same index on all nodes, and a watch still sees one change per index. The entry
checks the deadline again when it is applied: a renewal may have been logged before it.
"""

import struct

from raft.consensus.rpc import COMMAND
from raft.interpreter import SMALL_HEAP
from raft.limits import EXPIRY_BATCH
from raft.loader import keep
from raft.refusals import Refused
from raft.state.kv import DELETE
from raft.state.machines import EXPIRING
from raft.state.sessions import BY_LEADER, CHECKPOINT_S

IDLE_TICKS = 300  # without a deadline; then a small heap gets its memory back

_REMOVAL = BY_LEADER + EXPIRING + bytes((0, 0, 0, 0, DELETE))


def reap(node) -> None:
    """Call at each tick while the store has an `expiry`."""
    keep(__name__)
    expiry, core = node.sessions.machine.default.expiry, node.core
    if not expiry.deadlines:
        expiry.idle_ticks += 1
        if SMALL_HEAP and expiry.idle_ticks >= IDLE_TICKS:
            expiry.close()
        return
    expiry.idle_ticks = 0
    leading = core.leading
    # A leader knows the cluster's time once its term's first entry is applied. It also waits for
    # its last deletions, or it would propose them again.
    if leading and node.applied >= max(leading.own_term_from, min(expiry.proposed, core.log.last)):
        now = leading.cluster_time.now()
        if now != expiry.checked_at:
            _propose(core, expiry, now, now >= node.sessions.time + CHECKPOINT_S)


def _propose(core, expiry, now: int, is_checkpoint: bool) -> None:
    left = EXPIRY_BATCH
    for head in expiry.deadlines:
        # A checkpoint is the deletion of a key that isn't due: it only advances the time.
        if is_checkpoint or expiry.is_due(head, now):
            try:
                expiry.proposed = core.propose(COMMAND, struct.pack("<I", now) + _REMOVAL + head)
            except Refused:
                return  # again at the next tick
            is_checkpoint = False
            left -= 1
            if not left:
                return
    expiry.checked_at = now
