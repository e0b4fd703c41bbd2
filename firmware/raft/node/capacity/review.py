"""Derives a node's limits from the cluster's table, and keeps its own record there up to date.

The limit only decides what a leader proposes. What is committed is applied whatever the limit is.
The functions are short, because a heap that is nearly full may have no block for a long one.

The leader checks a command whether it comes from a client, from an app or from a follower's old
log. The space for long values counts once every member has announced it.

A node tolerates 3 KB over its capacity in RAM, and more while 10 KB of heap are free and the state
fills at most a quarter of its flash log. Beyond that it is overfull (overfull.py).
"""

from raft.consensus.rpc import COMMAND
from raft.interpreter import HAS_PSRAM, SMALL_HEAP, SPARED_BYTES, free_heap
from raft.loader import keep
from raft.node.capacity.causes import APPLIED, EMPTIED, TICK
from raft.node.capacity.table import (
    FLASH_MASK,
    FLASH_SHIFT,
    OVERFULL,
    SMALL,
    UNKNOWN_ROOM,
    announced,
    announcement,
    apply,
    can_hold,
    epoch_in,
    flash_in,
    logged_version,
    shown_version,
    table_of,
)
from raft.state.kv import SLACK_BYTES
from raft.storage.sector import SECTOR_BYTES
from raft.version import STATE_VERSION

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.node.capacity import CapacityNode

STEP_BYTES = 512  # beyond SLACK_BYTES: the growth between two checks whether the state still fits
# Each step returns the ticks until it needs the next review. With EACH_TICK the code stays loaded.
NEVER, EACH_TICK, SOON, LATER = 0, 1, 2, 20
BEHIND = 16  # committed entries that aren't applied


def review(node: "CapacityNode", cause: int, data: bytes) -> None:
    """See `Capacities._review`."""
    capacities = node.capacities
    keep(__name__)  # Otherwise publisher.py or overfull.py may load a second copy.
    keep("raft.node.capacity.table")
    if node.sessions.machine.default is node.own_kv:
        is_announcement = cause == APPLIED and apply(node.own_kv, data)
        capacities.review_in = _review_store(node, cause, is_announcement)
    else:  # Another machine in the place of the store has a limit of its own.
        capacities.published_term = node.core.term
    capacities.review_above = max(node.own_max_bytes + SLACK_BYTES, node.counted() + STEP_BYTES)
    for name in __name__, "raft.node.capacity.table", "raft.node.capacity.overfull":
        keep(name, capacities.review_in == EACH_TICK)


def _review_store(node: "CapacityNode", cause: int, is_announcement: bool) -> int:
    is_tick = cause == TICK
    if cause == EMPTIED or node.counted() > node.own_max_bytes + SLACK_BYTES and not _holds(node):
        _become_overfull(node)
        return SOON  # This code is unloaded meanwhile: it lies where the heap's reserve should be.
    if node.core.overfull_sectors:
        if is_tick:
            from raft.node.capacity.overfull import wait

            return wait(node, lambda: _announce(node, OVERFULL))
        return EACH_TICK if node.capacities.overfull_ticks else SOON
    rooms = announced(table_of(node.own_kv))
    _set_limit(node, rooms)
    _set_epoch(node)
    due = _announce_own(node, rooms, is_tick)
    if HAS_PSRAM:
        is_waiting = node.admission.adapt(rooms)
        due = due or is_waiting * LATER
    due = _help_overfull(node, rooms, is_tick, is_announcement) or due
    return _publish(node, is_tick) or due


def _become_overfull(node: "CapacityNode") -> None:
    capacities = node.capacities
    used = node.counted() or capacities.review_above
    node.drop_state()
    capacities.relief = None
    capacities.overfull_ticks = capacities.led_ticks = capacities.offers = 0
    capacities.announce_at = 2
    node.events("overfull", used=used, room=node.own_max_bytes)


def _publish(node: "CapacityNode", is_tick: bool) -> int:
    core = node.core
    if not core.leading or node.capacities.published_term == core.term:
        return NEVER
    if not is_tick or node.applied < core.leading.own_term_from:
        return EACH_TICK
    if SMALL_HEAP and node.applied < core.commit:
        return EACH_TICK  # Those entries may need this code, which would be loaded twice in a turn.
    from raft.node.capacity.publisher import publish

    return NEVER if publish(node) else SOON


