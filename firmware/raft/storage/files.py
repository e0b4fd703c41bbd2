"""A block device for the log, in a folder of any file system (manual/library.md).

Each sector is a file, and whatever lies beyond its end reads as erased. The layout suits littlefs,
which copies all of a file that follows the place of a write, and pauses for seconds to compact a
folder that has many files. So sector 19 is the file `2/3`.
"""

import os

from raft.interpreter import sync, sync_folder
from raft.refusals import StoreError
from raft.storage.sector import SECTOR_BYTES

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Any

COUNT, SIZE, ERASE = 4, 5, 6  # operations of `ioctl`
GROUP = 8  # sectors in one subfolder
UNFINISHED = ".new"  # behind the folder's name, until it has all its files


class FileDevice:
    """Has the methods that store.py names. A write is durable when it returns.

    path: of the folder. sectors: that it gets at least, if it is new or empty.
    Raises OSError, StoreError.
    """

    def __init__(self, path: str, sectors: int) -> None:
        self.path = path = path.rstrip("/")
        self._sectors = GROUP * (_count_groups(path) or _create(path, -(-sectors // GROUP)))
        # To open a file takes littlefs hundreds of reads, so the last one stays open.
        self._sector = -1
        self._file: Any = None

    def ioctl(self, operation: int, sector: int) -> int:
        try:
            if operation == ERASE and self._opened(sector).seek(0, 2):
                self.close()
                with open(self._name(sector), "wb") as file:
                    sync(file)
        except OSError as e:
            raise self._unwritable(e)
        return {COUNT: self._sectors, SIZE: SECTOR_BYTES}.get(operation, 0)

    def readblocks(self, sector: int, buffer, offset: int = 0) -> None:
        file = self._opened(sector)
        # FAT extends a file at a seek past its end, with whatever the card held before.
        file.seek(min(offset, file.seek(0, 2)))
        data = file.read(len(buffer))
        buffer[:] = data + b"\xff" * (len(buffer) - len(data))

    def writeblocks(self, sector: int, buffer, offset: int = 0) -> None:
        file = self._opened(sector)
        try:
            start = min(offset, file.seek(0, 2))
            data = b"\xff" * (offset - start) + bytes(buffer)
            file.seek(start)
            if file.write(data) != len(data):
                raise OSError("a write was cut short")
            sync(file)
        except OSError as e:
            raise self._unwritable(e)

    def close(self) -> None:
        """The next call opens a file again."""
        file, self._file, self._sector = self._file, None, -1
        try:
            if file:
                file.close()
        except OSError:
            pass  # only after a write that has failed, and raised

    def _unwritable(self, error: OSError) -> StoreError:
        """The store would take an OSError for a worn sector, and go on to the next."""
        return StoreError("the log %s can't be written: is its disk full? %r" % (self.path, error))

    def _opened(self, sector: int):
        if sector != self._sector:
            self.close()
            try:
                self._file = open(self._name(sector), "r+b")  # noqa: SIM115 - see `close`
            except OSError as e:
                raise StoreError("the log %s can't be opened for writing: %r" % (self.path, e))
            self._sector = sector
        return self._file

    def _name(self, sector: int) -> str:
        return "%s/%d/%d" % (self.path, sector // GROUP, sector % GROUP)


def _count_groups(path: str) -> int:
    """0 if there is no such folder, or it was empty."""
    if not _exists(path):
        return 0
    if not _names(path):
        os.rmdir(path)
        return 0
    groups = _count(path)
    if not groups or any([_count("%s/%d" % (path, group)) != GROUP for group in range(groups)]):
        raise StoreError("%s is no whole log: it is another folder, or has lost files" % path)
    return groups


def _count(path: str) -> int:
    """Of the names 0, 1, ... there; 0 if there is a gap. Others, as a file manager's, may exist."""
    numbers = sorted([int(name) for name in _names(path) if name.isdigit()])
    return len(numbers) if numbers == list(range(len(numbers))) else 0


def _names(path: str) -> list:
    try:
        return os.listdir(path)
    except OSError as e:
        raise StoreError("%s, of the log, must be a folder that can be read: %r" % (path, e))


def _create(path: str, groups: int) -> int:
    """The folder appears with all its files at once, because their count is the ring's size."""
    unfinished = path + UNFINISHED
    folders = ["%s/%d" % (unfinished, group) for group in range(groups)]
    try:
        for folder in [unfinished] + folders:
            if not _exists(folder):
                os.mkdir(folder)
    except OSError as e:
        raise StoreError("the log %s can't be made: can you write to its parent? %r" % (path, e))
    for folder in folders:
        for number in range(GROUP):
            open("%s/%d" % (folder, number), "ab").close()
        sync_folder(folder)
    sync_folder(unfinished)
    os.rename(unfinished, path)
    sync_folder(path + "/..")
    return _count(path)


def _exists(path: str) -> bool:
    try:
        os.stat(path)
    except OSError:
        return False
    return True
