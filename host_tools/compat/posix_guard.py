"""A program that runs a command, and ends it with all its descendants at a deadline.

    posix_guard.py SOCKET TERM_AT KILL_AT COMMAND...

It is a process of its own, so it works while its parent is stopped or dead. The parent sends later
deadlines through the socket, and closes its side to end the command early. The guard replies once,
with a REPORT. It imports only the standard library, to start fast.

The command stays in the parent's process group, so the terminal, Ctrl-C, Ctrl-Z and pipelines work
as usual. Its descendants are found by their parents, as many programs make a group of their own.
"""

import sys

assert sys.platform != "win32"

import ctypes
import errno
import os
import select
import signal
import struct
import time
from contextlib import suppress

DEADLINES = struct.Struct("dd")  # by `clock`: for SIGTERM, and for SIGKILL
REPORT = struct.Struct("i?i")  # status as in `subprocess`; it was overdue; errno of a failed start
GRACE_S = 10.0  # the longest time from SIGTERM to SIGKILL
POLL_S = 0.02
INTERRUPTED = -1.0  # in place of deadlines: Ctrl-C was pressed, so leftovers aren't waited for
NOTICE_S = 2.0  # until the user is told of leftovers
NOTICE = b"the command has ended; the lock is held until its background processes have, too\n"
SET_CHILD_SUBREAPER = 36  # linux/prctl.h


def clock() -> float:
    """Seconds; the same in all processes, and running while the computer sleeps."""
    return time.clock_gettime(getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC))


def adopt_orphans() -> None:
    """Descendants whose parent ends become this process's children. Only Linux can do that."""
    if sys.platform == "linux":
        ctypes.CDLL(None).prctl(SET_CHILD_SUBREAPER, ctypes.c_ulong(1), 0, 0, 0)


def _processes() -> list[tuple[int, int]]:
    """The id of each process, and that of its parent."""
    found = []
    if sys.platform == "linux":
        for name in filter(str.isdigit, os.listdir("/proc")):
            with suppress(OSError, IndexError), open(f"/proc/{name}/stat", "rb") as file:
                found.append((int(name), int(file.read().rpartition(b")")[2].split()[1])))
    else:
        with os.popen("echo $$; exec /bin/ps -A -o pid= -o ppid=") as lines:
            own, *numbers = map(int, lines.read().split())
        found = [pair for pair in zip(numbers[::2], numbers[1::2], strict=True) if pair[0] != own]
    return found


def signal_descendants(*numbers: int) -> bool:
    """Whether there is one that this user may signal."""
    children: dict[int, list[int]] = {}
    for pid, parent in _processes():
        children.setdefault(parent, []).append(pid)
    left, has_any = children.pop(os.getpid(), []), False
    while left:
        pid = left.pop()
        left += children.pop(pid, [])
        with suppress(ProcessLookupError, PermissionError):
            for number in numbers:
                os.kill(pid, number)
            has_any = True
    return has_any


def reap() -> dict[int, int]:
    """The status of each child that has ended since the last call."""
    ended = {}
    with suppress(ChildProcessError):
        while (found := os.waitpid(-1, os.WNOHANG))[0]:
            ended[found[0]] = os.waitstatus_to_exitcode(found[1])
    return ended


def _has_children() -> bool:
    """With `adopt_orphans`, whether there is any descendant."""
    if sys.platform != "linux":
        return False
    try:
        os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT)
    except ChildProcessError:
        return False
    return True


def _spawn(command: list[str]) -> int:
    """Raises OSError. As with execvp, a script without a #! line is left to the shell."""
    ignored_by_python = signal.SIGPIPE, signal.SIGXFSZ
    try:
        return os.posix_spawnp(command[0], command, os.environ, setsigdef=ignored_by_python)
    except OSError as e:
        if e.errno != errno.ENOEXEC:
            raise
    shell = ["/bin/sh", "-c", 'exec "$0" "$@"', *command]
    return os.posix_spawn(shell[0], shell, os.environ, setsigdef=ignored_by_python)


def guard(parent: int, term_at: float, kill_at: float, command: list[str]) -> bytes:
    received: list[int] = []
    for number in (signal.SIGINT, signal.SIGQUIT, signal.SIGHUP, signal.SIGTERM):
        if signal.getsignal(number) != signal.SIG_IGN:  # the command inherits that, as from nohup
            signal.signal(number, lambda number, frame: received.append(number))
    adopt_orphans()
    os.set_inheritable(parent, False)
    if clock() >= term_at:
        return REPORT.pack(0, True, 0)
    if received:  # the command doesn't exist yet, so it would miss the signal
        return REPORT.pack(-received[0], False, 0)
    try:
        child = _spawn(command)
    except OSError as e:
        return REPORT.pack(0, False, e.errno)
    os.setsid()  # what stops or kills the parent's group must not reach the guard

    status, is_overdue, is_interrupted, notice_at = None, False, False, clock() + NOTICE_S
    # Until `setsid`, Ctrl-C and Ctrl-\ reached the guard too. They are meant for the command.
    while signal.SIGHUP not in received and signal.SIGTERM not in received and not is_overdue:
        if select.select([parent], [], [], POLL_S)[0]:
            if not (data := os.read(parent, DEADLINES.size)):
                break
            if DEADLINES.unpack(data)[0] == INTERRUPTED:
                is_interrupted = True
            else:
                term_at, kill_at = DEADLINES.unpack(data)
            continue
        status = reap().get(child, status)
        # As under flock, what it has left running keeps the lock: it may still write its output.
        if status is None:
            notice_at = clock() + NOTICE_S
        elif status < 0 or is_interrupted or not _has_children():
            break
        elif clock() >= notice_at:
            notice_at = float("inf")
            with suppress(OSError):
                os.write(2, NOTICE)
        is_overdue = clock() >= term_at

    kill_at = min(kill_at, clock() + GRACE_S)
    has_any = signal_descendants(signal.SIGTERM, signal.SIGCONT)
    while has_any or status is None:
        time.sleep(POLL_S)
        status = reap().get(child, status)
        has_any = signal_descendants(signal.SIGKILL if clock() >= kill_at else 0)
    return REPORT.pack(status, is_overdue, 0)


if __name__ == "__main__":
    socket = int(sys.argv[1])
    report = guard(socket, float(sys.argv[2]), float(sys.argv[3]), sys.argv[4:])
    with suppress(OSError):  # the parent is dead
        os.write(socket, report)
