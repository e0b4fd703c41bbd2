"""What is left of a ring's snapshots. A broken-off one counts too: its chunks were committed."""

import struct
from collections.abc import Iterable
from dataclasses import dataclass, field

from host_tools.ops.backup.salvage import chunks
from host_tools.ops.backup.salvage.records import Hole, Item, Record
from host_tools.raftlib import sector


@dataclass
class Fragment:
    """The intact chunks of a stretch of the snapshot at `index`.

    is_last: it reaches the snapshot's end. has_all_sessions: and the clock behind them. state: the
    chunks of the state machines. probable: those that may instead be part of a lost value.
    damaged: chunks that are good only for naming keys.
    """

    index: int
    is_last: bool
    is_whole: bool = False
    has_all_sessions: bool = False
    members: bytes = b""
    sessions: list[bytes] = field(default_factory=list)
    clock: bytes = b""
    state: list[bytes] = field(default_factory=list)
    probable: list[bytes] = field(default_factory=list)
    damaged: list[bytes] = field(default_factory=list)


@dataclass
class _Run:
    """Consecutive data. lead: those of one damaged record between the previous run and this."""

    index: int
    offset: int
    data: bytes = b""
    lead: bytes = b""
    is_last: bool = False


def fragments(items: Iterable[Item]) -> list[Fragment]:
    parsed = []
    rest = None  # of the previous run, from its last certain boundary on
    for run in _runs(items):
        fragment = Fragment(run.index, run.is_last, run.is_last and not run.offset)
        rest = _parse(run, rest, fragment)
        parsed.append(fragment)
    return parsed


def _runs(items: Iterable[Item]) -> list[_Run]:
    runs: list[_Run] = []
    holes: list[Hole] = []
    run = None
    for item in items:
        if isinstance(item, Hole):
            holes.append(item)
        elif isinstance(item, Record) and item.type == sector.SNAPSHOT:
            if item.kind == sector.BEGIN:
                run = _Run(item.index, 0)
            elif item.kind == sector.DATA:
                run = _continued(run, item.term, item.index, holes)
                run.data += item.data
            else:
                run = _continued(run, item.index, struct.unpack_from("<I", item.data)[0], holes)
                run.is_last = True
            if not runs or run is not runs[-1]:
                runs.append(run)
            holes = []
    return runs


def _continued(run: _Run | None, index: int, offset: int, holes: list[Hole]) -> _Run:
    """The run for the data at `offset`: `run`, or a new one."""
    if not run or run.index != index or run.is_last:
        return _Run(index, offset)
    missing = offset - run.offset - len(run.data)
    # A larger hole may hide the start of another attempt, with its keys in another order.
    if not missing and sum(hole.size for hole in holes) <= offset:
        return run
    if missing > 0 and len(holes) == 1 and 0 <= holes[0].size - sector.RECORD_BYTES - missing < 4:
        return _Run(index, offset, lead=holes[0].raw[sector.DATA_AT :][:missing])
    return _Run(index, offset)


def _parse(run: _Run, rest: bytes | None, fragment: Fragment) -> bytes | None:
    """Fill in the fragment. Returns the run's data from its last certain boundary on."""
    lead = rest + run.lead if rest is not None and run.lead else b""
    data = lead + run.data
    # The first chunk, with the members, has a form of its own.
    first = chunks.end_of(data, 0) if run.offset == len(lead) else 0
    if not run.offset:
        fragment.members = chunks.chunk_at(data, 0)[4:] if first <= len(data) else b""
        chain = chunks.follow(data, 0)[1:]
        if not chain:
            return data
    elif lead and first < len(data) and chunks.can_bridge(data, first, len(lead), run.is_last):
        chain = chunks.follow(data, first)
        damaged = [chunks.chunk_at(data, at) for at in chain if at < len(lead)]
        fragment.damaged = _split(damaged, run.index)[2]
        chain = [at for at in chain if at >= len(lead)]
    else:
        data = run.data
        chain, probable = chunks.resynchronize(data, run.is_last)
        fragment.probable = _split([chunks.chunk_at(data, at) for at in probable], run.index)[2]
    intact = [chunks.chunk_at(data, at) for at in chain[:-1]]
    sessions, clock, fragment.state = _split(intact, run.index)
    if not run.offset or (sessions and clock):  # else they may be keys
        fragment.sessions, fragment.clock = sessions, clock
    fragment.has_all_sessions = bool(clock) and not run.offset
    if not chain:
        return None
    if fragment.state or clock:
        fragment.damaged.append(chunks.chunk_at(data, chain[-1]))
    return data[chain[-1] :]


def _split(stretch: list[bytes], index: int) -> tuple[list[bytes], bytes, list[bytes]]:
    """What may be sessions, what may be the clock (raft/state/sessions.py), and the rest."""
    count = 0
    while count < len(stretch) and _is_session(stretch[count], index):
        count += 1
    if count < len(stretch) and len(stretch[count]) == chunks.CLOCK_BYTES:
        return stretch[:count], stretch[count], stretch[count + 1 :]
    return stretch[:count], b"", stretch[count:]


def _is_session(chunk: bytes, index: int) -> bool:
    opened_at = int.from_bytes(chunk[4:8], "big")
    return len(chunk) in chunks.SESSION_BYTES and 0 < opened_at <= index and not any(chunk[14:15])
