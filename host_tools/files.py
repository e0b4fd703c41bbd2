"""Writes the files and folders of raftctl, so that no other user can read them at any moment.

Only sources that are meant for version control, such as cluster.toml, are written otherwise.
"""

import errno
import os
import shutil
import stat
from contextlib import suppress
from pathlib import Path
from typing import IO, Any

from host_tools import compat
from host_tools.raftlib import sync, sync_folder

# A folder that may only be written can't be synced, nor can those of some network shares.
CANNOT_SYNC = errno.EACCES, errno.EBADF, errno.EINVAL, errno.ENOTSUP
MAX_STEM = 48  # characters of a name in that of its temporary file, which has a limit too


def write_whole(path: Path, data: bytes, private: bool = True) -> None:
    """Write all of the data durably, or leave the file as it is. Raises OSError.

    Several processes may write at once; the last one wins. A symbolic link is replaced itself.
    private: False for a source, which keeps its mode, or gets the usual one.
    """
    new = path.with_name(f"{os.urandom(4).hex()}.{path.name[:MAX_STEM]}.new")
    try:
        with open(compat.create_private(new), "wb") if private else new.open("xb") as file:
            # A file system without modes shows the same for all files, and may refuse a chmod.
            if not private and path.is_file() and path.stat().st_mode != new.stat().st_mode:
                shutil.copymode(path, new)
            file.write(data)
            sync(file)
        compat.replace(new, path)
    finally:
        new.unlink(missing_ok=True)
    try:
        sync_folder(path.parent)
    except OSError as e:
        if e.errno not in CANNOT_SYNC:
            raise


def write_output(path: Path, data: bytes) -> None:
    """Like `write_whole`, for a path that a user names: it may be a link, a pipe or a device."""
    if path.exists() and not path.is_file():
        path.write_bytes(data)
    else:
        write_whole(path.resolve(), data)


def append(path: Path, data: bytes) -> None:
    """Add to a file, which may be new. Raises OSError."""
    with suppress(FileExistsError):
        os.close(compat.create_private(path))
    with path.open("ab") as file:
        restrict(file)
        file.write(data)


def restrict(stream: IO[Any]) -> None:
    """Take all access from other users, if the stream is a regular file that has modes."""
    with suppress(OSError):
        mode = os.fstat(stream.fileno()).st_mode
        if not compat.IS_WINDOWS and stat.S_ISREG(mode):
            os.chmod(stream.fileno(), mode & stat.S_IRWXU)


def make_folder(folder: Path) -> None:
    """Create the folder and its missing parents. Those that exist keep their modes."""
    for one in (*reversed(folder.parents), folder):
        if not one.is_dir():
            one.mkdir(stat.S_IRWXU, exist_ok=True)
