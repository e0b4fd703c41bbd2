"""A block device for the log, in a folder of any file system (LIBRARY.md).

Each sector is a file, named by its number, and whatever lies beyond its end reads as erased. One
large file wouldn't do: littlefs copies all of a file that follows the place of a write.
"""

import os

from raft.interpreter import sync, sync_folder
from raft.refusals import StoreError
from raft.storage.sector import SECTOR_BYTES

COUNT, SIZE, ERASE = 4, 5, 6  # operations of `ioctl`
UNFINISHED = ".new"  # behind the folder's name, until it has all its files


class FileDevice:
    """Has the methods that store.py names. A write is durable when it returns.

    path: of the folder. sectors: that it gets if it is new or empty. Raises OSError, StoreError.
    """

    def __init__(self, path: str, sectors: int) -> None:
        self._path = path = path.rstrip("/")
        self._sectors = _count_sectors(path) or _create(path, sectors)
        self._cached, self._data = -1, memoryview(b"")  # the sector that was read last

    def ioctl(self, operation: int, sector: int) -> int:
        if operation == ERASE:
            self._write(sector, "wb", 0, b"")
        return {COUNT: self._sectors, SIZE: SECTOR_BYTES}.get(operation, 0)

    def readblocks(self, sector: int, buffer, offset: int = 0) -> None:
        if sector != self._cached:
            with open("%s/%d" % (self._path, sector), "rb") as file:
                data = file.read(SECTOR_BYTES)
            self._cached = sector
            self._data = memoryview(data + b"\xff" * (SECTOR_BYTES - len(data)))
        buffer[:] = self._data[offset : offset + len(buffer)]

    def writeblocks(self, sector: int, buffer, offset: int = 0) -> None:
        self._write(sector, "r+b", offset, buffer)

    def _write(self, sector: int, mode: str, offset: int, data) -> None:
        self._cached = -1
        with open("%s/%d" % (self._path, sector), mode) as file:
            size = file.seek(0, 2)
            if size < offset:
                data, offset = b"\xff" * (offset - size) + bytes(data), size
            file.seek(offset)
            if file.write(data) != len(data):
                raise OSError("the disk of %s is full" % self._path)
            sync(file)


def _count_sectors(path: str) -> int:
    """0 if there is no such folder. Files with other names, as a file manager's, don't count."""
    if not _exists(path):
        return 0
    try:
        names = os.listdir(path)
    except OSError as e:
        raise StoreError("the log %s must be a folder that can be read: %r" % (path, e))
    numbers = [int(name) for name in names if name.isdigit()]
    if names and sorted(numbers) != list(range(max(1, len(numbers)))):
        raise StoreError("%s is no whole log: give each node a folder of its own" % path)
    if not names:
        os.rmdir(path)
    return len(numbers)


def _create(path: str, sectors: int) -> int:
    """The folder appears with all its files at once, because their count is the ring's size."""
    unfinished = path + UNFINISHED
    try:
        if not _exists(unfinished):
            os.mkdir(unfinished)
    except OSError as e:
        raise StoreError(
            "the log %s can't be made: is its parent a folder that you can write to? %r" % (path, e)
        )
    for sector in range(sectors):
        open("%s/%d" % (unfinished, sector), "ab").close()
    sync_folder(unfinished)
    os.rename(unfinished, path)
    sync_folder(path + "/..")
    return sectors


def _exists(path: str) -> bool:
    try:
        os.stat(path)
    except OSError:
        return False
    return True
