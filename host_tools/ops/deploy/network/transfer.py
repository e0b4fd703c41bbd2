"""Sends the files of a new version to a running board (firmware/board/ota/update.py)."""

# mypy: allow-untyped-calls

import hashlib
import json
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any

from host_tools.ops.deploy.plan import HASH_DIGITS
from host_tools.ops.ota import BEGIN_S, BrokenOff, UpdateError, Updater
from host_tools.raftlib import board_requests as wire
from host_tools.toolchain import archive
from host_tools.toolchain.apps.app_folder import APPS

LIST = "raft-list.new"  # as in firmware/board/ota/reuse.py
# In a datagram. A heap that is nearly full, or fragmented, has free blocks only for small ones.
DATA_BYTES, SMALL_DATA_BYTES, MIN_DATA_BYTES = 1024, 512, 128
COPY_BYTES = 512  # that a board copies for each order
ROOMY_HEAP_BYTES = 20_000
SMALL_FILES, SMALL_BYTES = 4, 16_384  # that a board may receive while its app runs
BLOCK_BYTES = 4096  # of a board's file system, of which files have some less
RESTART_PAUSE_S = 0.5
REUSE_S = 300.0  # for a board to copy the largest version


class Transfer:
    """Brings `files` (by their paths) to a node, which goes on meanwhile.

    members: of the archive among them. sent: the paths of the files that the board lacked.
    bytes: of their contents, as far as these had to travel.
    """

    def __init__(
        self, asks: Updater, node: int, files: Mapping[str, bytes], members: Mapping[str, bytes]
    ) -> None:
        self.sent: list[str] = []
        self.bytes = 0
        self._asks = asks
        self._node = node
        self.files = files
        self._members = members
        self._facts: dict[str, Any] = {}
        self._data_bytes = DATA_BYTES

    def facts(self) -> dict[str, Any]:
        """Begin anew; what the board says of itself. Raises UpdateError."""
        try:
            self._facts = dict(json.loads(self._order(wire.BEGIN)))
        except KeyboardInterrupt:
            # The board may be restarting without its app, and `abandon` needs its reply.
            with suppress(UpdateError):
                self._facts = dict(json.loads(self._order(wire.BEGIN)))
            raise
        return self._facts

    def begin_small(self) -> dict[str, Any]:
        """As `facts`, but the board keeps its app running. Raises UpdateError."""
        self._facts = dict(json.loads(self._order(wire.BEGIN_SMALL)))
        return self._facts

    def bring_small(self, progress: Callable[[float], None]) -> bool:
        """As `bring`, unless the board lacks too much. Returns whether it has all files now."""
        self._data_bytes = SMALL_DATA_BYTES
        paths = self._missing()
        if len(paths) > SMALL_FILES or sum(len(self.files[p]) for p in paths) > SMALL_BYTES:
            self._data_bytes = DATA_BYTES
            return False
        self._send(paths, progress)
        return True

    def clear(self) -> None:
        """Make room: remove what earlier updates have left."""
        while self._order(wire.CLEAR):
            pass

    def bring(self, progress: Callable[[float], None]) -> None:
        """Let the new version have all files. progress: is told the share. Raises UpdateError."""
        if (self._facts.get("heap") or 0) < ROOMY_HEAP_BYTES:
            self._data_bytes = SMALL_DATA_BYTES
        while True:
            try:
                return self._send(self._missing(), progress)
            except BrokenOff:
                # A board drops a datagram for which its heap has no free block. If it answers,
                # go on with shorter ones. It keeps the files that have arrived.
                self._data_bytes //= 2
                if self._data_bytes < MIN_DATA_BYTES:
                    raise
                if not (self._asks.statuses([self._node]) or self._asks.busy_nodes):
                    raise  # BEGIN would wait much longer
                self.facts()

    def _send(self, paths: list[str], progress: Callable[[float], None]) -> None:
        done, total = 0, sum(len(self.files[path]) for path in paths)
        for path in paths:
            progress(done / max(1, total))
            data = self.files[path]
            pieces = self._patch(data) if path == archive.PATH else self._pieces(data)
            self._write(path, data, pieces)
            if path not in self.sent:
                self.sent.append(path)
            self.bytes += sum(len(piece) for what, piece in pieces if what == wire.DATA)
            done += len(data)

    def _missing(self) -> list[str]:
        """Let the board reuse what it has; the paths of the other files."""
        paths = sorted(self.files)
        lines = [f"{_hash(self.files[path]).hex()[:HASH_DIGITS]}\t{path}\n" for path in paths]
        listed = "".join(lines).encode()
        self._write(LIST, listed, self._pieces(listed))
        end = self._asks.now() + REUSE_S
        while not (answer := self._order(wire.REUSE)).startswith(b"="):
            if self._asks.now() > end:
                raise UpdateError(f"node {self._node} doesn't finish copying files: deploy again")
        return [path for path, is_missing in zip(paths, answer[1:], strict=True) if is_missing]

    def _patch(self, data: bytes) -> list[tuple[int, bytes]]:
        """The orders that write the archive. The board copies the members that it already runs."""
        pieces: list[tuple[int, bytes]] = []
        done = start = 0
        for name, member in self._members.items():
            path = (archive.MOUNT + name).encode()
            if self._order(wire.SUM, path) == _hash(member):
                pieces += self._pieces(data[done:start]) + _copies(path, member)
                done = start + len(member)
            start += len(member)
        return pieces + self._pieces(data[done:])

    def _pieces(self, data: bytes) -> list[tuple[int, bytes]]:
        size = self._data_bytes
        return [(wire.DATA, data[at : at + size]) for at in range(0, len(data), size)]

    def _write(self, path: str, data: bytes, pieces: list[tuple[int, bytes]]) -> None:
        orders = [(wire.FILE, path.encode()), *pieces, (wire.CHECK, b"")]
        if self._asks.orders(self._node, orders) != _hash(data):
            raise UpdateError(
                f"node {self._node} has not kept {path} as it was sent: its flash may be worn out; "
                "it goes on with what it has"
            )

    def switch(self, mark: str) -> float:
        """Let it start anew, with the new version; when it was told to (s). See `await_trial`."""
        told_at, self._facts = self._asks.now(), {}
        with suppress(BrokenOff):  # it doesn't wait until its answer has arrived
            self._order(wire.SWITCH, mark.encode())
        return told_at

    def keep_open(self) -> bool:
        """Whether the board still has this update, which it drops after a minute of silence."""
        with suppress(UpdateError):
            self._order(wire.SUM, LIST.encode())
            return True
        return False

    def abandon(self) -> None:
        """Let the board run its app again, and wait for that, so that the next can leave its jobs.

        A board that doesn't hear this does so itself after a minute.
        """
        if self._facts:
            with suppress(UpdateError):
                # After a failure the board may expect another number, and only BEGIN can have any.
                is_app_out = "free" in self._facts
                self._asks.orders(
                    self._node, [(wire.BEGIN if is_app_out else wire.BEGIN_SMALL, b"")]
                )
                ended = self.switch("")
                if is_app_out:
                    self._await_restart(ended)
            self._facts = {}

    def _await_restart(self, since: float) -> None:
        while self._asks.now() < since + BEGIN_S:
            self._asks.pause(RESTART_PAUSE_S)
            status = self._asks.statuses([self._node]).get(self._node)
            if status and status.uptime_ms < 1000 * (self._asks.now() - since):
                return

    def _order(self, what: int, data: bytes = b"") -> bytes:
        return self._asks.order(self._node, what, data)


def _copies(path: bytes, data: bytes) -> list[tuple[int, bytes]]:
    """The orders that copy a file with those contents. The last one finds its end."""
    return [(wire.COPY, path)] * (len(range(0, len(data), COPY_BYTES)) + 1)


def _hash(data: bytes) -> bytes:
    return hashlib.sha256(data).digest()


def room_for(files: Mapping[str, bytes]) -> int:
    """What these files take of a board's file system, in bytes, with a folder for each."""
    folders = {path.rpartition("/")[0] for path in files}
    sizes = [len(data) for data in files.values()]
    # The board copies an app's data files to where that reads them.
    sizes += [len(files[p]) for p in files if p.startswith(APPS) and not p.endswith(".mpy")]
    blocks = sum(size // (BLOCK_BYTES - 8) + 1 for size in sizes)
    return (blocks + 2 * len(folders) + 3) * BLOCK_BYTES
