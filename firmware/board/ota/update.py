"""Takes in a new version of all that was deployed, while the node goes on without its app.

An order is what stands behind the byte UPDATE in an ADMIN frame of the cluster's owner:

    u32 number, u8 what, and
    BEGIN    0           what there is: JSON (facts.py)
    CLEAR    1           remove one file, or folder, that is left in the new version's place
    SUM      2, path     SHA-256 of that file of the version that runs; nothing if there is none
    FILE     3, path     begin with that file of the new version
    DATA     4, bytes    append them
    COPY     5, path     append what comes next in that file of the version that runs; without a
                         path, in the same file. At the file's end it appends nothing
    CHECK    6           end the file: SHA-256 of what lies in the flash
    SWITCH   7, mark     all files are there: start anew, with them (board/versions.py). Without a
                         mark it abandons the update, and restarts the board with its app
    WHY      8           what the version that came last has failed with: text, its end. This order
                         needs no BEGIN, and no turn (orders.py)
    REUSE    9           keep or copy the files that the new version's list names (reuse.py). Is
                         answered with "." while that goes on, then with "=" and a byte for each
                         file: 1 if it has to be sent
    FACTS    12          the same as BEGIN, without `free`. Like WHY, it leaves the app running

With an absolute path, SUM and COPY read a module in the archive that runs (board/archive.py).

BEGIN has any number, each order after it the next one. One that comes again gets the same answer,
and one that comes early or late is refused, so several may be in flight. An answer begins with
DONE, or FAILED and why. After CLEAR and COPY it tells whether there is more.
"""

import asyncio
import io  # for `open`: the built-in one may be an app's (board/app/app_files.py)
import os
import struct
from hashlib import sha256

import machine

from board import versions
from board.ota.facts import as_json
from board.ota.reuse import FOLDER_TYPE, create, fill, seal
from board.supervision.halt import OUT_OF_TURN, restart, transfers_leadership
from raft.interpreter import IS_CLIENT, sleep_ms, ticks_diff, ticks_ms
from raft.loader import keep

BEGIN, CLEAR, SUM, FILE, DATA, COPY, CHECK, SWITCH, WHY, REUSE = range(10)
DONE, FAILED = b"+", b"-"
HEAD_BYTES = 6
PIECE_BYTES = 512  # that are read at a time
BURST_MS = 20  # of REUSE, before the node has its turn
QUIET_MS = 1000  # without an order; each of those transfers leadership too (orders.py)
IDLE_MS = 60000  # without an order: nobody goes on with it
MANY = 1 << 12  # orders: a BEGIN whose number is so little behind the latest comes late


def start_update(tasks, node, has_app: bool) -> None:
    """Call this in a life for an update, before the node runs. has_app: by the configuration."""
    tasks.parts.append(Update(tasks))
    _keep_shared_code()
    if has_app:
        tasks.lives.facts.update({"left_out": "app", "cause": "update"})
        if not IS_CLIENT:
            # The state lacks the app's machines in this life, so it must not reach the flash.
            node.sessions.machine.stand_in = AbsentMachine()
            node.compaction.is_allowed = False


def _keep_shared_code() -> None:
    """orders.py imports these too, and would otherwise load a second copy of each."""
    for name in "board.ota.facts", "board.supervision.halt", "board.versions":
        keep(name)


class AbsentMachine:
    """Skips what belongs to a state machine of the app. The next start applies it from the log."""

    def apply(self, payload, now: int) -> bytes:
        return b""

    def restore(self, chunk) -> None:
        pass


def take(tasks, order):
    """The answer to an order. tasks: see `Update`."""
    parts = tasks.parts
    for part in parts:
        if part.NAME == Update.NAME:
            return part.take(order)
    parts.append(Update(tasks))
    return parts[-1].take(order)


class Update:
    """tasks: the board's tasks.Tasks; it is one of their parts until the board restarts."""

    NAME = "update"
    EVERY = 2  # steps: a quarter of a second

    def __init__(self, tasks):
        self._tasks = tasks
        self._heard = ticks_ms()  # the latest order
        self._reusing = None  # the task of REUSE
        self._reused = b"."  # its answer, or the error that it has ended with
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
        """Restart with the app when the update is over, or the host has gone away."""
        _keep_shared_code()
        idle_ms = ticks_diff(ticks_ms(), self._heard)
        if self._is_over or idle_ms > IDLE_MS:
            restart(self._tasks, machine.reset)
        elif idle_ms > QUIET_MS:
            transfers_leadership(self._tasks.node)  # without its app it can't do a leader's work

    def take(self, order):
        number, what = struct.unpack_from("<IB", order, 1)
        behind = self._number - number
        if behind == 0:
            return self._answer
        if behind != -1 and (what != BEGIN or 0 < behind < MANY):
            return OUT_OF_TURN
        self._heard = ticks_ms()
        self._number = number
        try:
            self._answer = DONE + self._do(what, order[HEAD_BYTES:])
        except (OSError, MemoryError, ImportError) as e:
            self._answer = FAILED + repr(e).encode()
        return self._answer

    def _do(self, what, data):
        if what == DATA:
            self._file.write(data)
        elif what == COPY:
            return self._copy(str(data, "utf-8") or self._path)
        elif what == SUM:
            return self._sum(self._running(str(data, "utf-8")))
        elif what == FILE:
            self._open(str(data, "utf-8"))
        elif what == CHECK:
            self._close()
            return self._sum(self._there + self._path)
        elif what == CLEAR:
            return b"+" if cleared(self._there) else b""
        elif what == SWITCH:
            if data:
                if self._reusing:
                    seal(self._there)
                versions.note(self._folders[1], versions.NEW, self._folders[0], str(data, "utf-8"))
            self._is_over = True
        elif what == REUSE:
            self._reusing = self._reusing or asyncio.create_task(self._reuse())
            if isinstance(self._reused, Exception):
                raise self._reused
            return self._reused
        else:
            self._stop_reusing()
            return as_json(self._tasks, True)
        return b""

    async def _reuse(self):
        missing = bytearray()
        work = fill(self._there, self._here, versions.ROOT, self._piece, missing)
        began = ticks_ms()
        try:
            for _ in work:
                if ticks_diff(ticks_ms(), began) >= BURST_MS:
                    await sleep_ms(0)
                    began = ticks_ms()
            self._reused = b"=" + bytes(missing)
        except (OSError, MemoryError) as e:
            self._reused = e  # type: ignore[assignment]
        finally:
            work.close()

    def _stop_reusing(self):
        if self._reusing:
            self._reusing.cancel()
        self._reusing, self._reused = None, b"."

    def _running(self, path: str) -> str:
        return path if path[:1] == "/" else self._here + path

    def _copy(self, path: str) -> bytes:
        self._source = self._source or io.open(self._running(path), "rb")  # noqa: SIM115
        size = self._source.readinto(self._piece)
        self._file.write(memoryview(self._piece)[:size])
        if size:
            return b"+"
        self._source.close()
        self._source = None
        return b""

    def _open(self, path):
        self._close()
        self._path = path
        self._file = create(self._there + path)

    def _close(self):
        for file in (self._file, self._source):
            if file:
                file.close()
        self._file = self._source = None

    def _sum(self, path):
        """SHA-256 of that file, as the flash has it; nothing if there is none."""
        found = sha256()
        try:
            file = io.open(path, "rb")  # noqa: SIM115
        except (OSError, ImportError):  # the archive raises the latter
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
