"""Replays all that is intact, from the newest whole snapshot or else from the oldest record."""

# mypy: allow-untyped-calls

from dataclasses import dataclass, replace

from host_tools.config.bridge_settings import LOCK_KEY
from host_tools.config.export_file import Contents
from host_tools.ops.backup import pauses
from host_tools.ops.backup.internal_keys import for_backup, is_internal
from host_tools.ops.backup.salvage import snapshots
from host_tools.ops.backup.salvage.entries import Entries
from host_tools.ops.backup.salvage.records import Header, Hole, Item, Record, scan
from host_tools.ops.backup.salvage.sessions import PAYLOAD_AT, PartialSessions
from host_tools.ops.backup.salvage.snapshots import Fragment
from host_tools.ops.backup.salvage.state import State
from host_tools.raftlib import members, messages, read_note, sector


@dataclass(frozen=True)
class Salvaged:
    """last: the log's last index. gaps: the indexes of lost entries that no snapshot covers.

    is_snapshot_damaged: and older records don't replace it. is_end_lost: the log falls short of its
    note, or unreadable records follow its last entry. is_end_confirmed: the note ends where the log
    does. is_in_doubt: the node has recorded that it may have lost later entries.
    Keys: stale ones may have changed later, lost ones have no value, and unverified ones have one
    that may never have been stored.
    """

    contents: Contents
    last: int
    gaps: list[range]
    is_snapshot_damaged: bool
    is_end_lost: bool
    is_end_confirmed: bool
    is_in_doubt: bool
    stale: set[bytes]
    lost: set[bytes]
    unverified: set[bytes]


def salvage(image: bytes, with_unverified: bool = False, note: bytes = b"") -> Salvaged:
    """note: the log's note, as the node has stored it (raft/storage/sector.py). Raises NoLog."""
    items = scan(image)
    if isinstance(items[-1], Hole) and len(items[-1].raw.strip(sector.BLANK)) == 1:
        items.pop()  # A flipped bit in blank space is no record.
    identities = [item.identity for item in items if isinstance(item, Header)]
    noted = read_note(note, identities[-1]) if identities else ()
    noted_end = (noted[0], noted[2]) if noted else ()
    fragments = snapshots.fragments(items)
    entries = Entries(items, _is_alone(items, fragments))
    last = max([entries.last, *(fragment.index for fragment in fragments)])
    reached = _reached(items, last)
    state, gaps = _replay(entries, fragments, last)
    contents = state.contents(with_unverified)
    kept = for_backup(contents.entries)
    internal = {key for key, entry in contents.entries.items() if is_internal(key, entry.value)}
    internal -= pauses.saved({key: entry.value for key, entry in kept.items()}).keys()
    contents = replace(contents, entries=kept)
    # A ring that has wrapped had a snapshot, even if its last record is lost.
    ends = [fragment.index for fragment in fragments if fragment.is_last]
    covered = max(ends, default=min((fragment.index for fragment in fragments), default=0))
    saved = set(contents.entries)
    unknown = set() if state.is_complete else (saved | state.seen) - state.current
    unknown -= {b"", LOCK_KEY.encode(), *internal}
    return Salvaged(
        contents,
        last,
        gaps=[gap for gap in gaps if gap.start > covered],
        is_snapshot_damaged=any(gap.start <= covered for gap in gaps),
        is_end_lost=entries.is_end_lost or reached < noted_end,
        # A note has no index while the node catches up on entries of earlier terms.
        is_end_confirmed=reached == noted_end and 0 < reached[1] == last,
        is_in_doubt=entries.doubt > last,
        stale=unknown & saved,
        lost=unknown - saved - state.unverified.keys(),
        unverified=unknown & state.unverified.keys(),
    )


def _reached(items: list[Item], last: int) -> tuple[int, int]:
    """The latest term that the intact records show, and the last index of an entry of that term."""
    reached = [(0, 0)]
    for item in items:
        if isinstance(item, Header):
            reached += [(item.term, 0), (item.last_term, item.last)]
        elif isinstance(item, Record) and item.type == sector.STATE:
            reached.append((item.term, 0))
        elif isinstance(item, Record) and (
            item.type == sector.ENTRY or item.kind in (sector.KEEP, sector.DROP)
        ):
            reached.append((item.term, item.index))
    term, index = max(reached)
    return term, min(index, last)


def _replay(entries: Entries, fragments: list[Fragment], last: int) -> tuple[State, list[range]]:
    commands = {
        index: entry.data
        for index, entry in entries.intact.items()
        if entry.kind == messages.COMMAND and len(entry.data) >= PAYLOAD_AT
    }
    state, gaps, applied = State(), [], 0
    sessions = PartialSessions(state, commands.values())
    if whole := max((f for f in fragments if f.is_whole), key=lambda f: f.index, default=None):
        sessions.take_fragment(whole)
        applied = whole.index
    for index in sorted({last, *entries.intact, *(fragment.index for fragment in fragments)}):
        if index <= applied:
            continue
        if gap := range(applied + 1, index + (index not in entries.intact)):
            gaps.append(gap)
            sessions.lose_entries()
            for lost, data in entries.unusable.items():
                if lost in gap:
                    state.skip(data[PAYLOAD_AT:])
        if index in commands:
            sessions.take_command(index, commands[index])
        for fragment in fragments:
            if fragment.index == index and not state.is_complete:
                sessions.take_fragment(fragment)
        applied = index
    return state, gaps


def _is_alone(items: list[Item], fragments: list[Fragment]) -> bool:
    """Whether all configurations in the ring have one member."""
    configurations = [fragment.members for fragment in fragments if fragment.members] + [
        item.data
        for item in items
        if isinstance(item, Record) and (item.type, item.kind) == (sector.ENTRY, messages.CONFIG)
    ]
    return {len(members.Members(data).ids) for data in configurations} == {1}
