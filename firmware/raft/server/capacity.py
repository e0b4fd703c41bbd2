"""The cluster's capacity: that of its smallest member. Loaded when it may have changed.

Each member announces its room in the log, as a command without a session and without a payload.
The first versions replicate that, and skip it. Behind the stamp (sessions.py), little endian:

    offset  size  what
    0       2     nonce: a leader drops a command that is among its newest entries already
    2       1     flags: SMALL, OVERFULL, KNOWS_EXPIRY, KNOWS_EPOCH; in the upper four bits, its
                  room in flash for long values, in units of 8 KB (kv.py)
    3       1     255: no session has such a number
    4       1     the member's id
    5       3     its room in RAM for keys and values, in KB

Flags, id and room are a record of the cluster's *table*, which has the latest one of each member,
and the cluster's epoch under the id 0. It is kept in the key-value store under the empty key, which
no client can name: so it is in snapshots too, even in those of earlier versions. A member that
doesn't find its own record there announces it again, and leaders repair the rest (publisher.py).

Leaders add a record for each member's version of the state: the version, 255, the member's id, and
two zeros. Earlier versions keep those as the records of a node that is no member.

The limit only decides what a leader proposes. What is committed is applied whatever the limit is.
"""

from raft.consensus.rpc import COMMAND, RESCUE
from raft.fsm.sessions import ANNOUNCEMENT_BYTES, IS_LEGACY
from raft.interpreter import HAS_PSRAM, SMALL_HEAP, SPARED_BYTES, free_heap
from raft.kv import SLACK_BYTES, TABLE
from raft.loader import keep
from raft.storage.sector import SECTOR_BYTES
from raft.version import FIRST_STATE, STATE_VERSION, WITH_EPOCH, WITH_EXPIRY
from raft.wire.seal import version_in

SMALL = 1  # it has a small heap, and the lower bounds that go with that
OVERFULL = 2  # it has dropped its copy of the state (overfull.py)
KNOWS_EXPIRY = 4  # it can apply keys that expire (fsm/expiry.py)
KNOWS_EPOCH = 8  # it translates session ids (service.py)
FLASH_SHIFT = 9  # from the upper bits of the flags to bytes
FLASH_MASK = 0xF0
UNKNOWN_ROOM = 1 << 29  # bytes; announced for a member that can't do that itself

RECORD_BYTES = 5  # of the table: flags, id, room
MAX_RECORDS = 64  # twice the members that there may be; the oldest are those of former ones
EPOCH_ID, VERSION_ID = 0, 255

STEP_BYTES = 512  # beyond SLACK_BYTES: the growth between two checks whether the state still fits

# Ticks until the next review. With EACH_TICK this module stays loaded.
EACH_TICK, SOON, LATER = 1, 2, 20
BEHIND = 16  # committed entries that aren't applied


def announcement(nonce: int, flags: int, member: int, room: int) -> bytes:
    """The data of the log entry. room: in bytes."""
    head = bytes((0, 0, 0, 0, nonce & 255, nonce >> 8 & 255, flags, 255, member))
    return head + (room >> 10).to_bytes(3, "little")


def announce(node, flags: int) -> None:
    """Hand the node's own announcement to whoever leads."""
    own_flags, room = _own(node)
    core = node.core
    entries = [
        (core.term, COMMAND, announcement(node.draw(0, 65535), flags | own_flags, node.id, room))
    ]
    # Not by `Core.submit`, which the linker leaves out of most boards' heaps.
    if core.leading:
        core.leading.rescue(entries)
    else:
        core.new(core.after, RESCUE, core.leader).entries = entries


def _own(node) -> tuple:
    """(flags, room in bytes) that the node may announce.

    A version on trial may be rolled back, so it promises no more than the one before has.
    """
    room = node.own_max_bytes >> 10 << 10
    own = KNOWS_EXPIRY | KNOWS_EPOCH | SMALL * SMALL_HEAP
    flash = node.own_flash_bytes >> FLASH_SHIFT
    if "trial" not in node.about:
        return own | flash, room
    flags, before = announced(node.own_kv.get(TABLE)).get(node.id, (0, room))
    return own & (flags | SMALL) | min(flash, flags & FLASH_MASK), min(room, before)


