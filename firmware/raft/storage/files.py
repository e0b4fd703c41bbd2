"""A block device for the log, in a folder of any file system (manual/library.md).

Each sector is a file that has its full size from the start. So a write needs no new space, and a
short file is never the result of a power cut. The layout suits littlefs, which copies all of a file
that follows the place of a write, and pauses for seconds to compact a folder that has many files.
So sector 19 is the file `2/3`.
"""

import os

from raft.interpreter import sync, sync_folder
from raft.refusals import StoreError
from raft.storage.folder import HAS_PAGE_CACHE, create_private, exists, make_folder
from raft.storage.last_write import LastWrite
from raft.storage.sector import SECTOR_BYTES

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Any

COUNT, SIZE, ERASE = 4, 5, 6  # operations of `ioctl`
CHECKED_FILES = 128  # at most, by one call of `check_files`
GROUP = 8  # sectors in one subfolder
UNFINISHED = "raft.unfinished"  # this file is in the folder until all sectors are
OWNER_FILE = "owner.json"  # see standalone/log_owner.py
LOCAL_FLASH = "raft.flash"  # the log of a node that `raftctl node` runs
ERASED = b"\xff" * SECTOR_BYTES


class FileDevice:
    """Has the methods that store.py names. A write is durable when it returns.

    path: of the folder. sectors: that it gets at least, if it has no log yet.
    is_new: whether the log was created now. Raises OSError, StoreError.
    """

    def __init__(self, path: str, sectors: int) -> None:
        self.path = path = path.rstrip("/")
        make_folder(path or "/")
        self.is_new = not _has_log(path)
        if self.is_new:
            try:
                _create(path, -(-sectors // GROUP))
            except OSError as e:
                raise self._unwritable(e)
        self._sectors = GROUP * _count_groups(path)
        # To open a file takes littlefs hundreds of reads, so the last one stays open.
        self._sector = -1
        self._file: Any = None
        self._last_write = LastWrite()
        self._checked = 0  # the sector that `check_files` has reached

    def ioctl(self, operation: int, sector: int) -> int:
        if operation == ERASE:
            self.writeblocks(sector, ERASED)
        return {COUNT: self._sectors, SIZE: SECTOR_BYTES}.get(operation, 0)

    def readblocks(self, sector: int, buffer, offset: int = 0) -> None:
        file = self._opened(sector)
        try:
            # FAT extends a file at a seek past its end, with whatever the card held before.
            file.seek(min(offset, file.seek(0, 2)))
            data = file.read(len(buffer))
        except OSError as e:
            raise StoreError("the log %s can't be read: check its disk: %r" % (self.path, e))
        buffer[:] = data + b"\xff" * (len(buffer) - len(data))

    def writeblocks(self, sector: int, buffer, offset: int = 0) -> None:
        self._last_write.check()
        file = self._opened(sector)
        try:
            start = min(offset, file.seek(0, 2))
            data = b"\xff" * (offset - start) + bytes(buffer)
            file.seek(start)
            if file.write(data) != len(data):
                raise OSError("a write was cut short")
            sync(file)
            if HAS_PAGE_CACHE:
                self._last_write.record(self._name(sector), start, data)
            else:  # To open a file again takes a board too long, and nothing else replaces one.
                os.stat(self._name(sector))
        except OSError as e:
            raise self._unwritable(e)

    def rewrite(self, sector: int) -> None:
        """Write what the sector holds once more (last_write.py)."""
        data = bytearray(SECTOR_BYTES)
        self.readblocks(sector, data)
        self.writeblocks(sector, data)

    def check_files(self) -> None:
        """Raises StoreError if a start wouldn't find the log. A large one takes several calls."""
        self._last_write.check()
        for _ in range(min(self._sectors, CHECKED_FILES)):
            self._checked = (self._checked + 1) % self._sectors
            name = self._name(self._checked)
            try:
                if os.stat(name)[6] < SECTOR_BYTES:
                    raise OSError("it has become shorter")
            except OSError as e:
                raise StoreError("%s was deleted or replaced while its node ran: %r" % (name, e))

    def short_files(self) -> list:
        """(sector, size) of each file that lacks its end. Raises StoreError if one is read-only."""
        sizes = [self._opened(sector).seek(0, 2) for sector in range(self._sectors)]
        return [(sector, size) for sector, size in enumerate(sizes) if size < SECTOR_BYTES]

    def extend_files(self) -> None:
        for sector, size in self.short_files():
            self.writeblocks(sector, ERASED[size:], size)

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
        return StoreError(
            "the log %s can't be written: is its disk full, or read-only, or the folder gone? %r"
            % (self.path, error)
        )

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


def _has_log(path: str) -> bool:
    """Whether any part of a log is there. Other files, such as `lost+found`, are ignored."""
    names = _names(path)
    if OWNER_FILE in names:
        return True
    if UNFINISHED in names:
        return False
    if any([name.isdigit() for name in names]):
        return True
    # The node would start with an empty log beside the one that was probably meant.
    if LOCAL_FLASH in names:
        raise StoreError("%s has a log of raftctl's: run it with `raftctl node`" % path)
    for name in names:
        if exists("%s/%s/0/0" % (path, name)):
            raise StoreError("%s is no whole log, but has one in %s: name that" % (path, name))
    return False


def _count_groups(path: str) -> int:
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
        return os.listdir(path or "/")
    except OSError as e:
        raise StoreError("%s, of the log, must be a folder that can be read: %r" % (path, e))


def _create(path: str, groups: int) -> None:
    """The folder is filled in place, because a mount point or a link can't be replaced."""
    marker = "%s/%s" % (path, UNFINISHED)
    create_private(marker)
    open(marker, "ab").close()
    sync_folder(path + "/")
    for group in range(max(groups, _count(path))):  # an interrupted attempt may have had more
        folder = "%s/%d" % (path, group)
        make_folder(folder)
        for number in range(GROUP):
            create_private("%s/%d" % (folder, number))
            with open("%s/%d" % (folder, number), "wb") as file:
                if file.write(ERASED) != SECTOR_BYTES:
                    raise OSError("a write was cut short")
                sync(file)
        sync_folder(folder)
    os.remove(marker)
    sync_folder(path + "/")
