"""Mends the ring at a start, before anything refers to a position in it. Loaded if it needs that.

Each step changes the flash behind the store's back, so the store is recovered again afterwards.
"""

from raft.storage.damage import require_free_sector
from raft.storage.journal import Journal
from raft.storage.recovery import has_broken_snapshot, is_broken, is_short_of_room, journal_in
from raft.storage.sector import NONE
from raft.storage.store import Store

MAX_REPAIRS = 8


def mend(store, device) -> tuple:
    """(the bits that it repaired, the sectors that it reclaimed). Raises StoreError, OSError."""
    spare = journal_in(store)
    if spare >= 0:
        Journal(store, device, spare).resume()
        _recover(store, device)
    repaired = _repair(store, device) if is_broken(store) else 0
    newest = store.newest
    if has_broken_snapshot(store):
        _reclaim(store, device, store.coming.first)
    if is_short_of_room(store):
        _reclaim(store, device, 0)
    if store.damage is not None:
        require_free_sector(store)
    return repaired, newest - store.newest


def _repair(store, device) -> int:
    from raft.storage.repair import repair

    repaired = 0
    while repaired < MAX_REPAIRS and is_broken(store) and repair(store, device):
        repaired += 1
        _recover(store, device)
    return repaired


def _reclaim(store, device, first: int) -> None:
    from raft.storage.reclaim import reclaim

    if store.damage is None and reclaim(store, device, first):
        founding = store.founding
        _recover(store, device)
        if store.founding != founding:  # A merge keeps only the entries.
            store.save_founding(founding)


def _recover(store, device) -> None:
    store._cursor = (NONE, 0, 0, 0, 0)
    Store.__init__(store, device, store.node, store.reader)