def flash_in(flags: int) -> int:
    """The member's room in flash, in bytes."""
    return (flags & FLASH_MASK) << FLASH_SHIFT


def can_hold(kv, flags: int, room: int) -> bool:
    """Whether a member that has announced these holds the store's contents."""
    return kv.counted(flash_in(flags)) <= room + SLACK_BYTES


def announced(table) -> dict:
    """By id, (flags, room in bytes) of all nodes in the table (bytes or None)."""
    found = {}
    for at in range(0, len(table or b""), RECORD_BYTES):
        if EPOCH_ID < table[at + 1] < VERSION_ID:
            found[table[at + 1]] = table[at], int.from_bytes(table[at + 2 : at + 5], "little") << 10
    return found


def epoch_in(table) -> bytes:
    """Empty if the table (bytes or None) has none."""
    for at in range(0, len(table or b""), RECORD_BYTES):
        if table[at + 1] == EPOCH_ID:
            return table[at : at + 1] + table[at + 2 : at + 5]
    return b""


def with_record(table, record: bytes) -> bytes:
    """The table (bytes or None) with that record in place of an older one of the same id."""
    epoch = others = b""
    for at in range(0, len(table or b""), RECORD_BYTES):
        if table[at + 1] == record[1]:
            continue
        if table[at + 1] == EPOCH_ID:
            epoch = table[at : at + RECORD_BYTES]
        else:
            others += table[at : at + RECORD_BYTES]
    return epoch + others[RECORD_BYTES * (1 - MAX_RECORDS) :] + record


def record_in(data: bytes) -> bytes:
    """The record that a command's data announces; empty if it is no announcement."""
    return data[6:7] + data[8:] if len(data) == ANNOUNCEMENT_BYTES and data[7] == 255 else b""


# In short functions: a heap that is nearly full may have no piece for a long one.


def review(node, data, publish) -> None:
    """Bring the node's limits up to date.

    data: of the entry that was just applied, or empty. None at a tick: only then it may send.
    False: the node had to empty its store before it could load this. publish: loads and calls
    that of publisher.py.
    """
    keep(__name__)  # Otherwise publisher.py may load a second copy.
    # Another machine in the place of the store has a limit of its own.
    if node.sessions.machine.default is node.own_kv:
        node.review_in = _review(node, data, publish)
    else:
        node.published = node.core.term
    node.review_above = max(node.own_max_bytes + SLACK_BYTES, node.counted() + STEP_BYTES)
    for name in __name__, "raft.server.overfull":
        keep(name, node.review_in == EACH_TICK)


def _review(node, data, publish) -> int:
    """Returns the ticks until it is due again; 0: it isn't."""
    is_news = bool(data) and apply(node.own_kv, data)
    if data is False or node.counted() > node.own_max_bytes + SLACK_BYTES and not _holds(node):
        _drop_state(node)
        return SOON  # unloaded meanwhile: this module lies where the heap's reserve should be
    if node.core.overfull_sectors:
        if data is None:
            from raft.server.overfull import wait

            return wait(node, lambda: announce(node, OVERFULL))
        return EACH_TICK if node.relief else SOON
    rooms = announced(node.own_kv.get(TABLE))
    _set_limit(node, rooms)
    _set_epoch(node)
    due = _announce_own(node, rooms, data is None)
    if HAS_PSRAM:
        is_waiting = node.admission.adapt(rooms)
        due = due or is_waiting * LATER
    due = _help_others(node, rooms, data is None, is_news) or due
    return _publish(node, data is None, publish) or due


def _publish(node, is_tick: bool, publish) -> int:
    core = node.core
    if not core.leading or node.published == core.term:
        return 0
    if not is_tick or node.applied < core.leading.own_term_from:
        return EACH_TICK
    return 0 if publish(node) else SOON


