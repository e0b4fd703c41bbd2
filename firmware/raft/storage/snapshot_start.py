"""Starts a snapshot that is due. The linker moves the code that only this needs here."""

from raft.loader import keep

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable

    from raft.storage.compaction import Compaction
    from raft.storage.write_out import Writer


def try_to_start(compaction: "Compaction", applied: int, chunks: "Callable") -> "Writer | None":
    """Returns None if the snapshot has to wait. Each quiet moment then brings another call."""
    writer = compaction._new_writer(applied, chunks)
    keep(__name__, writer is None)
    return writer
