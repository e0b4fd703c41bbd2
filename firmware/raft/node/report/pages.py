"""Splits a status into pages of one datagram each (design/protocol.md).

A board keeps nothing between two requests. A page ends with a cursor, which names a field and an
item in it, so a value that grows meanwhile can't push another one out of the status.

The manual explains the fields that scripts may want. These are for the tools:

- uses, sensors: the readings that the app declares, and the state of each sensor on this board.
- no_values: a bit for each reading without a value; the lowest is for the first that is declared.
- unshown: takes the place of `readings` on a board without an app.
- source: a hash of the app's name, a colon, and a hash of its code and of [app]. Unlike `deployed`,
  it is the same on boards that have options of their own.
- locks: those of `jobs` for which the board has no job function, but only an output or a lock.
- stops: the pins whose second overrun stops their job.
- started_by: "power", or the fault that has restarted the board; absent after an ordered restart.
- calm_ms: since the holder of an unstable job last failed, if this board has seen that.
- library: a script runs this node, so remedies name its output and its log's folder.
- foreign_heard: the node hears one of another founding.
"""

import json

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Iterator

# The fields that may be on a later page, in the order in which they are sent.
# A list of the names would take a kilobyte, and one text a larger block than a heap may have.
ORDER = (
    " machines checksum uncompared ",  # Later pages don't compute these again (status.py).
    " left_out unshown readings no_values failing troubles doubted idf_taken ",
    " settings outputs jobs clock last_failure idf_free idf_min healed channel espnow retry_s ",
    " blocked blocked_ms gc_ms gc repaired state_version long_values active silent hosts ",
    " sensors uses locks ended source stops started_by calm_ms ",
)
# These grow with the app, so a later page may end in the middle of one.
DIVISIBLE = (
    " unshown readings failing troubles settings outputs jobs active sensors uses locks ended "
    "uncompared "
)
ITEMS = 1 << 16  # A cursor is ITEMS * the field's position in ORDER (from 1) + the item's index.
TRAILER_BYTES = 30  # for `more`, the empty `silent`, and the closing brace


def packed(parts: list, room: memoryview, request: bytes, end: int = 0) -> memoryview:
    """Write the requested page of the dicts in `parts`. `room` already has fields up to `end`."""
    cursor = int.from_bytes(request[:3], "little")
    for part in parts:
        for name in part:
            if name == "uptime_ms" or not (cursor or _may_wait(name)):
                end = _append(room, end, {name: part[name]})
    if end > len(room) - TRAILER_BYTES:
        raise ValueError("the status doesn't fit into a datagram")
    end, more = _fill(parts, room, end, cursor)
    if more:
        end = _append(room, end, {"more": more})
        for _, name in _fields_from(more):
            if not cursor and name == "silent":  # raftctl requires it.
                end = _append(room, end, {name: {}})
    room[0], room[end] = 123, 125  # the braces
    return room[: end + 1]


def _may_wait(name: str) -> bool:
    word = " %s " % name
    return any([word in line for line in ORDER])


def _fields_from(cursor: int) -> "Iterator[tuple]":
    """The cursor and the name of each field from there on."""
    at = 0
    for line in ORDER:
        for name in line.split():
            at += ITEMS
            if at + ITEMS > cursor:
                yield at, name


def _fill(parts: list, room: memoryview, end: int, cursor: int) -> tuple:
    """Append fields while they fit. Returns the new end, and the next page's cursor or 0."""
    room = room[:-TRAILER_BYTES]
    for at, name in _fields_from(cursor):
        for value in [part[name] for part in parts if name in part][-1:]:
            if value and " %s " % name in DIVISIBLE:
                after, index = _append_items(room, end, name, value, max(0, cursor - at))
                if index < len(value):  # raftctl uses the first page even if a later one is lost.
                    return (after, at + index) if cursor else (end, at)
            else:
                after = _append(room, end, {name: value})
                if after > len(room):
                    return end, at
            end = after
    return end, 0


def _append_items(room: memoryview, end: int, name: str, value: "dict | list", index: int) -> tuple:
    """Append a field's items from that index on. Returns the new end and the next index."""
    keys = sorted(value) if isinstance(value, dict) else None
    opening = last = _append(room, end, {name: 0}) - 1  # The bracket replaces the 0.
    while index < len(value):
        after = _append(room, last, {keys[index]: value[keys[index]]} if keys else [value[index]])
        if after >= len(room):
            break
        last, index = after, index + 1
    if last == opening:
        return end, index
    room[opening], room[last] = b"{}" if keys else b"[]"
    return last + 1, index


def _append(room: memoryview, end: int, item: "dict | list") -> int:
    """Write a comma and the container's content, if they fit. Returns where they would end."""
    text = json.dumps(item, separators=(",", ":")).encode()
    after = end + len(text) - 1
    if after <= len(room):
        room[end:after] = memoryview(text)[:-1]
        room[end] = 44
    return after
