"""Keeps the last write to a log in a computer's files from passing for durable when it isn't.

An open file outlives its deletion and its replacement, and goes on taking writes. So the last write
is read back from whatever file has the log's name now, before and after the next one. Unlike a
comparison of inodes, that also notices an older copy that was written over the file. It needs no
`stat` either, after which Linux gives the next write a new timestamp, and so a slower sync.
"""

import os

from raft.interpreter import IS_CPYTHON
from raft.refusals import StoreError
from raft.storage.sector import JOURNAL_MAGIC, Reader

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Any

CHECK_MS = 1000  # between two checks of the files of a node that writes nothing

_os: "Any" = os  # type: ignore[explicit-any]  # its functions differ between the interpreters
_GONE = 2, 20  # ENOENT and ENOTDIR
_NO_DESCRIPTOR = 23, 24  # ENFILE and EMFILE
_READ_ONLY = getattr(os, "O_BINARY", 0)  # O_RDONLY is 0


class LastWrite:
    """Its methods raise StoreError if the log's name no longer leads to that write."""

    def __init__(self) -> None:
        self._path, self._at, self._data = "", 0, b""

    def record(self, path: str, at: int, data: bytes) -> None:
        """These bytes have been written and synced."""
        held = data.rstrip(b"\xff")  # Erased bytes would match an older copy too.
        is_overwritten = path == self._path and at <= self._at < at + len(data)
        if held or is_overwritten or not self._path:
            self._path, self._at, self._data = path, at, held
        self.check()

    def check(self) -> None:
        try:
            if not self._path or self._is_there():
                return
        except OSError as e:
            if e.errno not in _GONE:
                raise StoreError("%s can't be read back: %r" % (self._path, e))
        raise StoreError("%s was deleted or replaced while its node ran, or moved" % self._path)

    def _is_there(self) -> bool:
        try:
            return self._read() == self._data
        except OSError as e:
            if e.errno not in _NO_DESCRIPTOR:
                raise
        return bool(os.stat(self._path))  # The app has taken all descriptors for the moment.

    def _read(self) -> bytes:
        if not IS_CPYTHON:
            with open(self._path, "rb") as file:
                file.seek(self._at)
                return file.read(len(self._data))
        number = _os.open(self._path, _READ_ONLY)  # CPython's `open` calls fstat(2).
        try:
            _os.lseek(number, self._at, 0)
            return bytes(_os.read(number, len(self._data)))
        finally:
            _os.close(number)


def write_again(device: "Any") -> None:  # type: ignore[explicit-any]
    """Make the last write before this start durable. Call it before the log is opened.

    If the node was killed before its sync, or that failed, the write may be only in the system's
    cache. After a failure Linux takes it for clean, so another sync alone wouldn't store it.
    device: a block device that also has `rewrite(sector)`.
    """
    reader, sectors = Reader(device), range(device.ioctl(4, 0))
    newest, is_mending = (-1, 0), False
    for sector in sectors:
        reader.open(sector)
        if reader.has_header():
            newest = max(newest, (reader.sequence(), sector))
        elif reader.has_header(JOURNAL_MAGIC):
            is_mending = True
    if is_mending:  # A journal writes to older sectors too.
        for sector in sectors:
            device.rewrite(sector)
    device.rewrite(newest[1])
