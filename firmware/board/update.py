"""Takes in a new version of all that was deployed, while the node goes on. Loaded for that time.

An order is what stands behind the byte UPDATE in an ADMIN frame of the cluster's owner:

    u32 number, u8 what, and
    BEGIN    0           what there is: JSON (`facts`)
    CLEAR    1           remove one file, or folder, that is left in the new version's place
    SUM      2, path     SHA-256 of that file of the version that runs; nothing if there is none
    FILE     3, path     begin with that file of the new version
    DATA     4, bytes    append them
    COPY     5           append what comes next in the same file of the version that runs
    CHECK    6           end the file: SHA-256 of what lies in the flash
    SWITCH   7, mark     all files are there: start anew, with them (board/versions.py)
    WHY      8           what the version that came last has failed with: text, its end

BEGIN has any number, each order after it the next one. One that comes again gets the same answer,
and one that comes late isn't done any more: nobody waits for what it is answered. An answer begins
with DONE, or FAILED and why. After CLEAR and COPY it tells whether there is more. None writes more
than a block of the file system.
"""

import json
import os
import struct
import sys
from hashlib import sha256

from board import versions
from board.halt import OUT_OF_TURN, end_well
from raft.interpreter import NAME, unload

BEGIN, CLEAR, SUM, FILE, DATA, COPY, CHECK, SWITCH, WHY = range(9)
DONE, FAILED = b"+", b"-"
HEAD_BYTES = 6
PIECE_BYTES = 512  # that are read at a time
IDLE_S = 60  # without an order: nobody goes on with it
MANY = 1 << 12  # orders: a BEGIN whose number is so little behind the latest comes late
FOLDER_TYPE = 0x4000  # of `os.ilistdir`


def take(parts, order):
    """The answer to an order. parts: see `Update`."""
    for part in parts:
        if part.NAME == Update.NAME:
            return part.take(order)
    parts.append(Update(parts))
    return parts[-1].take(order)


class Update:
    """parts: of the board's beat, of which it is one until it is over.

    is_alone: the program is left out for it, and is to run again when nobody goes on.
    """

    NAME = "update"
    EVERY = 8  # steps: a second

    def __init__(self, parts, is_alone=False):
        self._parts = parts
        self._is_alone = is_alone
        self._idle = 0
        self._is_over = False
        self._number = -1  # of the latest order
        self._answer = b""
        self._path = ""
        self._file = None  # of the new version
        self._source = None  # the same, of the one that runs
        self._piece = bytearray(PIECE_BYTES)
        here = versions.now()[0]
        self._folders = here, versions.FOLDERS[here == versions.FOLDERS[0]]
        self._here = versions.ROOT + here
        self._there = versions.ROOT + self._folders[1]

    def step(self):
        """End it when that is due."""
        self._idle += 1
        if self._is_over or self._is_alone and self._idle > IDLE_S:
            import machine

            end_well()
            machine.reset()
        if self._idle > IDLE_S:
            self._close()
            self._parts.remove(self)
            for name in ("versions", "halt", "update"):
                unload("board", name)

    def take(self, order):
        number, what = struct.unpack_from("<IB", order, 1)
        behind = self._number - number
        if behind == 0:
            return self._answer
        if behind != -1 and (what != BEGIN or 0 < behind < MANY):
            return OUT_OF_TURN
        self._idle = 0
        self._number = number
        try:
            self._answer = DONE + self._do(what, order[HEAD_BYTES:])
        except (OSError, MemoryError) as e:
            self._answer = FAILED + repr(e).encode()
        return self._answer

    def _do(self, what, data):
        if what == DATA:
            self._file.write(data)
        elif what == COPY:
            size = self._source.readinto(self._piece)
            self._file.write(memoryview(self._piece)[:size])
            return b"+" if size else b""
        elif what == SUM:
            return self._sum(self._here + str(data, "utf-8"))
        elif what == FILE:
            self._open(str(data, "utf-8"))
        elif what == CHECK:
            self._close()
            return self._sum(self._there + self._path)
        elif what == CLEAR:
            return b"+" if cleared(self._there) else b""
        elif what == SWITCH:
            versions.note(self._folders[1], versions.NEW, self._folders[0], str(data, "utf-8"))
            self._is_over = True
        elif what == WHY:
            return self._failure()
        else:
            return json.dumps(self._facts()).encode()
        return b""

    def _facts(self):
        size, _, _, free = os.statvfs("/")[:4]
        return {
            "interpreter": NAME,
            "mpy": sys.implementation._mpy & 0xFF,
            "free": size * free,
            "state": versions.now()[1],
            "rom": "/rom" in sys.path,  # there code lies that can't be replaced by files
        }

    def _failure(self):
        with open(versions.ROOT + versions.now()[2] + versions.FAILURE, "rb") as f:
            f.seek(max(0, f.seek(0, 2) - PIECE_BYTES))
            return f.read()

    def _open(self, path):
        self._close()
        self._path = path
        folders = (self._there + path).split("/")
        for i in range(1, len(folders)):
            try:
                os.mkdir("/".join(folders[:i]))
            except OSError:
                pass  # it is there; or else the file can't be opened
        self._file = open(self._there + path, "wb")  # noqa: SIM115
        try:
            self._source = open(self._here + path, "rb")  # noqa: SIM115
        except OSError:
            self._source = None  # it is a new one

    def _close(self):
        for file in (self._file, self._source):
            if file:
                file.close()
        self._file = self._source = None

    def _sum(self, path):
        """SHA-256 of that file, as the flash has it; nothing if there is none."""
        found = sha256()
        try:
            file = open(path, "rb")  # noqa: SIM115
        except OSError:
            return b""
        size = file.readinto(self._piece)
        while size:
            found.update(memoryview(self._piece)[:size])
            size = file.readinto(self._piece)
        file.close()
        return found.digest()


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
