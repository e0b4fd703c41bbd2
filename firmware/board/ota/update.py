"""Receives a new version while the node goes on. raft/wire/board_requests.py has the protocol.

A small update runs beside the app, so this module holds no other code between two requests.
"""

import io  # for `open`: the built-in one may be an app's (board/app/app_files.py)
import struct
from hashlib import sha256

import machine

from raft.interpreter import IS_CLIENT, ticks_diff, ticks_ms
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

BURST_MS = 40  # of work for each REUSE
PIECE_BYTES = 512  # that are read at a time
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
        from board import versions

        self._tasks = tasks
        self._heard = ticks_ms()  # the latest order
        self._filling = None  # the generator of REUSE, while that has work left
        self._missing = bytearray()  # its result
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
        self._root = versions.ROOT
        self._here = versions.ROOT + here
        self._there = versions.ROOT + self._folders[1]
        tasks.parts.append(self)
        tasks.open_update = self

    def step(self):
        """End the update when it is over, or when the host has gone away."""
        idle_ms = ticks_diff(ticks_ms(), self._heard)
        if self._is_over or idle_ms > IDLE_MS:
            if self._has_switched or not self._is_small:
                from board.supervision.reboot import restart

                return restart(self._tasks, machine.reset)
            self._tasks.open_update, self._tasks.transfers = None, (0, 0)
            self._tasks.parts.remove(self)
            self._stop_reusing()
            self._close()
        elif idle_ms > QUIET_MS and not self._is_small:
            from board.supervision.reboot import transfers_leadership

            transfers_leadership(self._tasks)  # without its app it can't do a leader's work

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
            from board.ota.reuse import cleared

            return b"+" if cleared(self._there) else b""
        elif what == SWITCH:
            if data:
                self._switch(str(data, "utf-8"))
            self._is_over = True
        elif what == REUSE:
            return self._reuse()
        else:
            from board.ota.facts import as_json

            self._stop_reusing()
            self._is_over = False
            return as_json(self._tasks, what)
        return b""

    def _switch(self, mark: str) -> None:
        if self._missing:
            from board.ota.reuse import seal

            seal(self._there)
        from board import versions

        versions.note(self._folders[1], versions.NEW, self._folders[0], mark)
        self._has_switched = True

    def _reuse(self) -> bytes:
        if not self._filling:
            from board.ota.reuse import fill

            self._missing = bytearray()
            self._filling = fill(
                self._there, self._here, self._root, self._piece, self._missing, self._is_small
            )
        began = ticks_ms()
        for _ in self._filling:
            if ticks_diff(ticks_ms(), began) >= BURST_MS:
                return b"."
        self._filling = None
        return b"=" + bytes(self._missing)

    def _stop_reusing(self):
        if self._filling:
            self._filling.close()
        self._filling, self._missing = None, bytearray()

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
        from board.ota.reuse import create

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
