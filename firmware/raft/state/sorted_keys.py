"""An ordered set of keys, so that a page of a listing takes the same time in a store of any size.

Only large heaps have one. A small heap holds a few hundred keys, which a listing scans.
"""

from raft.interpreter import IS_CPYTHON

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Iterator

BLOCK_KEYS = 128  # A block is split at this length, so an insertion moves few items.


class SortedKeys:
    def __init__(self) -> None:
        # Block i has the keys from _bounds[i - 1] on and below _bounds[i].
        self._blocks: list[list[bytes]] = [[]]
        self._bounds: list[bytes] = []

    def add(self, key: bytes) -> None:
        number = _bisect(self._bounds, key)
        block = self._blocks[number]
        at = _bisect(block, key)
        if not at or block[at - 1] != key:
            block.insert(at, key)
        if len(block) == BLOCK_KEYS:
            half = BLOCK_KEYS // 2
            self._blocks[number : number + 1] = [block[:half], block[half:]]
            self._bounds.insert(number, block[half])

    def remove(self, key: bytes) -> None:
        """Remove a key that is in the set."""
        number = _bisect(self._bounds, key)
        block = self._blocks[number]
        block.pop(_bisect(block, key) - 1)
        if not block and self._bounds:
            self._blocks.pop(number)
            self._bounds.pop(max(0, number - 1))

    def batch(self, prefix: bytes, after: bytes) -> "list[bytes]":
        """Return the next keys above `after` that have the prefix, or [] if there are no more."""
        start = max(prefix, after)
        number = _bisect(self._bounds, start)
        for block in self._blocks[number : number + 2]:
            at = _bisect(block, start)
            if at and block[at - 1] == start != after:
                at -= 1
            if at < len(block):
                if block[-1].startswith(prefix):
                    return block[at:]
                return [key for key in block[at:] if key.startswith(prefix)]
        return []

    def batches(self, prefix: bytes, after: bytes) -> "Iterator[list[bytes]]":
        while keys := self.batch(prefix, after):
            after = keys[-1]
            yield keys

    def above(self, after: bytes, prefix: bytes = b"") -> "Iterator[bytes]":
        for keys in self.batches(prefix, after):
            yield from keys


def _bisect(keys: "list[bytes]", key: bytes) -> int:
    """Return how many of the sorted keys are at most `key`. MicroPython has no `bisect`."""
    low, high = 0, len(keys)
    while low < high:
        middle = (low + high) >> 1
        if key < keys[middle]:
            high = middle
        else:
            low = middle + 1
    return low


if IS_CPYTHON:
    _bisect = __import__("bisect").bisect
