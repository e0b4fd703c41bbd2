"""A leader's work in a cluster with non-voters, priorities, or automatic removal.

These functions are part of `Leading`. They stand apart so that other clusters don't spend heap on
them. Sections as in core.py.
"""

from raft.consensus.progress import REPLICATE
from raft.consensus.reconfig import STEADY
from raft.consensus.state import OTHERS_BEATS
from raft.loader import keep
from raft.members import DEAD, STANDBY, VOTER
from raft.refusals import Refused

OTHERS_AT_ONCE = 4  # non-voters that are sent to at a time
SILENT_BEATS = 3  # heartbeats without a reply, after which a non-voter gets only one in DEAD_BEATS
DEAD_BEATS = 32
# Only heartbeats resend the lost chunks of a snapshot. Chunks leave at the ticks between them.
SNAPSHOT_BEATS = 3


def look_after_members(leading, settled: int):
    """Start one change, the most urgent. Raises Refused.

    settled: the commit index at the check before this one.
    """
    keep(__name__)
    core, peers = leading.core, leading.peers
    members = core.members
    if core.node not in members.voters:
        return leading.start_transfer()
    for node in members.others:
        peer = peers.get(node)
        role = members.role(node)
        if peer is None or peer.silent:
            continue
        if role == DEAD:
            return leading.change(members.with_role(node, STANDBY))
        # It has caught up if it wouldn't hold up a majority: dissertation 4.2.1.
        if role == STANDBY and peer.match >= max(settled, leading.own_term_from):
            if peer.state == REPLICATE and not peer.doubts:
                return leading.change(members.with_role(node, VOTER))
    if core.remove_dead_ms and len(members.voters) > core.least_voters:
        for node in members.voters:
            if node != core.node and peers[node].silent >= core.remove_dead_ms:
                return leading.change(members.with_role(node, DEAD))
    best = leading._best(settled) if members.has_priorities else 0
    if best and members.priority(best) > members.priority(core.node):
        if peers[best].steady >= STEADY:
            leading.start_transfer(best)


def leave(leading) -> None:
    """It has committed the change that takes its own vote away (dissertation 4.2.2)."""
    try:
        leading.start_transfer()
    except Refused:
        pass  # at the next commit, or when it isn't heard any more


def send_to_others(leading) -> None:
    """Send to some of those without a vote what is committed, or their heartbeat."""
    keep(__name__)
    others = leading._others
    count = len(others)
    beat_ms = leading.core.heartbeat_ms * OTHERS_BEATS
    left = OTHERS_AT_ONCE
    number = leading.round + 1
    commit = leading.core.commit
    leading._first = None
    for _ in range(count):
        if not left:
            leading._first = None
            leading.others_wait = True
            return
        leading._turn = (leading._turn + 1) % count
        peer = leading.peers[others[leading._turn]]
        is_silent = peer.silent >= beat_ms * SILENT_BEATS
        beats = DEAD_BEATS if is_silent else SNAPSHOT_BEATS if peer.snapshot else OTHERS_BEATS
        must = leading._since(peer.sent_at) >= leading.core.heartbeat_ms * beats
        # News gets no reply, so it must not put off the heartbeat that reopens a full window.
        news = peer.told < commit and peer.state == REPLICATE and peer.may_send()
        if not (must or news) and not (peer.next <= commit and peer.may_send()):
            continue
        if leading._send_to_who_is_behind(peer, number, must, news):
            leading.round = number
            peer.told = commit
            peer.sent_at = leading.clock
            left -= 1
    leading._first = None
    leading.others_wait = False
