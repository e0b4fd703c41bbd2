"""Records in the ring that the log has lost something. Loaded by a start that finds that."""

from raft.refusals import StoreError
from raft.storage.sector import SECTOR_BYTES, VOTE_UNKNOWN

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.storage.store import Store


def record_damage(store: "Store", index: int = 0) -> None:
    """The log has lost a vote, or entries up to at least `index`: the node is untrusted now."""
    require_free_sector(store)
    store.end = SECTOR_BYTES  # A new sector's header ends the damaged one.
    store.append(True, store.term, store.vote or VOTE_UNKNOWN, 0, (), store.ALL)
    store.damage = max(store.damage or 0, index, store.last + 1)


def require_free_sector(store: "Store") -> None:
    if store.newest + 1 - store.safe >= store.sectors:
        raise StoreError(
            "the log is damaged and full, and has to be wiped: see `raftctl manual members`"
        )
