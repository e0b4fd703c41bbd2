"""Finds the log of a node that has no `device`, whatever the working directory is.

A node that misses its log starts with an empty one, and a majority of those found a new cluster.
"""

import os
import sys
from binascii import crc32

from raft.config import ConfigError
from raft.interpreter import IS_CPYTHON, sync, sync_folder
from raft.refusals import StoreError
from raft.storage.files import LOCAL_FLASH
from raft.storage.folder import HAS_PAGE_CACHE, create_private, exists, make_folder

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Any

POINTER = ".path"  # after a log's default name: a file with the path of a log that is elsewhere
# Folders of installed programs, which an upgrade replaces
INSTALLED_IN, INSTALLED_UNDER = ("bin", "sbin", "Scripts"), "-packages/"

_os: "Any" = os  # type: ignore[explicit-any]  # its functions differ between the interpreters


def default_folder(node_id: int, cluster: str, config_folder: str) -> str:
    """The log's path. config_folder: that of raft-node.json, if the node is made from one.

    A log in the working directory goes first, and its place is recorded for starts elsewhere.
    Raises ConfigError, StoreError, OSError.
    """
    if LOCAL_FLASH in os.listdir():
        raise ConfigError("this folder has a log of raftctl's: run it with `raftctl node`")
    name = "/raft-log-%d" % node_id
    here = os.getcwd().rstrip("/") + name
    homes = [config_folder.rstrip("/")] if config_folder else _homes(cluster)
    for path in [home + name for home in homes[::-1]]:  # The last may be one user's only.
        if exists(path) or exists(path + POINTER):
            return here if exists(here) else path if exists(path) else _pointed_at(path)
    error: Exception = ConfigError("this program has no folder for its log: give it device=")
    for home in homes:
        try:
            _make_with_parents(home)
            if exists(here):
                _point(home + name, here)
                return here
            make_folder(home + name)
            return home + name
        except (OSError, StoreError) as e:
            error = e
    if exists(here):
        return here
    raise error


def _homes(cluster: str) -> list:
    """The folders that may hold the log. A new one goes into the first that can be written."""
    if not HAS_PAGE_CACHE:
        return [""]  # a board's root
    script = _script().replace(_os.sep, "/")
    folder = script.rpartition("/")[0]
    is_installed = folder.rpartition("/")[2] in INSTALLED_IN or INSTALLED_UNDER in script
    is_installed |= hasattr(sys, "frozen")  # PyInstaller unpacks it anew at each start.
    homes = [folder] if script and not is_installed else []
    user = _os.path.expanduser("~") if IS_CPYTHON else os.getenv("HOME")
    if user and user != "~":
        # Not by XDG_STATE_HOME, which a terminal may have and cron lack.
        program = crc32(script.rpartition("/")[2].encode() if is_installed else script.encode())
        label = "".join([c if c.isalpha() or c.isdigit() else "-" for c in cluster])
        homes.append("%s/.local/state/raft/%s-%08x" % (user.rstrip("/"), label, program))
    return homes


def _script() -> str:
    """The absolute path of the main program; empty at a prompt."""
    path = getattr(__import__("__main__"), "__file__", "")
    if IS_CPYTHON:
        return _os.path.realpath(path) if path and _os.path.isabs(path) else ""
    # MicroPython keeps the path as it was typed, but has put the real folder into `sys.path`.
    name = "/" + path.rpartition("/")[2]
    found = [at + name for at in sys.path if path and at[:1] == "/" and exists(at + name)]
    return found[0] if found else ""


def _make_with_parents(folder: str) -> None:
    if "/" in folder and not exists(folder):
        _make_with_parents(folder.rpartition("/")[0])
        make_folder(folder)


def _point(path: str, target: str) -> None:
    new, data = path + POINTER + ".new", target.encode()
    create_private(new)
    with open(new, "wb") as file:
        if file.write(data) != len(data):
            raise OSError("a write was cut short")
        sync(file)
    os.rename(new, path + POINTER)
    sync_folder(path.rpartition("/")[0] + "/")


def _pointed_at(path: str) -> str:
    with open(path + POINTER, "rb") as file:
        return file.read(4096).decode()
