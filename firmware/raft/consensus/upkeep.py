"""A leader's work in a cluster with non-voters, priorities, or automatic removal.

These functions are part of `Leading`. They stand apart so that other clusters don't spend heap on
them. Sections as in core.py.

A non-voter is sent to at ticks, so that one datagram carries many commits. It is *behind* if its
window couldn't take all that was committed then. Like a voter, it then gets more for each reply,
and every heartbeat. Only MAX_PACED do so at a time, in turns from tick to tick, so that their
replies never crowd out those of the voters.
"""

from raft.consensus.progress import REPLICATE
from raft.consensus.state import OTHERS_BEATS
from raft.interpreter import SMALL_HEAP, WAKES_LATE
from raft.loader import keep
from raft.members import DEAD, STANDBY, VOTER
from raft.refusals import Refused

STEADY = 10  # checks of the quorum for which a preferred voter must be heard before it leads
OTHERS_AT_ONCE = 4  # non-voters that are sent to at a time
SILENT_BEATS = 3  # heartbeats without a reply, after which a non-voter gets only one in DEAD_BEATS
DEAD_BEATS = 32
# Each has two appends in flight, and a board's socket keeps only six replies.
MAX_PACED = 2 if SMALL_HEAP or WAKES_LATE else OTHERS_AT_ONCE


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
        is_silent = peer.silent >= beat_ms * SILENT_BEATS and not peer.answered
        beats = DEAD_BEATS if is_silent else 1 if _is_behind(peer) else OTHERS_BEATS
        must = leading._since(peer.sent_at) >= leading.core.heartbeat_ms * beats
        # News gets no reply, so it must not put off the heartbeat that reopens a full window.
        news = peer.told < commit and peer.state == REPLICATE and peer.may_send()
        has_data = peer.next <= commit and peer.may_send()
        if not (must or news or has_data):
            continue
        # A mere heartbeat earns no turn, or a dead peer could take that of a live one.
        has_data = peer.may_send_piece() if peer.snapshot else has_data
        if _send(leading, peer, number, must, news):
            peer.sent_at = leading.clock
            left -= 1
            if has_data and _is_behind(peer) and peer.node not in leading._paced:
                leading._paced = (leading._paced + (peer.node,))[-MAX_PACED:]
    leading._first = None
    leading.others_wait = False


def send_to_paced(leading) -> None:
    """Fill the windows of the non-voters that have a turn, and end the turns that aren't needed."""
    keep(__name__)
    number = leading.round + 1
    for node in leading._paced:
        peer = leading.peers.get(node)
        if peer and not peer.votes and _is_behind(peer) and (peer.answered or not peer.silent):
            _send(leading, peer, number, False, False)
        else:
            leading._paced = tuple([other for other in leading._paced if other != node])
    leading._first = None


def _is_behind(peer) -> bool:
    return peer.next <= peer.told or peer.snapshot is not None


def _send(leading, peer, number: int, must: bool, news: bool) -> bool:
    """Send to a non-voter in the round `number`. Returns whether anything has left."""
    if not leading._send_to_who_is_behind(peer, number, must, news):
        return False
    leading.round = number
    peer.told = leading.core.commit
    return True
