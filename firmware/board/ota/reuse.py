"""Fills the folder of a new version with the files that the board has already.

The folder keeps what it had from the version before the last, so most of it is right as it is.
Loaded while a new version comes (update.py). The functions are generators, which yield after each
piece of work.
"""

import io  # for `open`: the built-in one may be an app's (board/app/app_files.py)
import os
from binascii import crc32
from hashlib import sha256

from board.versions import FAILURE

# In that folder. Both have a line for each file, sorted by path: its hash, a tab and its path.
LIST = "raft-list.new"  # of the version that comes
WHOLE_LIST = "raft-list.txt"  # the same, from when the folder is whole until it is changed again
HASH_DIGITS = 32
ARCHIVE = "board/modules.bin"
CONFIG = "raft-node.json"  # It begins with the hash of the archive that came with it.
FOLDER_TYPE = 0x4000  # of `os.ilistdir`
BLOCK_BYTES, SMALL_BLOCKS = 4096, 4  # A small update copies at most so many blocks.
SMALL = (1 << 30) - 1  # such numbers take no heap


def fill(there: str, here: str, root: str, piece, missing: bytearray, is_small: bool):
    """Make the folder `there` hold what its list names, and nothing else.

    here: the folder of the version that runs. piece: a buffer. missing: gets a byte for each line
    of the list, 1 if that file has to be sent. is_small: copy only a few short files.
    """
    # The root comes later in sys.path. If the firmware that came by cable is the same, it serves.
    is_shared = True
    for digest, path in _listed(there + LIST):
        if is_shared and _is_firmware(path):
            is_shared = yield from _version_has(root, path, digest, piece)
    was_whole, blocks = _exists(there + WHOLE_LIST), 0
    kept, is_tidy = _compared(there, is_shared)
    for name in WHOLE_LIST, FAILURE:
        if _exists(there + name):
            os.remove(there + name)
    if not is_tidy:
        wanted = {_number(there + LIST)}
        for _, path in _listed(there + LIST):
            if not (is_shared and _is_firmware(path)):
                wanted.add(_number(there + path))
        yield from _prune(there, wanted)
    for digest, path in _listed(there + LIST):
        is_there = kept[len(missing)] or is_shared and _is_firmware(path)
        if not is_there and (path != ARCHIVE or not (is_small or was_whole)):
            is_there = yield from _has(there + path, digest, piece)
        for source in (here, root) if here != root else (here,):
            if not is_there and (yield from _version_has(source, path, digest, piece)):
                blocks += os.stat(source + path)[6] // BLOCK_BYTES + 1
                if is_small and blocks > SMALL_BLOCKS:
                    break
                yield from _copy(source + path, there + path, piece)
                is_there = yield from _has(there + path, digest, piece)
        missing.append(0 if is_there else 1)


def seal(there: str) -> None:
    """All files of the list are there."""
    if _exists(there + LIST):
        os.rename(there + LIST, there + WHOLE_LIST)


def _compared(there: str, is_shared: bool):
    """(a byte for each file of the new list: 1 if it is there; whether no other file is there)

    By the list of what the folder holds: to open a file takes hundreds of reads of the flash. An
    app may have changed its data files, so only code counts as being there.
    """
    has_firmware = _exists(there + "board")
    is_tidy = _exists(there + WHOLE_LIST)
    kept = bytearray()
    with io.open(there + WHOLE_LIST if is_tidy else there + LIST, "rb") as file:
        old = file.readline() if is_tidy else b""
        for digest, path in _listed(there + LIST):
            while old and old[HASH_DIGITS + 1 : -1] < path.encode():
                is_tidy = False  # the new version doesn't have that file
                old = file.readline()
            is_same = old == ("%s\t%s\n" % (digest, path)).encode()
            is_code = has_firmware if _is_firmware(path) else path.endswith(".mpy")
            kept.append(1 if is_same and is_code else 0)
            if old[HASH_DIGITS + 1 : -1] == path.encode():
                old = file.readline()
    return kept, is_tidy and not old and not (is_shared and has_firmware)


def _exists(path: str) -> bool:
    try:
        os.stat(path)
    except OSError:
        return False
    return True


def create(path: str):
    """The file, empty and open for writing, with the folders that it needs."""
    try:
        return io.open(path, "wb")
    except OSError:
        folders = path.split("/")
    for i in range(1, len(folders)):
        try:
            os.mkdir("/".join(folders[:i]))
        except OSError:
            pass  # it exists; for any other cause the file can't be opened either
    return io.open(path, "wb")


def _listed(path: str):
    with io.open(path, "rb") as file:
        for line in file:
            yield line[:-1].decode().split("\t")


def _is_firmware(path: str) -> bool:
    return path.startswith("raft/") or path.startswith("board/")


def _number(path: str) -> int:
    return crc32(path.encode()) & SMALL


def _version_has(folder: str, path: str, digest: str, piece):
    """As `_has`, for a whole version. Its archive isn't read, because that takes seconds."""
    if path != ARCHIVE:
        return (yield from _has(folder + path, digest, piece))
    try:
        with io.open(folder + CONFIG, "rb") as file:
            return digest.encode() in file.read(2 * HASH_DIGITS) and _exists(folder + path)
    except OSError:
        return False


def _has(path: str, digest: str, piece):
    """Returns whether there is such a file with that hash."""
    found = sha256()
    try:
        with io.open(path, "rb") as file:
            size = len(piece)
            while size == len(piece):
                size = file.readinto(piece)
                found.update(memoryview(piece)[:size])
                yield
    except OSError:
        return False
    return found.digest().hex()[:HASH_DIGITS] == digest


def _copy(source: str, target: str, piece):
    with io.open(source, "rb") as old, create(target) as new:
        size = len(piece)
        while size == len(piece):
            size = old.readinto(piece)
            new.write(memoryview(piece)[:size])
            yield


def _prune(folder: str, wanted):
    """Remove the other files, and empty folders, which would hide modules. Returns what is left."""
    left = 0
    # A list, because littlefs skips entries of a folder that changes while it is read
    for entry in list(os.ilistdir(folder[:-1])):  # type: ignore[attr-defined, unused-ignore]
        path = folder + entry[0]
        if entry[1] == FOLDER_TYPE:
            if (yield from _prune(path + "/", wanted)):
                left += 1
            else:
                os.rmdir(path)
        elif _number(path) in wanted:
            left += 1
        else:
            os.remove(path)
            yield
    return left


def cleared(folder):
    """Remove one file that lies there, or an empty folder; whether there was one."""
    try:
        entries = os.ilistdir(folder[:-1])  # type: ignore[attr-defined, unused-ignore]
        for name, kind, *_ in entries:
            if kind != FOLDER_TYPE:
                os.remove(folder + name)
            else:
                cleared(folder + name + "/")
            return True
        os.rmdir(folder[:-1])
    except OSError:
        return False
    return True