def _set_epoch(node) -> None:
    core, epoch = node.core, epoch_in(node.own_kv.get(TABLE))
    if core.leading and core.term == node.recovered_in:
        if node.applied <= core.leading.own_term_from:
            epoch = b""  # the new one is in the next entry (admin.py)
    if node.changes and node.epoch and epoch and epoch != node.epoch:
        node.changes.reset(node.applied)  # a watch may have seen changes that `recover` has lost
    node.epoch = epoch
    node.is_mixed = node.is_mixed and bool(epoch and epoch[3] & IS_LEGACY)


def _set_limit(node, rooms: dict) -> None:
    kv = node.own_kv
    kv.max_bytes, node.smallest, kv.outdated = node.own_max_bytes, node.id, 0
    kv.version = STATE_VERSION
    total = kv.max_bytes + node.own_flash_bytes
    for member in node.core.members.ids:
        flags, room = _known_of(node, rooms, member)
        total = min(total, room + flash_in(flags) if room < UNKNOWN_ROOM else 0)
        version = _version_of(node, member, flags)
        if version < kv.version:
            kv.version, kv.outdated = version, member
        if room < kv.max_bytes:
            kv.max_bytes, node.smallest = room, member
    kv.flash_bytes = max(0, total - kv.max_bytes)
    node.is_mixed = kv.version < WITH_EPOCH


def _version_of(node, member: int, flags: int) -> int:
    if not flags & KNOWS_EPOCH:
        return WITH_EXPIRY if flags & KNOWS_EXPIRY else FIRST_STATE
    return min(logged_version(node.own_kv.get(TABLE), member), shown_version(node, member))


def logged_version(table, member: int) -> int:
    """Of a member that knows epochs. table: bytes or None."""
    for at in range(0, len(table or b""), RECORD_BYTES):
        if table[at + 1] == VERSION_ID and table[at + 2] == member:
            return table[at]
    return WITH_EPOCH


def _known_of(node, rooms: dict, member: int) -> tuple:
    """(flags, room in bytes)"""
    # Also the own record counts: on trial it says less than this version can do.
    flags, room = rooms.get(member) or (_own(node) if member == node.id else (0, UNKNOWN_ROOM))
    if flags & KNOWS_EPOCH and shown_version(node, member) < WITH_EPOCH:
        flags = 0  # it was downgraded
    return flags, room


def shown_version(node, member: int) -> int:
    """What the member has shown when it was last met; this node's own if it never was."""
    session = node.seal.sessions.get(member)
    return version_in(session.incarnation) if session else STATE_VERSION


def _announce_own(node, rooms: dict, is_tick: bool) -> int:
    if rooms.get(node.id) == _own(node):
        return 0
    if not is_tick:
        return SOON
    if node.core.goal() - node.applied < BEHIND:  # else it may be among what is yet to be applied
        announce(node, 0)
    return LATER


def _help_others(node, rooms: dict, is_tick: bool, is_news: bool) -> int:
    fits = {}
    for member in node.core.members.ids:
        if member in rooms and member != node.id and rooms[member][0] & OVERFULL:
            fits[member] = can_hold(node.own_kv, *rooms[member])
    for peer in node.core.peers.values():
        if peer.is_overfull != (peer.node in fits):  # else the class attribute saves heap
            peer.is_overfull = not peer.is_overfull
    if fits and node.core.leading:
        from raft.server.overfull import relieve

        return EACH_TICK if relieve(node, fits, is_tick, is_news) else LATER
    node.relief = None
    return LATER if fits else 0


def _drop_state(node) -> None:
    used = node.counted() or node.review_above
    node.sessions.reset()
    node.core.overfull_sectors = node.store.snapshot_sectors
    node.core.delay_ms = node.core.election_high  # others campaign first
    node.compaction.restored = False
    node.applied = node.own_kv.max_bytes = node.own_kv.flash_bytes = 0
    node.relief = None
    node.events("overfull", used=used, room=node.own_max_bytes)


def apply(kv, data: bytes) -> bool:
    """Keep the announcement in an entry's data; whether it is one."""
    record = record_in(data)
    if record:
        kv.restore(TABLE + with_record(kv.get(TABLE), record))
    return bool(record)


def _holds(node) -> bool:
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
