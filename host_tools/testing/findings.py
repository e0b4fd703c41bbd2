"""What has gone wrong in a simulation, and how an app's exception is described."""

import linecache
import threading
import traceback
from dataclasses import dataclass
from pathlib import Path

from host_tools.folders import FIRMWARE, PACKAGE
from host_tools.testing.journal import SHOWN_CHARACTERS, clock, printable

TRACEBACK, RESET, OVERLAP, IDLE = "traceback", "reset", "overlap", "idle"
UNAWAITED, CPYTHON, STUCK, ENDED, HANG = "unawaited", "cpython", "stuck", "ended", "hang"
DOUBLED, LOST, SETTING, FLOAT = "doubled", "lost", "setting", "float"
APP_FOLDER = "/apps/"  # on a simulated board
SHOWN_FRAMES = 8


@dataclass(frozen=True)
class Finding:
    """type: such as "traceback" (manual/desk.md). subject: the same if it happens again.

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
    """(subject, one line, the traceback). app: the file of the board's app."""
    frames = [(frame.f_code, line) for frame, line in traceback.walk_tb(error.__traceback__)]
    places = [(code.co_filename, line, code.co_name) for code, line in frames]
    if isinstance(error, SyntaxError) and error.filename:
        places.append((error.filename, error.lineno or 0, "<module>"))
    where, lines = stack(places, app)
    name, text = type(error).__name__, error.msg if isinstance(error, SyntaxError) else error
    summary = printable(f"{name}: {text}"[: 3 * SHOWN_CHARACTERS])
    return f"{name} at {where}" if where else name, summary, lines


def is_missed_renewal(error: BaseException) -> bool:
    """Whether an outage has failed the write of an expiring key, in a task that is restarted.

    That loses nothing: such a key is meant to lapse in an outage, and the task writes it again.
    """
    name, frames = type(error).__name__, [one for one, _ in traceback.walk_tb(error.__traceback__)]
    if not (name == "Unknown" or name == "NotCommitted" and "in time" in str(error)):
        return False
    ours = {one.f_code.co_qualname: one for one in frames if _is_ours(one.f_code.co_filename)}
    is_plain_task = "Task.repeat" in ours and not ours.keys() & {"hold", "Node._lead"}
    writes = [ours[name] for name in ("Dict.set", "Client.put") if name in ours]
    return is_plain_task and any(write.f_locals.get("ttl_s") for write in writes)


def stack(places: list[tuple[str, int, str]], app: Path | None) -> tuple[str, tuple[str, ...]]:
    """(the innermost place, lines as in a traceback). places: (file, line, function).

    It has the user's own files alone, unless there are none.
    """
    own = [place for place in places if not _is_ours(place[0])]
    lines, where = [], ""
    for name, number, function in (own or places)[-SHOWN_FRAMES:]:
        is_app = name.startswith(APP_FOLDER) and app is not None
        file = app.parent / name.removeprefix(APP_FOLDER) if app and is_app else Path(name)
        shown = name[1:] if is_app else "/".join(file.parts[-2:])
        linecache.checkcache(str(file))
        source = linecache.getline(str(file), number).strip()
        lines += [
            f'File "{shown}", line {number}' + f", in {function}" * bool(function),
            f"  {source}",
        ]
        where = f"{shown}:{number}"
    return where, tuple(printable(line[:SHOWN_CHARACTERS]) for line in lines)


def _is_ours(file: str) -> bool:
    """Whether it is of the firmware, the simulator, asyncio or the import system."""
    path = Path(file)
    is_python = (
        "asyncio" in path.parts
        or file == threading.__file__
        or file.startswith(("<frozen ", "<string>"))
    )
    return is_python or path.is_relative_to(FIRMWARE) or path.is_relative_to(PACKAGE)
