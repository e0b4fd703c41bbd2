"""Sends the files of a new version to a running board (firmware/board/ota/update.py)."""

# mypy: allow-untyped-calls

import hashlib
import json
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any

from host_tools.ops.ota import (
    BEGIN,
    CHECK,
    CLEAR,
    COPY,
    DATA,
    FILE,
    REUSE,
    SUM,
    SWITCH,
    BrokenOff,
    UpdateError,
    Updater,
)

LIST, HASH_DIGITS = "raft-list.new", 32  # as in firmware/board/ota/reuse.py
# In a datagram. A heap that is nearly full, or fragmented, has free blocks only for small ones.
DATA_BYTES, SMALL_DATA_BYTES, MIN_DATA_BYTES = 1024, 512, 128
ROOMY_HEAP_BYTES = 20_000
BLOCK_BYTES = 4096  # of a board's file system, of which files have some less
REUSE_PAUSE_S = 0.1
REUSE_S = 300.0  # for a board to copy the largest version


class Transfer:
    """Brings `files` (by their paths) to a node, which goes on meanwhile.

    sent: the paths of those that had to travel. bytes: of these.
    """

    def __init__(self, asks: Updater, node: int, files: Mapping[str, bytes]) -> None:
        self.sent: list[str] = []
        self.bytes = 0
        self._asks = asks
        self._node = node
        self._files = files
        self._facts: dict[str, Any] = {}
        self._data_bytes = DATA_BYTES

    def facts(self) -> dict[str, Any]:
        """Begin anew; what the board says of itself. Raises UpdateError."""
        self._facts = dict(json.loads(self._order(BEGIN)))
        return self._facts

    def clear(self) -> None:
        """Make room: what an earlier version has left goes."""
        while self._order(CLEAR):
            pass

    def bring(self, progress: Callable[[float], None]) -> None:
        """Let the new version have all files. progress: is told the share. Raises UpdateError.

        A board whose facts have no `reuses` has to be cleared first.
        """
        if (self._facts.get("heap") or 0) < ROOMY_HEAP_BYTES:
            self._data_bytes = SMALL_DATA_BYTES
        while True:
            try:
                return self._bring(progress)
            except BrokenOff:
                # A board drops a datagram for which its heap has no free block. If it answers,
                # go on with shorter ones. It keeps the files that have arrived.
                self._data_bytes //= 2
                if self._data_bytes < MIN_DATA_BYTES:
                    raise
                self._asks.orders(self._node, [(BEGIN, b"")])  # `order` would wait BEGIN_S

    def _bring(self, progress: Callable[[float], None]) -> None:
        paths = self._missing() if "reuses" in self._facts else sorted(self._files)
        done, total = 0, sum(len(self._files[path]) for path in paths)
        for path in paths:
            progress(done / max(1, total))
            data = self._files[path]
            if "reuses" in self._facts or not self._copy(path, data):
                self._send(path, data)
                if path not in self.sent:
                    self.sent.append(path)
                self.bytes += len(data)
            done += len(data)

    def _missing(self) -> list[str]:
        """Let the board reuse what it has; the paths of the other files."""
        paths = sorted(self._files)
        lines = [f"{_hash(self._files[path]).hex()[:HASH_DIGITS]}\t{path}\n" for path in paths]
        self._send(LIST, "".join(lines).encode())
        end = self._asks.now() + REUSE_S
        while not (answer := self._order(REUSE)).startswith(b"="):
            if self._asks.now() > end:
                raise UpdateError(f"node {self._node} doesn't finish copying files: deploy again")
            self._asks.pause(REUSE_PAUSE_S)
        return [path for path, is_missing in zip(paths, answer[1:], strict=True) if is_missing]

    def _copy(self, path: str, data: bytes) -> bool:
        """Whether a board that doesn't know REUSE has that file, and has copied it."""
        if self._order(SUM, path.encode()) != _hash(data):
            return False
        self._write(path, data, [(COPY, b"")] * len(range(0, len(data), SMALL_DATA_BYTES)))
        return True

    def _send(self, path: str, data: bytes) -> None:
        size = self._data_bytes
        self._write(path, data, [(DATA, data[at : at + size]) for at in range(0, len(data), size)])

    def _write(self, path: str, data: bytes, pieces: list[tuple[int, bytes]]) -> None:
        orders = [(FILE, path.encode()), *pieces, (CHECK, b"")]
        if self._asks.orders(self._node, orders) != _hash(data):
            raise UpdateError(
                f"node {self._node} has not kept {path} as it was sent: its flash may be worn out; "
                "it goes on with what it has"
            )

    def switch(self, mark: str) -> float:
        """Let it start anew, with the new version; when it was told to (s). See `await_trial`."""
        told_at = self._asks.now()
        with suppress(BrokenOff):  # it doesn't wait until its answer has arrived
            self._order(SWITCH, mark.encode())
        return told_at

    def _order(self, what: int, data: bytes = b"") -> bytes:
        return self._asks.order(self._node, what, data)


def _hash(data: bytes) -> bytes:
    return hashlib.sha256(data).digest()


def room_for(files: Mapping[str, bytes]) -> int:
    """What these files take of a board's file system, in bytes, with a folder for each."""
    folders = {path.rpartition("/")[0] for path in files}
    sizes = [len(data) for data in files.values()]
    # The board copies an app's data files to where that reads them.
    sizes += [len(files[path]) for path in files if "/" in path and not path.endswith(".mpy")]
    blocks = sum(size // (BLOCK_BYTES - 8) + 1 for size in sizes)
    return (blocks + 2 * len(folders) + 3) * BLOCK_BYTES
