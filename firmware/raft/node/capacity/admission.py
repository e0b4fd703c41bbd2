"""How a node with a large heap keeps to the bounds of smaller members when it leads.

A node with a small heap does without this module: its own bounds are the lowest there are.
"""

from raft.consensus.rpc import COMMAND, MAX_DATA
from raft.limits import (
    SMALL_SESSIONS,
    SMALL_UNCOMMITTED,
    SMALL_UNCOMMITTED_BYTES,
    SMALL_WINDOW_BYTES,
    UNCOMMITTED_BYTES,
    WINDOW_BYTES,
)
from raft.node.capacity.table import OVERFULL, SMALL, can_hold, flash_in
from raft.refusals import Busy
from raft.state.expiry import growth
from raft.state.kv import KEY_RAM_BYTES, NUMBERS_BYTES, SLACK_BYTES
from raft.state.machines import EXPIRING
from raft.state.records import NO_NAME
from raft.state.sessions import HEADER_BYTES, MANY_SESSIONS, STAMP_BYTES

_PAYLOAD = STAMP_BYTES + HEADER_BYTES
MOST_GROWTH = MAX_DATA + KEY_RAM_BYTES + NUMBERS_BYTES  # by one command
MAX_UNAPPLIED = 256  # entries that are looked through for what they will add
BESIDE_KEYS = 6 * 1024  # most of a snapshot that is sessions and members
OVERSIZE_BYTES = 32 * 1024  # by which a snapshot may exceed twice a member's room


class Admission:
    """Decides which commands the node proposes now, and how much it sends at a time."""

    def __init__(self, node) -> None:
        self._node = node
        self._recovered = node.store.last
        self._has_small = False

    def adapt(self, rooms: dict) -> bool:
        """Take the bounds of the members. Returns whether a snapshot is too large for one of them.

        rooms: see `table.announced`.
        """
        node = self._node
        core = node.core
        known = [member for member in core.members.ids if member in rooms and member != node.id]
        has_small = any([rooms[member][0] & SMALL for member in known])
        if has_small != self._has_small:
            self._has_small = core.log.is_narrow = has_small
            core.uncommitted_bytes = SMALL_UNCOMMITTED_BYTES if has_small else UNCOMMITTED_BYTES
            node.sessions.many = SMALL_SESSIONS if has_small else MANY_SESSIONS
        is_too_large = False
        for member in known:
            peer = core.peers.get(member)
            if peer:
                flags, room = rooms[member]
                peer.window = SMALL_WINDOW_BYTES if flags & SMALL else WINDOW_BYTES
                # One that can't be completed would fill the member's flash log for good.
                total = room + flash_in(flags)
                more = SLACK_BYTES + BESIDE_KEYS if flags & OVERFULL else room + OVERSIZE_BYTES
                peer.max_snapshot = total + more
                if node.store.snapshot.size > peer.max_snapshot:
                    is_too_large = True
                    if can_hold(node.own_kv, flags, room):  # it is from fuller times
                        node.compaction.wanted = node.applied
        return is_too_large

    def check(self, data: bytes) -> None:
        """Raises Busy if the command in `data` has to wait for those before it.

        `room_for` has judged it by the applied state, and many commands may be ahead of that.
        """
        node = self._node
        core, kv = node.core, node.own_kv
        log = core.log
        if len(data) <= _PAYLOAD:
            return  # an announcement
        if self._has_small and log.last - core.commit >= SMALL_UNCOMMITTED:
            raise Busy("%d entries wait for commit: try again" % SMALL_UNCOMMITTED)
        if node.applied == log.last or node.sessions.machine.default is not kv:
            return
        # Until a start's log is applied, neither the state nor the limit is known.
        is_unknown = node.applied < min(self._recovered, core.leading.own_term_from)
        is_unknown = is_unknown or not node.compaction.restored
        unapplied = log.last - node.applied
        left = kv.free()
        if not is_unknown and (unapplied + 1) * MOST_GROWTH <= left:
            return
        own = _growth(kv, data)
        if not own:
            return
        if is_unknown or unapplied > MAX_UNAPPLIED:
            raise Busy("the log is being applied: try again")
        ahead = 0
        for index in range(node.applied + 1, log.last + 1):
            _, kind, other = log.entry(index)
            if kind == COMMAND:
                ahead += _growth(kv, other)
        if ahead and ahead + own > left:
            raise Busy("commands that are under way may fill the store: try again")


def _growth(kv, data: bytes) -> int:
    """By how many bytes an entry's command would make the store grow, at most."""
    if data.startswith(EXPIRING, _PAYLOAD):
        return growth(kv, data[_PAYLOAD + len(EXPIRING) :])
    if len(data) <= _PAYLOAD or data[_PAYLOAD] != NO_NAME:
        return 0
    return kv.growth(data[_PAYLOAD + 1 :])
