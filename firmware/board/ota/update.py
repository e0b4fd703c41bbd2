"""Receives a new version while the node goes on. raft/wire/board_requests.py has the protocol."""

import asyncio
import io  # for `open`: the built-in one may be an app's (board/app/app_files.py)
import os
import struct
from hashlib import sha256

import machine

from board import versions
from board.ota.facts import as_json
from board.ota.reuse import FOLDER_TYPE, create, fill, seal
from board.supervision.halt import restart, transfers_leadership
from raft.interpreter import IS_CLIENT, sleep_ms, ticks_diff, ticks_ms
from raft.loader import keep
from raft.wire.board_requests import (
    BEGIN,
    BEGIN_SMALL,
    CHECK,
    CLEAR,
    COPY,
    DATA,
    DATA_AT,
    DONE,
    FAILED,
    FILE,
    OUT_OF_TURN,
    REUSE,
    SUM,
    SWITCH,
)

PIECE_BYTES = 512  # that are read at a time
BURST_MS = 20  # of REUSE, before the node has its turn
QUIET_MS = 1000  # without an order; each of those transfers leadership too (orders.py)
IDLE_MS = 60000  # without an order: nobody goes on with it
MANY = 1 << 12  # orders: a BEGIN whose number is so little behind the latest comes late


def start_update(tasks, node, has_app: bool) -> None:
    """Call this in a life for an update, before the node runs. has_app: by the configuration."""
    Update(tasks)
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


class Update:
    """tasks: the board's tasks.Tasks; this becomes their `open_update`, and one of their parts."""

    NAME = "update"
    EVERY = 2  # steps: a quarter of a second

    def __init__(self, tasks):
        self._tasks = tasks
        self._heard = ticks_ms()  # the latest order
        self._reusing = None  # the task of REUSE
        self._reused = b"."  # its answer, or the error that it has ended with
        self._is_small = not tasks.lives.is_updating  # Then the app is still running.
        self._is_over = self._has_switched = False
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
        tasks.parts.append(self)
        tasks.open_update = self
        _keep_shared_code()

    def step(self):
        """End the update when it is over, or when the host has gone away."""
        _keep_shared_code()
        idle_ms = ticks_diff(ticks_ms(), self._heard)
        if self._is_over or idle_ms > IDLE_MS:
            if self._has_switched or not self._is_small:
                return restart(self._tasks, machine.reset)
            self._tasks.open_update = None
            self._tasks.parts.remove(self)
            self._stop_reusing()
            self._close()
        elif idle_ms > QUIET_MS and not self._is_small:
            transfers_leadership(self._tasks.node)  # without its app it can't do a leader's work

    def take(self, order):
        number, what = struct.unpack_from("<IB", order, 1)
        behind = self._number - number
        if behind == 0:
            return self._answer
        is_start = what in (BEGIN, BEGIN_SMALL) and not 0 < behind < MANY
        if self._has_switched or not (is_start or behind == -1):
            return OUT_OF_TURN
        self._heard = ticks_ms()
        self._number = number
        try:
            self._answer = DONE + self._do(what, order[DATA_AT:])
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
                self._has_switched = True
            self._is_over = True
        elif what == REUSE:
            self._reusing = self._reusing or asyncio.create_task(self._reuse())
            if isinstance(self._reused, Exception):
                raise self._reused
            return self._reused
        else:
            self._stop_reusing()
            self._is_over = False
            return as_json(self._tasks, what)
        return b""

    async def _reuse(self):
        missing = bytearray()
        sources = () if self._is_small else (self._here, versions.ROOT)
        work = fill(self._there, sources, versions.ROOT, self._piece, missing)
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
