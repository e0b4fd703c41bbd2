"""What has gone wrong in a simulation, and how an app's exception is described."""

import linecache
import traceback
from dataclasses import dataclass
from pathlib import Path

from host_tools.folders import FIRMWARE, PACKAGE
from host_tools.testing.journal import SHOWN_CHARACTERS, clock, printable

TRACEBACK, RESET, OVERLAP, IDLE = "traceback", "reset", "overlap", "idle"
APP_FOLDER = "/apps/"  # on a simulated board
SHOWN_FRAMES = 8


@dataclass(frozen=True)
class Finding:
    """type: "traceback", "reset", "overlap" or "idle". subject: the same if it happens again.

    ms: when, in virtual time. detail: a traceback's lines. timeline: what has led to it.
    """

    type: str
    subject: str
    message: str
    ms: int
    timeline: tuple[str, ...]
    detail: tuple[str, ...] = ()

    def __str__(self) -> str:
        lines = [*self.detail, *[""] * bool(self.detail and self.timeline), *self.timeline]
        return "\n  ".join([f"{self.type} at {clock(self.ms)}: {self.message}", *lines])


def describe(error: BaseException, app: Path | None) -> tuple[str, str, tuple[str, ...]]:
    """(subject, one line, the traceback). app: the file of the board's app.

    The traceback has the user's own files alone, unless the exception has passed none of them.
    """
    frames = [(frame.f_code, line) for frame, line in traceback.walk_tb(error.__traceback__)]
    places = [(code.co_filename, line, code.co_name) for code, line in frames]
    if isinstance(error, SyntaxError) and error.filename:
        places.append((error.filename, error.lineno or 0, "<module>"))
    own = [place for place in places if not _is_ours(place[0])]
    lines, subject = [], type(error).__name__
    for name, number, function in (own or places)[-SHOWN_FRAMES:]:
        is_app = name.startswith(APP_FOLDER) and app is not None
        file = app.parent / name.removeprefix(APP_FOLDER) if app and is_app else Path(name)
        shown = name[1:] if is_app else "/".join(file.parts[-2:])
        linecache.checkcache(str(file))
        source = linecache.getline(str(file), number).strip()
        lines += [f'File "{shown}", line {number}, in {function}', f"  {source}"]
        subject = f"{type(error).__name__} at {shown}:{number}"
    text = error.msg if isinstance(error, SyntaxError) else error
    summary = printable(f"{type(error).__name__}: {text}"[: 3 * SHOWN_CHARACTERS])
    return subject, summary, tuple(printable(line[:SHOWN_CHARACTERS]) for line in lines)


def _is_ours(file: str) -> bool:
    """Whether it is of the firmware, the simulator, asyncio or the import system."""
    path = Path(file)
    is_python = "asyncio" in path.parts or file.startswith("<frozen ")
    return is_python or path.is_relative_to(FIRMWARE) or path.is_relative_to(PACKAGE)
