"""Which files of a folder belong to an app."""

import hashlib
import os
from collections.abc import Collection, Iterable, Iterator
from contextlib import suppress
from pathlib import Path

from host_tools.config import tomlfile
from host_tools.toolchain.errors import BuildError

APPS = "apps"
LIB = "lib"
CODE = (".py", ".mpy")
MAX_ENTRIES = 4096  # files and folders that are looked at
# What goes along beside the modules that the app is seen to import. A board holds a data file three
# times: in two versions, and where the app reads it.
MAX_FILES = 128
MAX_BYTES = 448 * 1024
BLOCK_BYTES = 4096  # of a board's file system

# Left there by editors, installers and operating systems
CLUTTER = ("__pycache__", "node_modules", "Thumbs.db", "desktop.ini")
CLUTTER_ENDS = ("~", ".pyc", ".pyi", ".swp", ".dist-info", ".egg-info")
NOT_OF_APPS = ("pyvenv.cfg", "raft.flash")  # mark a virtual environment, and a desk node's state

PROJECT = ("raft", "board")
# No file can take the place of these modules: they are built in, or the node has loaded them.
FIXED = (
    *PROJECT, APPS, "__main__", "_thread", "asyncio", "btree", "builtins", "cmath", "esp", "esp32",
    "framebuf", "gc", "math", "micropython", "network", "sys", "uasyncio", "uctypes", "vfs",
)  # fmt: skip
# A file could, and the node would get it too. It may if it extends the built-in module, as those of
# micropython-lib do: they import it by its name with a `u`.
NODE_IMPORTS = (
    "array", "binascii", "cryptolib", "errno", "hashlib", "json", "machine", "os", "select",
    "socket", "struct", "time",
)  # fmt: skip

# firmware/board/app/launch.py
DATA_LIST = "raft-app.txt"
HASH_DIGITS = 16
FAILURE_FILE = "raft-failure.txt"  # firmware/board/supervision/failure.py
# The node's own, at the root of a board
RESERVED = (
    "main.py", "boot.py", "raft", "board", APPS, "versions", "rom", "raft-node.json", DATA_LIST,
    "raft-files.txt", "raft-files.new", FAILURE_FILE,
)  # fmt: skip


def files(folder: Path) -> dict[str, Path]:
    """All that may belong to an app there, by their relative paths. Raises BuildError."""
    found: dict[str, Path] = {}
    waiting, entries = [("", folder)], 0
    while waiting:
        prefix, place = waiting.pop()
        for path in _entries(place):
            entries += 1
            if entries > MAX_ENTRIES:
                raise BuildError(
                    f"{folder} has more than {MAX_ENTRIES} files and folders, too many for a "
                    "board: move out what the app doesn't need"
                )
            if path.is_file():
                found[prefix + path.name] = path
            elif path.is_dir() and _is_own_folder(path, place):
                waiting.append((f"{prefix}{path.name}/", path))
    return dict(sorted(found.items()))


def _entries(folder: Path) -> Iterator[Path]:
    try:
        with os.scandir(folder) as entries:
            for entry in entries:
                name = entry.name
                if name[0] != "." and name not in CLUTTER and not name.endswith(CLUTTER_ENDS):
                    yield Path(entry)
    except OSError as e:
        raise BuildError(f"{folder} can't be read ({e.strerror})") from e


def _is_own_folder(folder: Path, parent: Path) -> bool:
    is_loop = folder.is_symlink() and parent.resolve().is_relative_to(folder.resolve())
    return not is_loop and not any(os.path.exists(folder / name) for name in NOT_OF_APPS)


def read(path: Path) -> bytes:
    """Raises BuildError."""
    try:
        if path.stat().st_size > MAX_BYTES:
            raise BuildError(f"{path} has more than {MAX_BYTES >> 10} KB, too much for a board")
        return path.read_bytes()
    except OSError as e:
        raise BuildError(f"{path} can't be read ({e.strerror})") from e


def source(path: Path) -> bytes:
    """A Python file as MicroPython reads it, however an editor has saved it. Raises BuildError."""
    data = read(path)
    try:
        return tomlfile.read_text(path, "put it there", tomlfile.FileError).encode()
    except tomlfile.FileError as e:
        # MicroPython skips comments unread, so an old code page does no harm there.
        code = b"".join(line.partition(b"#")[0] for line in data.split(b"\n"))
        if b"\0" in data or code.decode(errors="ignore").encode() != code:
            raise BuildError(str(e)) from e
        return data


def source_id(main: Path, options: object) -> str:
    """Identifies an app's code and common options on every kind of board. Raises BuildError.

    It is a hash of the app's name, a colon, and a hash of the rest.
    """
    digest = hashlib.sha256(repr(options).encode())
    for path, file in files(main.parent).items():
        if path.endswith(CODE):
            with suppress(BuildError):  # The build reports that, if the app needs the file.
                digest.update(source(file) if path.endswith(".py") else read(file))
    return f"{hashlib.sha256(main.stem.encode()).hexdigest()[:4]}:{digest.hexdigest()[:6]}"


def too_many(sizes: dict[str, int], needed: Collection[str]) -> list[str]:
    """The files to leave out, largest first, for the rest to be within MAX_FILES and MAX_BYTES.

    sizes: bytes, by path. needed: those that go last.
    """
    blocks = {path: -(-size // BLOCK_BYTES) for path, size in sizes.items()}
    total = sum(blocks.values())
    left_out: list[str] = []
    for path in sorted(sizes, key=lambda path: (path in needed, -sizes[path], path)):
        if total * BLOCK_BYTES <= MAX_BYTES and len(sizes) - len(left_out) <= MAX_FILES:
            break
        total -= blocks[path]
        left_out.append(path)
    return left_out


def data_list(entries: Iterable[tuple[bytes, str, str]]) -> bytes:
    """DATA_LIST of data files, each given as (contents, where it lies, where the app reads it)."""
    lines = [
        f"{hashlib.sha256(data).hexdigest()[:HASH_DIGITS]}\t{place}\t{target}\n"
        for data, place, target in entries
    ]
    return "".join(lines).encode()


def listed(paths: Collection[str], most: int = 3) -> str:
    """A few of them, for a message."""
    more = f" and {len(paths) - most} more" if len(paths) > most else ""
    return ", ".join(sorted(paths)[:most]) + more
