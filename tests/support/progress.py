"""Runs a command, and shows that it is still working whenever it prints nothing for a while.

    python -m tests.support.progress COMMAND...

The Makefile uses this before any package is installed, so it needs only the standard library.
"""

import os
import select
import subprocess
import sys
import termios
import time
from collections.abc import Sequence
from typing import Any

QUIET_S = 3.0
ERASE_LINE = b"\r\x1b[K"


def run(command: Sequence[str], **options: Any) -> int:
    """Return the command's exit status. The options are those of `subprocess.Popen`."""
    sys.stdout.flush()
    is_terminal = sys.stdout.isatty()
    ours, theirs = os.openpty() if is_terminal else os.pipe()
    if is_terminal:
        termios.tcsetwinsize(theirs, termios.tcgetwinsize(sys.stdout))
    with subprocess.Popen(command, stdout=theirs, stderr=theirs, **options) as process:
        os.close(theirs)
        try:
            _relay(ours, is_terminal)
            return process.wait()
        finally:
            process.terminate()
            os.close(ours)


def _relay(source: int, is_terminal: bool) -> None:
    start = time.monotonic()
    is_in_line = False  # A note must not break into a prompt or a progress bar.
    eraser = b""  # On a terminal, each note gives way to whatever follows it.
    while True:
        if select.select([source], [], [], QUIET_S)[0]:
            try:
                data = os.read(source, 4096)
            except OSError:  # Linux reports the end of a terminal's output as an error.
                data = b""
            _write(eraser + data)
            if not data:
                return
            is_in_line, eraser = not data.endswith(b"\n"), b""
        elif not is_in_line:
            note = b"  still working (%d s)" % (time.monotonic() - start)
            _write(eraser + note if is_terminal else note + b"\n")
            eraser = ERASE_LINE if is_terminal else b""


def _write(data: bytes) -> None:
    sys.stdout.buffer.write(data)
    sys.stdout.buffer.flush()


if __name__ == "__main__":
    try:
        sys.exit(run(sys.argv[1:]))
    except KeyboardInterrupt:
        sys.exit(130)
