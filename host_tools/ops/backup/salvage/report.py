"""What a salvage has saved and lost, in sentences."""

from collections.abc import Iterator

from host_tools.ops.backup.restore import shown
from host_tools.ops.backup.salvage.replay import Salvaged

MAY_BE_STALE = "the latest writes may be missing, so any value may be stale."


def sentences(result: Salvaged, with_unverified: bool) -> Iterator[str]:
    if result.is_snapshot_damaged:
        yield (
            "The snapshot is damaged: keys may be missing, also ones not named here. Others may "
            "have lost their TTL, or their mark as a lock (`raftctl import --lock KEY`)."
        )
    if result.gaps:
        spans = ", ".join(f"{g[0]} to {g[-1]}" if len(g) > 1 else str(g[0]) for g in result.gaps)
        yield f"Log entries are lost: {spans}. Keys that only they wrote are missing."
    if result.is_end_lost:
        yield f"The end of the log is lost, from damage or a power cut: {MAY_BE_STALE}"
    elif result.is_in_doubt:
        yield (
            "The node was waiting for others to bring it up to date, as it does after damage: "
            + MAY_BE_STALE
        )
    elif not result.is_end_confirmed:
        yield (
            f"The log ends with entry {result.last}, but no note of the node confirms that this "
            f"was its last: {MAY_BE_STALE}"
        )
    elif not (result.is_snapshot_damaged or result.gaps):
        yield (
            f"Nothing is lost up to log entry {result.last}, where the node's note ends too. "
            "After a power cut, a note can lack the latest writes."
        )
    if result.lost:
        yield f"Lost (a name may be damaged too): {_names(result.lost)}."
    if result.stale:
        yield f"Saved, but possibly stale or deleted since: {_names(result.stale)}."
    if result.unverified:
        fate = "included, so check them" if with_unverified else "left out without --unverified"
        yield f"Values that may never have been stored are {fate}: {_names(result.unverified)}."
    yield "The last entries may be uncommitted, and other nodes may have later ones."


def _names(keys: set[bytes]) -> str:
    return ", ".join(map(shown, sorted(keys)))
