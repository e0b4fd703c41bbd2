"""Shows on a terminal that a command is still working, whenever it prints nothing for a while."""

import re
import sys
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, redirect_stderr, redirect_stdout, suppress
from typing import IO, Any, TextIO, cast

from host_tools import compat

QUIET_S, POLL_S = 2.0, 0.25
# These run until they are ended, or lend the terminal to another program.
OPEN_ENDED = {
    "bridge", "demo", "lock", "manual", "micropython", "monitor", "node", "repl", "view", "watch",
}  # fmt: skip
OPEN_ARGUMENTS = {"--follow", "-f", "-"}  # With the last, a user types the input.
CONTROL = re.compile(r"\x1b\[[0-9;?]*[A-Za-z]")


class Note:
    """One line at the cursor, which gives way to whatever the command writes next."""

    def __init__(self, terminal: TextIO) -> None:
        self._terminal = terminal
        self._lock = threading.RLock()  # A signal's handler may write during a write.
        self._began = self._written_at = time.monotonic()
        self._shown = ""
        self._is_in_line = False  # The note must not break into a prompt or a progress bar.

    def keep_showing(self, ended: threading.Event) -> None:
        while not ended.wait(POLL_S):
            with self._lock:
                now = time.monotonic()
                if now - self._written_at >= QUIET_S and not self._is_in_line:
                    self._show(f"still working ({now - self._began:.0f} s)")
        with self._lock:
            self._show("")

    def write_to(self, stream: IO[Any], data: str | bytes) -> int:
        with self._lock:
            self._show("")
            count = stream.write(data)
            stream.flush()
            self._written_at = time.monotonic()
            text = data if isinstance(data, str) else data[-1:].decode("latin-1")
            if text := CONTROL.sub("", text):
                self._is_in_line = text[-1] not in "\r\n"
            return count

    def _show(self, text: str) -> None:
        if text != self._shown:
            with suppress(OSError):  # The terminal may have been closed.
                self._terminal.write(f"\r\x1b[K{text}")
                self._terminal.flush()
            self._shown = text


class _Watched:
    """A stream to the terminal whose writes pass the note."""

    def __init__(self, stream: IO[Any], note: Note) -> None:
        self._stream = stream
        self._note = note

    def write(self, data: str | bytes) -> int:
        return self._note.write_to(self._stream, data)

    def __getattr__(self, name: str) -> Any:
        found = getattr(self._stream, name)
        return _Watched(found, self._note) if name == "buffer" else found


@contextmanager
def shown(arguments: Sequence[str]) -> Iterator[None]:
    """Show the note while a command with these arguments runs.

    Not into a pipe, whose reader may use the terminal. On Windows, click writes to the console
    past these streams.
    """
    streams = sys.stdout, sys.stderr
    has_terminal = all(stream and compat.is_terminal(stream) for stream in streams)
    is_open_ended = OPEN_ENDED & {*arguments[:1]} or OPEN_ARGUMENTS & {*arguments}
    if not has_terminal or compat.IS_WINDOWS or is_open_ended:
        yield
        return
    note, ended = Note(sys.stderr), threading.Event()
    out, err = (cast(TextIO, _Watched(stream, note)) for stream in streams)
    thread = threading.Thread(target=note.keep_showing, args=(ended,), daemon=True)
    thread.start()
    try:
        with redirect_stdout(out), redirect_stderr(err):
            yield
    finally:
        ended.set()
        thread.join()
