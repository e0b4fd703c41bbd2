"""Keeps the log's note (sector.py) in a file beside a log that is in files."""

from raft.interpreter import sync
from raft.storage.folder import HAS_PAGE_CACHE, exists
from raft.storage.sector import NOTE_BYTES

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import IO

    from raft.storage.store import Store

# This name sorts before the log's, so a backup in name order never has a note ahead of its log.
NOTE_FILE = "+note"


class NoteFile:
    """No method raises OSError: a note that is old, broken or missing only proves less."""

    def __init__(self, folder: str) -> None:
        self._path = folder + "/" + NOTE_FILE
        self._file: IO[bytes] | None = None
        self._latest = b""
        self._saved_at = (0, 0, 0)  # a board's term, vote and sector at its last save

    def load_note(self) -> bytes:
        try:
            with open(self._path, "rb") as file:
                return file.read(NOTE_BYTES)
        except OSError:
            return b""

    def save_note(self, note: bytes) -> None:
        self._write(note, True)

    def update(self, store: "Store") -> None:
        """This is the store's `on_write`. It adds no wait for the disk to a commit.

        A board has no cache that could defer the write, so it saves only once in a vote or sector.
        """
        self._latest = store.note()
        if HAS_PAGE_CACHE:
            self._write(self._latest, False)
        elif self._saved_at != (store.term, store.vote, store.newest):
            self._saved_at = store.term, store.vote, store.newest
            self.save_note(self._latest)

    def close(self) -> None:
        """Make the latest note durable."""
        if self._latest:
            self.save_note(self._latest)
        self._close_file()

    def _write(self, note: bytes, is_synced: bool) -> None:
        try:
            if not self._file:
                # It isn't truncated, which would leave no note for a moment.
                mode = "r+b" if exists(self._path) else "wb"
                self._file = open(self._path, mode, buffering=0)  # noqa: SIM115 - see `close`
            self._file.seek(0)
            self._file.write(note)
            if is_synced:
                sync(self._file)
                self._close_file()
        except OSError:
            self._close_file()

    def _close_file(self) -> None:
        file, self._file = self._file, None
        try:
            if file:
                file.close()
        except OSError:
            pass