def _set_epoch(node: "CapacityNode") -> None:
    core, capacities, epoch = node.core, node.capacities, epoch_in(table_of(node.own_kv))
    if core.leading and core.term == capacities.recovered_term:
        if node.applied <= core.leading.own_term_from:
            epoch = b""  # The new one is in the next entry (`publisher.on_recovered`).
    if node.changes and capacities.epoch and epoch and epoch != capacities.epoch:
        node.changes.reset(node.applied)  # A watch may have seen changes that `recover` has lost.
    capacities.epoch = epoch


def _set_limit(node: "CapacityNode", rooms: dict) -> None:
    kv = node.own_kv
    kv.max_bytes, node.capacities.smallest, kv.outdated = node.own_max_bytes, node.id, 0
    kv.version = STATE_VERSION
    total = kv.max_bytes + node.own_flash_bytes
    for member in node.core.members.ids:
        flags, room = rooms.get(member) or (_own(node) if member == node.id else (0, UNKNOWN_ROOM))
        total = min(total, room + flash_in(flags) if room < UNKNOWN_ROOM else 0)
        version = min(logged_version(table_of(kv), member), shown_version(node, member))
        if version < kv.version:
            kv.version, kv.outdated = version, member
        if room < kv.max_bytes:
            kv.max_bytes, node.capacities.smallest = room, member
    kv.flash_bytes = max(0, total - kv.max_bytes)


def _own(node: "CapacityNode") -> tuple:
    """(flags, room in bytes) that the node may announce.

    A version on trial may be rolled back, so it promises no more than the one before has.
    """
    room = node.own_max_bytes >> 10 << 10
    own = SMALL * SMALL_HEAP
    flash = node.own_flash_bytes >> FLASH_SHIFT
    if "trial" not in node.about:
        return own | flash, room
    flags, before = announced(table_of(node.own_kv)).get(node.id, (0, room))
    return own | min(flash, flags & FLASH_MASK), min(room, before)


def _announce_own(node: "CapacityNode", rooms: dict, is_tick: bool) -> int:
    if rooms.get(node.id) == _own(node):
        return NEVER
    if not is_tick:
        return SOON
    if node.core.goal() - node.applied < BEHIND:  # else it may be among what is yet to be applied
        _announce(node, 0)
    return LATER


def _announce(node: "CapacityNode", flags: int) -> None:
    """Hand the node's own announcement to whoever leads."""
    own_flags, room = _own(node)
    data = announcement(node.draw(0, 65535), flags | own_flags, node.id, room)
    # Not by `Raft.submit`, which the linker leaves out of most boards' heaps.
    node.core.forwarding.forward([(node.core.term, COMMAND, data)])


def _help_overfull(node: "CapacityNode", rooms: dict, is_tick: bool, is_announcement: bool) -> int:
    fits = {}
    for member in node.core.members.ids:
        if member in rooms and member != node.id and rooms[member][0] & OVERFULL:
            fits[member] = can_hold(node.own_kv, *rooms[member])
    for peer in node.core.peers.values():
        if peer.is_overfull != (peer.node in fits):  # else the class attribute saves heap
            peer.is_overfull = not peer.is_overfull
    if fits and node.core.leading:
        from raft.node.capacity.overfull import relieve

        return EACH_TICK if relieve(node, fits, is_tick, is_announcement) else LATER
    node.capacities.relief = None
    return LATER if fits else NEVER


def _holds(node: "CapacityNode") -> bool:
    """Whether the node can go on with a state that is larger than its room."""
    used = node.own_kv.used
    if used > node.store.sectors * (SECTOR_BYTES // 4):  # see compaction.sectors_needed
        return False
    if SMALL_HEAP:
        import gc  # here: the module's globals must fit into a small piece of heap

        gc.collect()
        if free_heap() < SPARED_BYTES:
            return False
    node.compaction.reserve(used)
    return True
