"""A node that was handed more than it can hold, and how its leader brings it back.

Such a node drops its copy of the state, and applies nothing more. Its log stays whole: it votes and
acknowledges entries, so the cluster can still commit the commands that delete keys. When the state
fits again, the leader writes a snapshot and sends it, and the node goes on from there.

It has no state for a snapshot of its own, and may not drop entries without one, because it could
hold their last copy.

Loaded only while there is such a node; review.py finds that out.
"""

from raft.interpreter import SMALL_HEAP
from raft.refusals import Refused
from raft.wire.messages import MAX_PIECE, SNAPSHOT

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable

    from raft.consensus.leader import Leading
    from raft.node.capacity import CapacityNode

OFFER_TICKS = 30


class Relief:
    """A leader that sends a new snapshot to overfull nodes.

    Their logs are up to date, so replication would never send one. The pieces leave beside it, one
    at each tick, and round and round: what was lost comes again.

    index: that the snapshot must reach.
    """

    def __init__(self, index: int) -> None:
        self.index = index
        self._offset = 0

    def send(self, node: "CapacityNode", needy: list) -> None:
        core, snapshot = node.core, node.store.snapshot
        if self._offset >= snapshot.size:
            self._offset = 0
        if not self._offset:
            node.compaction.wanted = self.index
            if snapshot.index < self.index:
                return
        data = node.store.see_snapshot(self._offset)[:MAX_PIECE]
        if not SMALL_HEAP:  # else the driver reads it again as it leaves
            data = bytes(data)
        for member in needy:
            m = core.send_to(member, SNAPSHOT)
            m.index = snapshot.index
            m.log_term = snapshot.term
            m.offset = self._offset
            m.size = snapshot.size
            m.crc = snapshot.crc
            m.data = data
        self._offset += len(data)


def wait(node: "CapacityNode", announce: "Callable[[], None]") -> int:
    """One tick of an overfull node. Returns the ticks until the next call.

    announce(): tells the leader that the node is overfull. It can't compact its log, so it must add
    little to it: the pause between its announcements doubles without end.

    The counters are in the resident object, so that a follower can unload this code during
    a pause. It needs that heap for the snapshot that brings it back.
    """
    capacities = node.capacities
    capacities.overfull_ticks += 1
    if capacities.overfull_ticks >= capacities.announce_at:
        capacities.announce_at *= 2
        announce()
    leading, pause = node.core.leading, 1
    if not leading:
        capacities.led_ticks = 0
        if SMALL_HEAP:  # If it becomes the leader meanwhile, `on_tick` shortens the pause.
            pause = capacities.announce_at - capacities.overfull_ticks
    elif not leading.leadership_transfer.target:
        capacities.led_ticks += 1
        capacities.offers += _offer(leading, capacities.led_ticks, capacities.offers)
    capacities.overfull_ticks += pause - 1
    return pause


def _offer(leading: "Leading", led: int, offers: int) -> bool:
    """Offer leadership to the next voter in turn, if that is due; whether it was.

    Voters that are overfull too ignore that, which costs no entry. led: ticks without a successor.
    """
    fit = [peer.node for peer in leading.peers.values() if peer.votes and peer.is_fit()]
    # After a whole round it pauses, since an offer keeps announcements out of the log.
    if not fit or led > len(fit) and led % OFFER_TICKS:
        return False
    try:
        leading.leadership_transfer.start(sorted(fit)[(offers + 1) % len(fit)])
    except Refused:
        pass  # the next tick tries the next voter
    return True


def relieve(node: "CapacityNode", fits: dict, is_tick: bool, is_announcement: bool) -> bool:
    """Send the state to overfull members, if this node leads and they have room; whether it does.

    fits: whether each overfull member can hold it, by id. is_announcement: one was just
    applied, so the snapshot that is being sent may be too old.
    """
    needy = []
    for peer in node.core.peers.values():
        if fits.get(peer.node) and not peer.silent:
            needy.append(peer.node)
    if not needy:
        node.capacities.relief = None
        return False
    relief = node.capacities.relief = node.capacities.relief or Relief(node.applied)
    if is_announcement:
        relief.index = node.applied
    if is_tick:
        relief.send(node, sorted(needy))
    return True
