"""What a person sees of a command on a terminal of 80 columns."""

import os
import signal
import time
from contextlib import contextmanager
from unittest import mock

import pyte

from tests.boards.several_boards import PATIENCE_S
from tests.support.processes import terminals

COLUMNS, LINES = 80, 24
INTERRUPT_S = 3.0


class Screen:
    def __init__(self, shown, process):
        self.process = process
        self._shown = shown
        self._screen = pyte.Screen(COLUMNS, LINES)
        self._stream = pyte.Stream(self._screen)

    @property
    def text(self):
        return "\n".join(self._screen.display)

    def until(self, *wanted):
        """Wait until all of these texts are visible at the same time."""
        deadline = time.monotonic() + PATIENCE_S
        # A port's path before a text decides where the screen wraps it.
        while not all(text in self.text.replace("\n", "") for text in wanted):
            assert self._read() and time.monotonic() < deadline, self.text

    def until_redrawn(self):
        """Wait until progress bars have erased their lines many times."""
        start = len(self._shown.text)
        while self._shown.text.count("\x1b[2K", start) < 20:
            assert self._read(), self.text

    def until_exit(self, seconds=PATIENCE_S):
        deadline = time.monotonic() + seconds
        while self._read():
            assert time.monotonic() < deadline, self.text
        assert not self._screen.cursor.hidden and "Traceback" not in self._shown.text, self.text
        return self.process.returncode

    def press_ctrl_c(self):
        os.killpg(self.process.pid, signal.SIGINT)
        return self.until_exit(INTERRUPT_S)

    def _read(self):
        """Return whether more may come."""
        is_running = self.process.poll() is None
        self._stream.feed(new := self._shown.read(0.05))
        return is_running or bool(new)


@contextmanager
def on_screen(*command, folder=terminals.PROJECT):
    env = os.environ | {"TERM": "xterm", "COLUMNS": str(COLUMNS), "LINES": str(LINES)}
    # A test run in the background ignores SIGINT, and the command would inherit that.
    handler = signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        with (
            mock.patch.object(terminals, "COLUMNS", COLUMNS),
            terminals.on_terminal(command, env, folder, LINES) as (shown, process),
        ):
            yield Screen(shown, process)
    finally:
        signal.signal(signal.SIGINT, handler)
