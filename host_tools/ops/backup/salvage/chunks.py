"""Finds the boundaries of a snapshot's chunks (raft/storage/compaction.py) behind a hole.

A chunk has only its length in front, and a value can look like chunks. So a position that parses
isn't yet a boundary.
"""

from host_tools.raftlib import kv, machines

LENGTH_BYTES = 2
MAX_BYTES = 1120  # of a chunk with its length and its machine's name
SESSION_BYTES = range(14, 32)
CLOCK_BYTES = 8


def end_of(data: bytes, at: int) -> int:
    return at + LENGTH_BYTES + int.from_bytes(data[at : at + LENGTH_BYTES], "little")


def chunk_at(data: bytes, at: int) -> bytes:
    return data[at + LENGTH_BYTES : end_of(data, at)]


def key_of(chunk: bytes) -> bytes:
    """Empty unless it starts like a chunk of the key-value store."""
    if len(chunk) > 2 and chunk[0] == 0 and chunk[1] <= min(kv.MAX_KEY, len(chunk) - 2):
        return chunk[2 : 2 + chunk[1]]
    return b""


def follow(data: bytes, at: int) -> list[int]:
    """The boundaries from `at` on. The last is where no whole chunk follows."""
    chain = [at]
    while (at := end_of(data, at)) <= len(data):
        chain.append(at)
    return chain


def resynchronize(data: bytes, is_last: bool) -> tuple[list[int], list[int]]:
    """The certain boundaries in data that start anywhere, and the probable ones before those.

    One of the first MAX_BYTES positions is a boundary. So is every position that all the valid
    chains from there have in common. is_last: the snapshot ends with these data.
    """
    starts = range(min(MAX_BYTES, len(data)) + 1)
    chains = [follow(data, at) for at in starts if _is_chain(data, at, is_last)]
    if not chains:
        return [], []
    certain = set(chains[0]).intersection(*chains)
    best = max(chains, key=lambda chain: sum(bool(key_of(chunk_at(data, at))) for at in chain))
    return sorted(certain), [at for at in best[:-1] if at not in certain]


def can_bridge(data: bytes, at: int, hole_end: int, is_last: bool) -> bool:
    """Whether the lengths from the boundary `at` on have survived in a damaged record.

    A damaged length breaks the chain, or skips something that looks like a chunk and joins it.
    """
    if not _is_chain(data, at, is_last):
        return False
    chain = set(follow(data, at))
    return not any(
        other not in chain and end_of(data, other) in chain and key_of(chunk_at(data, other))
        for other in range(at, min(hole_end + MAX_BYTES, len(data)))
    )


def _is_chain(data: bytes, at: int, is_last: bool) -> bool:
    while at + LENGTH_BYTES < len(data):
        end = end_of(data, at)
        size, name = end - at - LENGTH_BYTES, data[at + LENGTH_BYTES]
        has_name = name <= machines.MAX_NAME and name < size and end - at <= MAX_BYTES
        if not (has_name or size in SESSION_BYTES or size == CLOCK_BYTES):
            return False
        at = end
    return at == len(data) or not is_last
