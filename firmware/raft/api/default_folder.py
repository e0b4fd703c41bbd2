"""Finds the log of a node that has no `device`, whatever the working directory is.

A node that misses its log starts with an empty one, and a majority of those found a new cluster.
So a log can be found in two ways. It is made in the working directory, which outlasts the code in
a container or a release's folder. A pointer beside the program leads there from any other.
"""

import os
import sys
from binascii import crc32, hexlify
from hashlib import sha256

from raft.config import ConfigError
from raft.interpreter import IS_CPYTHON, sync, sync_folder
from raft.refusals import StoreError
from raft.storage.files import LOCAL_FLASH
from raft.storage.folder import HAS_PAGE_CACHE, create_private, exists, make_folder

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Any

POINTER = ".path"  # after a log's default name (manual/storage.md)
# Folders of installed programs, which an upgrade replaces
INSTALLED_IN, INSTALLED_UNDER = ("bin", "sbin", "Scripts"), "-packages/"
REMEDY = "start it in the folder that has its log, or give it device="

_os: "Any" = os  # type: ignore[explicit-any]  # its functions differ between the interpreters


def default_folder(node_id: int, cluster: str, key: bytes, config_folder: str) -> str:
    """The log's path. config_folder: that of raft-node.json, if the node is made from one.

    Raises ConfigError, StoreError, OSError.
    """
    if exists(LOCAL_FLASH):
        raise ConfigError("this folder has a log of raftctl's: run it with `raftctl node`")
    name = "/raft-log-%d" % node_id
    here = os.getcwd().rstrip("/") + name
    if config_folder or not HAS_PAGE_CACHE:  # A board's is at its root.
        return here if exists(here) else config_folder.rstrip("/") + name
    places = [home + name for home in _homes(cluster)]
    tag = hexlify(sha256(b"raft log" + key).digest()[:4]).decode()
    for place in places[::-1]:  # The last may be one user's only.
        if exists(place) or exists(place + POINTER):
            return _known(place, here, tag)
    path = _made([here] + places)
    for place in places:
        if _point(place, path, tag):
            break
    return path


def _known(place: str, here: str, tag: str) -> str:
    """The log of a program that has had one. A log in the working directory goes first."""
    old_tag, path = tag, ""
    if exists(place + POINTER):
        with open(place + POINTER, "rb") as file:
            old_tag, _, path = file.read(4096).decode().partition(" ")
    is_beside = exists(place) or not path
    path = place if is_beside else path
    if exists(here) or path == here:
        if old_tag != tag if path == here else not exists(path):
            _point(place, here, tag)
        return here
    if not (is_beside or exists(path)):
        raise StoreError(
            "this program's log %s is gone: %s. To begin with an empty one, delete %s"
            % (path, REMEDY, place + POINTER)
        )
    if old_tag != tag and exists(path):  # as when one script runs a cluster and a test of it
        raise StoreError("this program's log %s was used with another key: %s" % (path, REMEDY))
    return path


def _made(paths: list) -> str:
    """The first of these that is a folder, or can be made one."""
    for path in paths:
        try:
            _make_with_parents(path)
            return path
        except (OSError, StoreError):
            pass
    raise StoreError("the log %s can't be made: give the node device=" % paths[0])


def _homes(cluster: str) -> list:
    """The folders that belong to this program, in which its pointer may be."""
    script = _script().replace(_os.sep, "/")
    folder, _, name = script.rpartition("/")
    is_installed = folder.rpartition("/")[2] in INSTALLED_IN or INSTALLED_UNDER in script
    is_installed |= hasattr(sys, "frozen")  # PyInstaller unpacks it anew at each start.
    homes = [folder] if script and not is_installed else []
    user = _os.path.expanduser("~") if IS_CPYTHON else os.getenv("HOME")
    if user and user != "~":
        if INSTALLED_UNDER in script or not is_installed:
            name = script.rpartition(INSTALLED_UNDER)[2]
        label = "".join([c if c.isalpha() or c.isdigit() else "-" for c in cluster])
        # Not by XDG_STATE_HOME, which a terminal may have and cron lack.
        homes.append(
            "%s/.local/state/raft/%s-%08x" % (user.rstrip("/"), label, crc32(name.encode()))
        )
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


def _point(place: str, path: str, tag: str) -> bool:
    """Whether the pointer could be written. A log beside it has no path, so both can move."""
    folder, new = place.rpartition("/")[0], place + POINTER + ".new"
    data = ("%s %s" % (tag, "" if path == place else path)).encode()
    try:
        _make_with_parents(folder)
        create_private(new)
        with open(new, "wb") as file:
            if file.write(data) != len(data):
                return False
            sync(file)
        getattr(os, "replace", os.rename)(new, place + POINTER)  # Windows' rename won't overwrite.
        sync_folder(folder + "/")
    except (OSError, StoreError):
        return False
    return True
