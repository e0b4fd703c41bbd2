"""Keeps the log's note (sector.py) in a file beside a log that is in files."""

import sys
from errno import ENOENT

from raft.interpreter import sync
from raft.storage.folder import HAS_PAGE_CACHE, create_private, exists
from raft.storage.sector import NOTE_BYTES

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import IO, Callable

    from raft.storage.store import Store

# This name sorts before the log's, so a backup in name order never has a note ahead of its log.
NOTE_FILE = "+note"
# The log can't show which of the two has happened: both leave the same bytes.
FALLS_SHORT = (
    "The log in %s ends before its +note: it has lost its end, or an older copy was put back. This "
    "node has no vote until the others have healed it. If all nodes say this, stop them, run "
    "`raftctl salvage %s --output saved.json`, move their folders away, start them, and import "
    "that file. Or put the copies back again, into empty folders."
)


def _to_stderr(text: str) -> None:
    sys.stderr.write(text + "\n")


class NoteFile:
    """No method raises OSError: a note that is old, broken or missing only proves less.

    say: gets a sentence for the owner, such as for the first error of a series.
    """

    def __init__(self, folder: str, say: "Callable[[str], object]" = _to_stderr) -> None:
        self._folder = folder
        self._path = folder + "/" + NOTE_FILE
        self._say = say
        self._is_failing = False
        self._file: IO[bytes] | None = None
        self._latest = b""
        self._saved_at = (0, 0, 0)  # a board's term, vote and sector at its last save

    def load_note(self) -> bytes:
        try:
            with open(self._path, "rb") as file:
                return file.read(NOTE_BYTES)
        except OSError as e:
            if e.errno != ENOENT:
                self._report("read", e)
            return b""

    def save_note(self, note: bytes) -> None:
        """Only a start whose log falls short of the note calls this (`check_note`)."""
        self._say(FALLS_SHORT % (self._folder, self._folder))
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
            self._write(self._latest, True)

    def close(self) -> None:
        """Make the latest note durable."""
        if self._latest:
            self._write(self._latest, True)
        self.close_file()

    def _write(self, note: bytes, is_synced: bool) -> None:
        try:
            if not self._file:
                create_private(self._path)
                # It isn't truncated, which would leave no note for a moment.
                mode = "r+b" if exists(self._path) else "wb"
                self._file = open(self._path, mode, buffering=0)  # noqa: SIM115 - see `close`
            self._file.seek(0)
            if self._file.write(note) != len(note):
                raise OSError("a write was cut short")
            if is_synced:
                sync(self._file)
                self.close_file()
            self._is_failing = False
        except OSError as e:
            self._report("written", e)
            self.close_file()

    def close_file(self) -> None:
        """The next write opens the file again, and so replaces one that was deleted."""
        file, self._file = self._file, None
        try:
            if file:
                file.close()
        except OSError as e:
            self._report("written", e)

    def _report(self, verb: str, error: OSError) -> None:
        if not self._is_failing:
            self._is_failing = True
            text = "%s can't be %s, so a lost end of the log may go unnoticed: %r"
            self._say(text % (self._path, verb, error))
