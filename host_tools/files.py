"""Replaces a file in one step."""

import errno
import os
import shutil
from pathlib import Path

from host_tools import compat
from host_tools.raftlib import sync, sync_folder

# A folder that may only be written can't be synced, nor can those of some network shares.
CANNOT_SYNC = errno.EACCES, errno.EBADF, errno.EINVAL, errno.ENOTSUP


def write_whole(path: Path, data: bytes, private: bool = False) -> None:
    """Write all of the data durably, or leave the file as it is. Raises OSError.

    Several processes may write at once; the last one wins. A symbolic link is replaced itself.
    private: no other user can read any of the data. Otherwise an existing file keeps its mode.
    """
    new = path.with_name(f"{os.urandom(4).hex()}.{path.name}.new")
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
