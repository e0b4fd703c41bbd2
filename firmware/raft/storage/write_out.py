"""Writes a snapshot (compaction.py): the node's own, or its leader's. Loaded for that time.

The state of a snapshot refers to none of this code, so the heap's gate can evict that between two
slices. The linker moves here the methods of the store that nothing else calls.
"""

import struct

from raft.loader import keep
from raft.state.blobs import size_of
from raft.storage.ring import RESERVE
from raft.storage.sector import DATA_AT, HEADER_BYTES, SLICED_BYTES
from raft.wire.messages import MAX_PIECE

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable, Iterator

    from raft.consensus.raft import Raft
    from raft.storage.log import Log
    from raft.storage.ring import Snapshot

    NextChunk = Callable[[Iterator[bytes | bytearray]], bytes | bytearray | None]


class Writer:
    """A snapshot that is being written. A method would keep this module in the heap."""

    core: "Raft"
    log: "Log"  # of that core
    coming: "Snapshot"  # as the store has it
    chunks: "Iterator[bytes | bytearray]"  # that the state machine has yet to give
    rest: bytes  # of the last chunk
    blob: "bytearray | None" = None  # whose value follows that
    copied: int  # of that value, in bytes
    extents: bytearray  # where those have gone


def write_received(store, ready) -> None:
    keep(__name__, not ready.installed)
    store._write_chunks(ready)


def begin_writing(core, chunks, index: int, members: tuple) -> Writer:
    """Begin the snapshot that has those chunks of the state after the entry `index`.

    members: (index, Members) of the configuration at that entry. core: whose log it is.
    """
    writer = Writer()
    writer.core, writer.log = core, core.log
    store = core.log.store
    writer.chunks = chunks
    data = members[1].data
    writer.rest = struct.pack("<HI", 4 + len(data), members[0]) + data
    store.begin_snapshot(index, core.log.term(index))
    writer.coming = store.coming
    return writer


def write_slice(writer: Writer, next_chunk: "NextChunk") -> bool:
    """Returns whether the snapshot is whole. next_chunk: see compaction.py."""
    keep(__name__)
    store = writer.log.store
    # One record, so that its blobs have one position. It is put together at the end of the
    # store's buffer, which a record on its way to the flash doesn't reach.
    slice = store.reader.view[-store.piece_bytes(MAX_PIECE) :]
    size = _fill(writer, slice, next_chunk)
    store.add_to_snapshot(slice[:size])
    if size < len(slice):
        keep(__name__, False)
        _end(writer)
    return size < len(slice)


def count_sectors(writer: Writer) -> int:
    """Note how many sectors it has taken. Returns how many a start would get back of them.

    reclaim.py merges whole sectors, so entries between the slices may keep twice their size.
    """
    taken = writer.coming.next // SLICED_BYTES
    writer.log.spent = taken + 1
    return max(0, min(taken, 2 * taken - (writer.log.store.newest - writer.coming.first)))


def _end(writer: Writer) -> None:
    """Keep the entries behind the snapshot, unless they block the ring for good.

    A follower that lags too far can't learn whether its last entries are committed. They then
    keep all later sectors in use, also those of transfers that were broken off. If that leaves
    no room for the leader's snapshot, which replaces them, the node gives them up.
    """
    store, log = writer.log.store, writer.log
    keeps = True
    if log.offered > log.last == log.durable > writer.core.commit == writer.coming.index:
        # The leader's snapshot, and the room that is kept for the next own one
        needed = 2 * (store.newest - writer.coming.first + 2) + RESERVE
        keeps = store.newest - store.needed_from(writer.coming, True) + needed < store.sectors
    if not keeps:
        store.append(True, store.term, store.vote, 0, (), max(store.doubt, log.last))
    store.end_snapshot(keeps)
    if not keeps:
        writer.core.recovery.lose_uncommitted(store.doubt)


def _fill(writer: Writer, slice: memoryview, next_chunk: "NextChunk") -> int:
    """Put the next chunks there. Returns the bytes: fewer than it has at the end of all."""
    at = 0
    while at < len(slice):
        if writer.rest:
            size = min(len(writer.rest), len(slice) - at)
            slice[at : at + size] = writer.rest[:size]
            writer.rest = writer.rest[size:]
            at += size
        elif writer.blob:
            at += _copy_value(writer, slice, at)
        else:
            chunk = next_chunk(writer.chunks)
            if chunk is None:
                break
            _take_chunk(writer, chunk)
    return at


def _take_chunk(writer: Writer, chunk: "bytes | bytearray") -> None:
    if type(chunk) is bytearray:  # a blob, of the machine without a name
        writer.rest = struct.pack("<HB", 1 + size_of(chunk), 0) + chunk[: chunk[-1]]
        writer.blob, writer.copied, writer.extents = chunk, 0, bytearray()
    else:
        writer.rest = struct.pack("<H", len(chunk)) + chunk


def _copy_value(writer: Writer, slice: memoryview, at: int) -> int:
    """Copy as much of the blob's value as fits behind `at`; returns how much that is."""
    blobs, blob = writer.log.store.blobs, writer.blob
    rest = blobs.see(blob)[writer.copied :]
    size = min(len(rest), len(slice) - at)
    slice[at : at + size] = rest[:size]
    writer.copied += size
    if size == len(rest):
        writer.blob = None
    at += HEADER_BYTES + DATA_AT  # in the store's buffer
    blobs.placing.append((writer.extents, at, size, None if writer.blob else blob))
    return size
