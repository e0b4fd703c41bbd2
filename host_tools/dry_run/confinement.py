"""Keeps an app's dry run from touching the computer.

A simulated board has its own files and network already. This closes the ways around them that
ordinary code can take, such as `io.open`, or a fake in desk/ that uses CPython's library. It is no
defence against code that was written to escape.
"""

import errno
import os
import sys
import threading
import time
from pathlib import Path
from typing import Any

from host_tools import compat
from host_tools.folders import FIRMWARE, PACKAGE

MEMORY_BYTES = 1 << 30
PROCESSOR_S, PROCESSOR_S_PER_BOARD = 8, 9
IDLE_S, IDLE_PROCESSOR_S = 20, 0.05  # A process that computes less in that time is blocked.
# These are the names of audit events (https://docs.python.org/3/library/audit_events.html).
FORBIDDEN = (
    "socket.", "subprocess.", "ctypes.", "sqlite3.", "webbrowser.", "winreg.", "_winapi.", "fcntl.",
    "os.exec", "os.fork", "os.kill", "os.link", "os.posix_spawn", "os.spawn", "os.startfile",
    "os.symlink", "os.system",
)  # fmt: skip
CHANGING = (
    "os.chdir", "os.chmod", "os.chown", "os.mkdir", "os.remove", "os.rename", "os.rmdir",
    "os.truncate", "os.utime", "shutil.rmtree",
)  # fmt: skip
WRITING = os.O_WRONLY | os.O_RDWR | os.O_CREAT | os.O_TRUNC


def confine(boards: int) -> None:
    """From now on this process can use its working directory, and import modules."""
    folder = Path.cwd().resolve()
    libraries = [path.resolve() for path in (FIRMWARE, PACKAGE, *map(Path, sys.path))]

    def is_allowed(name: Any, is_read: bool) -> bool:
        if isinstance(name, int):
            return True
        path = Path(os.path.realpath(os.fsdecode(name)))
        is_code = is_read and path.suffix in (".py", ".pyc")
        return any(map(path.is_relative_to, [folder, *libraries * is_code]))

    def audit(event: str, arguments: tuple[Any, ...]) -> None:
        if event == "open":
            is_fine = is_allowed(arguments[0], not arguments[2] & WRITING)
        elif event in CHANGING:
            paths = arguments[: 2 if event == "os.rename" else 1]
            is_fine = all(is_allowed(path, False) for path in paths)
        else:
            is_fine = not event.startswith(FORBIDDEN)
        if not is_fine:
            raise OSError(errno.EACCES, f"a dry run can't reach the computer ({event})")

    compat.limit_resources(MEMORY_BYTES, PROCESSOR_S + PROCESSOR_S_PER_BOARD * boards)
    threading.Thread(target=_exit_if_blocked, daemon=True).start()
    sys.dont_write_bytecode = True
    sys.addaudithook(audit)


def _exit_if_blocked() -> None:
    """Processor time doesn't limit a wait, and a limit by the clock would hit a busy computer."""
    before_s = -IDLE_PROCESSOR_S
    while time.process_time() - before_s >= IDLE_PROCESSOR_S:
        before_s = time.process_time()
        for _ in range(IDLE_S):  # A suspended process loses only one of these seconds.
            time.sleep(1)
    os._exit(errno.ETIMEDOUT)
