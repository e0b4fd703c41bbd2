"""Mounts the archive with the node's code, so that an import never searches littlefs.

This file isn't linked. It is deployed as `board/__init__.mpy`, beside the archive, whose format is
in host_tools/toolchain/archive.py. The archive stays open, and its index stays in the flash.

The code stays in the heap, so its globals, arguments and attributes have names from MicroPython's
ROM. The `u` before a built-in module's name skips the search of `sys.path`.
"""

# mypy: ignore-errors
# The compiler knows `const`, and the import sets `__path__`.
# ruff: noqa: F821

import uio
from ubinascii import crc32
from ustruct import unpack

_ENOENT = const(2)
_FROM_END = const(2)
_SLOT_BYTES = const(12)
_SLOT_MASK = const(255)
_BUFFER_BYTES = const(128)  # as much as littlefs reads at a time
_FILE = const((0x8000, 0, 0, 0, 0, 0, 0, 0, 0, 0))
_FOLDER = const((0x4000, 0, 0, 0, 0, 0, 0, 0, 0, 0))


def callback(*args: object) -> object:
    """Does nothing. As `ilistdir` it shows an empty folder to an app that walks all files.

    `load` calls whatever has this name: on a running board, `make_room` of raft/heap_gate.py.
    """
    return iter(())


class Stream(uio.IOBase):
    """One file of the archive, of which the bytes from `start` to `stop` are still unread."""

    close = callback

    def readinto(self, buf: bytearray) -> int:
        # MicroPython switches threads only at jumps, so no other reader can move the position here.
        file.seek(self.start)
        size = file.readinto(buf, self.stop - self.start)
        self.start += size
        return size

    def ioctl(*args: object) -> int:
        """An import requests the size of its buffer. It ignores the result of closing."""
        return _BUFFER_BYTES


def stat(path: str) -> tuple:
    """Leads each import to NAME.mpy: NAME is reported as a file, and NAME.py as a folder.

    An import takes any exception here for a missing module, even a MemoryError or Ctrl-C. So this
    neither allocates nor jumps, and leaves the lookup to `load`.
    """
    return (_FILE, _FOLDER)[path.endswith(".py") + (path == "/")]


def load(path: str, *args: object) -> Stream:
    """Open that file for reading. Raises ImportError for a missing module, and else OSError."""
    wanted = crc32(path)
    file.seek(-_SLOT_BYTES * (1 + (wanted & _SLOT_MASK)), _FROM_END)
    stream = Stream()
    while True:
        found, stream.start, stream.stop = unpack("<III", file.read(_SLOT_BYTES))
        if not found:
            raise ImportError(path) if path.endswith(".mpy") else OSError(_ENOENT)
        if found == wanted:
            callback((stream.stop - stream.start) * path.endswith(".mpy"))
            return stream
        file.seek(-2 * _SLOT_BYTES, 1)


file = uio.open(__path__ + "/modules.bin", "rb")
__path__ = "/.raft/b"

# On MicroPython 1.22, `os.sync()` reads every mounted object as if it were a FAT volume, and calls
# a pointer in it. A tuple of eleven items has zeros where that looks; an instance would crash it.
__import__("uos").mount(
    __import__("ucollections").namedtuple("vfs", [
        "mount", "umount", "stat", "statvfs", "ilistdir",
        "open", "chdir", "mkdir", "rmdir", "remove", "rename",
    ])(
        callback, file.close, stat, stat, callback,
        load, load, load, load, load, load,
    ),
    "/.raft",
)  # fmt: skip
