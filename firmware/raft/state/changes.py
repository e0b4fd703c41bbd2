"""The latest changes of the key-value store, in RAM: what a watch is told.

A change is (index of its log entry, record), or (minus the index, head) of a key that was removed.
The record is the store's own object (kv.py), so a long value costs no more than a short one.
"""

from raft.interpreter import IS_CLIENT

CHANGE_RAM_BYTES = 48  # what one costs beside its record


class Changes:
    """Of the latest changes, as many as have `max_bytes` by its own estimate.

    index: of the entry that is being applied. floor: all changes behind that index are known.
    blobs: the store's, or None.
    """

    def __init__(self, max_bytes, floor=0, blobs=None):
        self.index = floor
        self.floor = floor
        self._max_bytes = max_bytes
        self.blobs = blobs
        self._used = 0
        self._changes = []

    def add(self, head, record):
        """The entry `index` has changed a key: see `kv.KeyValue`."""
        change = (self.index, record) if record else (-self.index, head)
        self._changes.append(change)
        self._used += _size(change[1])
        while self._used > self._max_bytes:
            index, record = self._changes.pop(0)
            self._used -= _size(record)
            self.floor = max(self.floor, abs(index))

    def reset(self, index):
        """The state is that of a snapshot up to `index`: how it came about isn't known."""
        self._changes.clear()
        self._used = 0
        self.floor = index

    def since(self, after, prefix):
        """The changes behind the index `after` of keys that begin with `prefix`, in order."""
        changes = self._changes
        at = len(changes)
        while at and abs(changes[at - 1][0]) > after:
            at -= 1
        return [change for change in changes[at:] if has_prefix(change[1], prefix)]

    def is_lost(self, change: tuple) -> bool:
        """Whether its value has left the flash since. That raises `floor`."""
        index, record = change
        if type(record) is not bytearray or not self.blobs.is_erased(record):
            return False
        self.floor = max(self.floor, index)
        return True

    def read(self, change: tuple):
        """(index, key, value or None if it was removed); None if the change is lost."""
        index, record = change
        if not IS_CLIENT and type(record) is bytearray:
            if self.is_lost(change):
                return None
            record = self.blobs.load(record)
        end = 1 + record[0]
        return abs(index), bytes(record[1:end]), None if index < 0 else bytes(record[end:])


def has_prefix(record, prefix: bytes) -> bool:
    """Whether the key of that record or head begins so."""
    return record[0] >= len(prefix) and record.startswith(prefix, 1)


def _size(record) -> int:
    # Not the length of a blob, which a snapshot changes.
    return CHANGE_RAM_BYTES + (record[-1] + 16 if type(record) is bytearray else len(record))
