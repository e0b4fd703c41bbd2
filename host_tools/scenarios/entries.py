"""The entries of a scenario's logs, and the snapshots that stand for them."""

import struct

from raft.consensus.rpc import COMMAND, CONFIG
from raft.members import ROLES, Members, founders
from raft.state.sessions import STAMP_BYTES, is_distinct

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Sequence

    Entry = tuple[int, int, bytes]  # term, kind, data

HEADER_BYTES = 12  # of a command: its time, session and number (raft/state/sessions.py)
MAX_TEXT = 40


def command(text: str, session: int, number: int) -> bytes:
    return struct.pack("<III", 0, session, number if session else 0) + text.encode()


def entry(index: int, term: int) -> "Entry":
    """A command of a given log. An index and a term make one entry, as in a real log."""
    return term, COMMAND, b"%d.%d" % (index, term)


def entries(first: int, *terms: int) -> "list[Entry]":
    """Commands of these terms, from the index `first` on."""
    return [entry(index, term) for index, term in enumerate(terms, first)]


def commands_in(log: "list[Entry]") -> "list[str]":
    return [text_of(entry) for entry in log if entry[1] == COMMAND]


def effects_of(log: "list[Entry]") -> "list[str]":
    """Its commands, but no later copy of one that has a session: a node's sessions skip that."""
    seen, effective = set(), []
    for entry in log:
        name = entry[2][STAMP_BYTES:HEADER_BYTES]  # its session and number
        if entry[1] == COMMAND and not (is_distinct(entry[2]) and name in seen):
            seen.add(name)
            effective.append(text_of(entry))
    return effective


def members_text(members: Members) -> str:
    others = [", %s %d" % (ROLES[members.role(node)], node) for node in members.others]
    return "voters " + " ".join([str(node) for node in members.voters]) + "".join(others)


def text_of(entry: "Entry") -> str:
    _, kind, data = entry
    if kind != COMMAND:
        return members_text(Members(data)) if kind == CONFIG else "no-op"
    if len(data) >= HEADER_BYTES and not data[3]:  # A test may also propose bare bytes.
        data = data[HEADER_BYTES:]
    try:
        return (repr(data) if b"\0" in data else str(data, "utf-8")).strip()[:MAX_TEXT]
    except UnicodeError:
        return repr(data)[:MAX_TEXT]


def snapshot_of(
    applied: "list[Entry]", size: int = 0, fill: int = 0, voters: "Sequence[int]" = (1, 2, 3)
) -> bytes:
    """A snapshot of these entries, filled up to `size` bytes with the byte `fill`.

    voters: the initial members, if none of the entries is a configuration.
    """
    index, members = 0, founders(voters).data
    for i, (_, kind, data) in enumerate(applied):
        if kind == CONFIG:
            index, members = i + 1, data
    data = struct.pack("<HI", 4 + len(members), index) + members
    data += b"".join([struct.pack("<IBH", t, kind, len(d)) + d for t, kind, d in applied])
    data += bytes(7)  # No entry has the term 0.
    return data + bytes([fill]) * (size - len(data))


def restored(data: bytes) -> "list[Entry]":
    """The entries that a snapshot stands for."""
    applied: list[Entry] = []
    at = 2 + struct.unpack_from("<H", data, 0)[0]
    while True:
        term, kind, size = struct.unpack_from("<IBH", data, at)
        if term == 0:
            return applied
        at += 7 + size
        applied.append((term, kind, data[at - size : at]))
