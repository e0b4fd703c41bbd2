"""Replication to members without a vote, so that thirty of them are no burden for the leader.

A non-voter is sent to at ticks, so that one datagram carries many commits. It is *behind* if its
window couldn't take all that was committed then. Like a voter, it then gets more for each reply,
and every heartbeat. Only MAX_PACED do so at a time, in turns from tick to tick, so that their
replies never crowd out those of the voters.
"""

from raft.consensus.constants import OTHERS_BEATS
from raft.consensus.progress import REPLICATE
from raft.consensus.rpc import APPEND, COMMIT
from raft.interpreter import SMALL_HEAP, WAKES_LATE

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.consensus.leader import Leading
    from raft.consensus.progress import Progress

OTHERS_AT_ONCE = 4  # The non-voters that one tick sends to.
OTHERS_PACE_MS = 10  # The time until the next tick, if others are waiting.
SILENT_BEATS = 3  # After so many heartbeats without a reply, a peer gets only one in DEAD_BEATS.
DEAD_BEATS = 32
# Each has two appends in flight, and a board's socket keeps only six replies.
MAX_PACED = 2 if SMALL_HEAP or WAKES_LATE else OTHERS_AT_ONCE


class NonVoters:
    # The ids of those whose replies set their pace. As a class attribute it takes no heap.
    paced: "tuple[int, ...]" = ()

    def __init__(self, leading: "Leading") -> None:
        self.leading = leading
        self.ids: tuple[int, ...] = ()
        self.are_waiting = False  # Whether one of them may need a message at the next tick.
        self._turn = 0  # The place in `ids` of the one that had the last turn.

    def track(self, ids: "tuple[int, ...]") -> None:
        self.ids = ids
        self.are_waiting = len(ids) > 0

    def on_commit(self) -> None:
        if self.ids:
            self.are_waiting = True

    def send_due(self) -> None:
        """Send the next few what is committed, or their heartbeat."""
        leading = self.leading
        left = OTHERS_AT_ONCE
        self.are_waiting = False
        for _ in self.ids:
            if not left:
                self.are_waiting = True
                break
            self._turn = (self._turn + 1) % len(self.ids)
            left -= self._take_turn(leading.peers[self.ids[self._turn]])
        leading.last_round += left < OTHERS_AT_ONCE
        leading.twins.reset()

    def _take_turn(self, peer: "Progress") -> bool:
        idle_kind = self._idle_kind(peer)
        has_data = peer.next <= self.leading.core.commit and peer.may_send()
        if not (idle_kind or has_data):
            return False
        # A mere heartbeat earns no pace, or a dead peer could take the place of a live one.
        has_data = peer.may_send_piece() if peer.snapshot else has_data
        if not self._send(peer, idle_kind):
            return False
        peer.sent_at = self.leading.clock
        if has_data and _is_behind(peer) and peer.node not in self.paced:
            self.paced = (self.paced + (peer.node,))[-MAX_PACED:]
        return True

    def _idle_kind(self, peer: "Progress") -> int:
        core = self.leading.core
        is_silent = peer.silent >= core.heartbeat_ms * OTHERS_BEATS * SILENT_BEATS
        beats = 1 if _is_behind(peer) else OTHERS_BEATS
        if is_silent and not peer.answered:
            beats = DEAD_BEATS
        if self.leading.ms_since(peer.sent_at) >= core.heartbeat_ms * beats:
            return APPEND
        # A COMMIT gets no reply, so it must not put off the heartbeat that reopens a full window.
        needs_notice = peer.told < core.commit and peer.state == REPLICATE and peer.may_send()
        return COMMIT if needs_notice else 0

    def send_paced(self) -> None:
        """Fill the windows of the paced peers, and release those that have caught up."""
        leading = self.leading
        has_sent = False
        for node in self.paced:
            peer = leading.peers.get(node)
            if peer and not peer.votes and _is_behind(peer) and (peer.answered or not peer.silent):
                has_sent = self._send(peer, 0) or has_sent
            else:
                self.paced = tuple([other for other in self.paced if other != node])
        leading.last_round += has_sent
        leading.twins.reset()

    def _send(self, peer: "Progress", idle_kind: int) -> bool:
        has_sent = self.leading.replicate_to(peer, idle_kind)
        if has_sent:
            peer.told = self.leading.core.commit
        return has_sent


def _is_behind(peer: "Progress") -> bool:
    return peer.next <= peer.told or peer.snapshot is not None
