"""Finds the log of a node that has no `device`, whatever the working directory is.

A node that misses its log starts with an empty one, and a majority of those found a new cluster.
So a log can be found in two ways. It is made in the working directory, which outlasts the code in
a container or a release's folder. A pointer beside the program leads there from any other, if it
names exactly one log that this program has used with this key. Any doubt is a refusal.
"""

import json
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
MAX_LOGS = 8  # in a pointer

_os: "Any" = os  # type: ignore[explicit-any]  # its functions differ between the interpreters


def default_folder(node_id: int, cluster: str, keys: list, config_folder: str) -> str:
    """The log's path. config_folder: that of raft-node.json, if the node is made from one.

    Raises ConfigError, StoreError.
    """
    if exists(LOCAL_FLASH):
        raise ConfigError("this folder has a log of raftctl's: run it with `raftctl node`")
    name = "/raft-log-%d" % node_id
    path = here = os.getcwd().rstrip("/") + name
    if config_folder or not HAS_PAGE_CACHE:  # A board's is at its root.
        return here if exists(here) else config_folder.rstrip("/") + name
    pointers = [Pointer(home + name, program) for home, program in _homes(cluster)]
    tags = [hexlify(sha256(b"raft log" + key.encode()).digest()[:4]).decode() for key in keys]
    try:
        if not exists(here):
            path = _found(pointers, tags, here)
            make_folder(path)
    except (OSError, ValueError) as e:
        raise StoreError("no log can be found or made at %s (%r): give device=" % (path, e))
    any(pointer.add(path, tags[0]) for pointer in pointers)
    return path


def _found(pointers: list, tags: list, here: str) -> str:
    """The log for a start in a directory that has none; `here` for a new one."""
    own, doubts, was_here = set(), [], False
    for pointer in pointers:
        for path, has_key, is_own in pointer.logs(tags):
            was_here |= path == here
            if has_key and is_own and exists(path):
                own.add(path)
            if has_key or is_own:
                why = "was used with another key" if is_own else "belongs to another script"
                why = "is one of several" if path in own else why if exists(path) else "is gone"
                doubts.append(("%s %s" % (path, why), pointer.file))
    if len(own) == 1:
        return own.pop()
    if was_here and not own:  # Its only log was deleted in order to begin anew.
        return here
    if doubts:
        raise StoreError(
            "this directory has no log, and %s. Start the program where its log is, or give it "
            "device=. To begin with an empty log, delete %s"
            % ("; ".join([text for text, _ in doubts]), doubts[0][1])
        )
    return here


class Pointer:
    """The file that lists a program's logs. beside: the path of a log in the same folder."""

    def __init__(self, beside: str, program: str) -> None:
        self.file = beside + POINTER
        self._beside = beside
        self._program = program

    def logs(self, tags: list) -> list:
        """Each as (path, whether it was used with one of those keys, and by this program)."""
        rows = self._read()
        if exists(self._beside) and all(path for path, _, _ in rows):  # as 0.8.0 leaves it
            rows.append(self._row(self._beside, tags[0]))
        return [
            (path or self._beside, tag in tags, program == self._row(path or self._beside, "")[2])
            for path, tag, program in rows
        ]

    def add(self, path: str, tag: str) -> bool:
        """Whether the file could be written. It forgets the logs that are gone."""
        folder, new, row = self.file.rpartition("/")[0], self.file + ".new", self._row(path, tag)
        try:
            rows = self._read()
            if row in rows:
                return True
            rows = [old for old in rows if old[::2] != row[::2] and exists(old[0] or self._beside)]
            data = json.dumps(([row] + rows)[:MAX_LOGS]).encode()
            _make_with_parents(folder)
            create_private(new)
            with open(new, "wb") as file:
                if file.write(data) != len(data):
                    return False
                sync(file)
            getattr(os, "replace", os.rename)(new, self.file)  # Windows' rename won't overwrite.
            sync_folder(folder + "/")
        except (OSError, ValueError, StoreError):
            return False
        return True

    def _row(self, path: str, tag: str) -> list:
        """A log beside the program moves with it, so its row names no folder."""
        if path == self._beside:
            return ["", tag, self._program.rpartition("/")[2]]
        return [path, tag, self._program]

    def _read(self) -> list:
        if not exists(self.file):
            return []
        with open(self.file, "rb") as file:
            return list(json.load(file))


def _homes(cluster: str) -> list:
    """The folders in which this program's pointer may be, each with its name for the program."""
    script = _script().replace(_os.sep, "/")
    folder, _, name = script.rpartition("/")
    is_installed = folder.rpartition("/")[2] in INSTALLED_IN or INSTALLED_UNDER in script
    is_installed |= hasattr(sys, "frozen")  # PyInstaller unpacks it anew at each start.
    homes = [(folder, script)] if script and not is_installed else []
    user = _os.path.expanduser("~") if IS_CPYTHON else os.getenv("HOME")
    if user and user != "~":
        if INSTALLED_UNDER in script or not is_installed:
            name = script.rpartition(INSTALLED_UNDER)[2]
        label = "".join([c if c.isalpha() or c.isdigit() else "-" for c in cluster])
        # Not by XDG_STATE_HOME, which a terminal may have and cron lack.
        home = "%s/.local/state/raft/%s-%08x" % (user.rstrip("/"), label, crc32(name.encode()))
        homes.append((home, ""))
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
