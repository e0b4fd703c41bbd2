"""Creates and locks the folder of a log, as far as the operating system has calls for that.

A node creates its folder with mode 700, or puts the log into an existing one. It refuses a missing
parent, which may be a volume that isn't mounted.
"""

import os
import sys

from raft.interpreter import IS_CPYTHON, sync_folder
from raft.refusals import StoreError

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Any

PRIVATE, PRIVATE_FILE = 0o700, 0o600
PROBE = "/raft.probe"  # exists for a moment, to find out the type of the file system
EXCLUSIVE_NOW = 6  # LOCK_EX | LOCK_NB of flock(2)
WOULD_BLOCK = 35 if sys.platform == "darwin" else 11
WINDOWS_LOCK = "raft.lock"  # Windows can lock a file, but no folder
HAS_PAGE_CACHE = IS_CPYTHON or sys.platform in ("linux", "darwin")  # a computer, and no board

_os: "Any" = os  # type: ignore[explicit-any]  # its functions differ between the interpreters
_locked: set = set()  # the paths that this program has locked; a board has no other lock


def libc() -> "Any":  # type: ignore[explicit-any]
    """The C library on MicroPython's Unix port, and None elsewhere."""
    try:
        return __import__("ffi").open(None) if HAS_PAGE_CACHE and not IS_CPYTHON else None
    except (ImportError, OSError):
        return None


def exists(path: str) -> bool:
    try:
        os.stat(path)
    except OSError:
        return False
    return True


def refuse_boards_fat(path: str) -> None:
    """Raises StoreError if that folder is on a FAT in a board's own flash, and OSError.

    That flash is mounted at the root. Of a board's file systems, only FAT ignores the case.
    """
    if HAS_PAGE_CACHE or _os.statvfs(path)[:3] != _os.statvfs("/")[:3]:
        return
    folder = path.rstrip("/")
    open(folder + PROBE, "ab").close()
    is_fat = exists(folder + PROBE.upper())
    os.remove(folder + PROBE)
    if is_fat:
        raise StoreError(
            "a power cut can destroy the log %s, on a FAT in the board's flash: copy the board's "
            "files off, format it as littlefs, and copy them back" % path
        )


def create_private(path: str) -> None:
    """Create an empty file that only this user can read, unless it exists. Raises OSError."""
    if exists(path):
        return
    if IS_CPYTHON:
        _os.close(_os.open(path, _os.O_WRONLY | _os.O_CREAT, PRIVATE_FILE))
    elif library := libc():  # If this fails, so does the caller's `open`, with the reason.
        number = library.func("i", "creat", "si")(path, PRIVATE_FILE)
        if number >= 0:
            library.func("i", "close", "i")(number)


def make_folder(path: str) -> None:
    """Create a folder that only this user can read. One that exists is left as it is."""
    path = path.rstrip("/") or path  # FAT makes no folder whose name ends with a slash
    if exists(path):
        return
    try:
        if IS_CPYTHON:
            _os.mkdir(path, PRIVATE)
        elif not (library := libc()) or library.func("i", "mkdir", "si")(path, PRIVATE):
            os.mkdir(path)  # on a board, or to raise the reason
        sync_folder(path + "/..")
    except OSError as e:
        # Parents aren't created, because a missing one is often a volume that isn't mounted.
        raise StoreError("the log %s can't be made: can you write to its parent? %r" % (path, e))


class FolderLock:
    """Keeps other nodes out of a folder until `unlock_folder`, or until the process ends.

    Raises StoreError if the folder is in use. A file system that has no locks is used without.
    """

    def __init__(self, path: str) -> None:
        self._path = path = path.rstrip("/") or path
        self._handle: Any = None  # type: ignore[explicit-any]
        if path in _locked or self._is_refused():
            self._close_handle()
            raise StoreError("another node uses the log %s: give each node its own folder" % path)
        _locked.add(path)

    def unlock_folder(self) -> None:
        _locked.discard(self._path)
        self._close_handle()

    def _is_refused(self) -> bool:
        try:
            if IS_CPYTHON and sys.platform == "win32":
                self._handle = _os.open(self._path + "/" + WINDOWS_LOCK, _os.O_RDWR | _os.O_CREAT)
                msvcrt = __import__("msvcrt")
                msvcrt.locking(self._handle, msvcrt.LK_NBLCK, 1)
            elif IS_CPYTHON:
                self._handle = _os.open(self._path, _os.O_RDONLY)
                __import__("fcntl").flock(self._handle, EXCLUSIVE_NOW)
            elif library := libc():
                self._handle = open(self._path, "rb")  # noqa: SIM115 - it holds the lock
                if library.func("i", "flock", "ii")(self._handle.fileno(), EXCLUSIVE_NOW):
                    raise OSError(_os.errno())
        except OSError as e:
            return self._handle is not None and (e.errno == WOULD_BLOCK or sys.platform == "win32")
        return False

    def _close_handle(self) -> None:
        handle, self._handle = self._handle, None
        if isinstance(handle, int):
            _os.close(handle)
        elif handle:
            handle.close()
