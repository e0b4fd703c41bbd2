"""Linux and macOS."""

import sys

assert sys.platform != "win32"

import fcntl
import math
import os
import resource
import select
import signal
import socket
import struct
import subprocess
import termios
import threading
import time
import tty
from collections.abc import Callable, Mapping
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any, NoReturn, Self, TextIO

from host_tools.compat import posix_guard

MAX_WAIT_S = math.inf  # the longest that a blocking call may take, for Ctrl-C to be noticed
PYTHON_OPTIONS: tuple[str, ...] = ()  # of a CPython that runs a node
KEYS_BYTES = 4096  # read at a time
LSOF_S = 5.0

clock = posix_guard.clock


class Process(subprocess.Popen[str]):
    """A child whose output, with its errors, is read from `stdout`.

    Ctrl-C doesn't reach it: its parent decides when it ends. `terminate` lets it clean up.
    """

    def __init__(self, command: list[str], folder: Path, environment: Mapping[str, str]) -> None:
        super().__init__(
            command,
            cwd=folder,
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            errors="replace",
            start_new_session=True,
        )

    def pause(self) -> None:
        self.send_signal(signal.SIGSTOP)

    def resume(self) -> None:
        self.send_signal(signal.SIGCONT)


class Guarded:
    """A command that uses this process's streams and terminal, and can't outlive a deadline.

    It and its descendants get SIGTERM at `term_at` and SIGKILL at `kill_at`, both by `clock`,
    whatever this process does meanwhile. They are ended early if this process dies or is told to
    stop; Ctrl-C is left to the command. Descendants are waited for, unless a signal has ended it.

    A context manager, for the main thread. is_overdue: the deadline has ended it.
    """

    def __init__(
        self, command: list[str], environment: Mapping[str, str], term_at: float, kill_at: float
    ) -> None:
        self.is_overdue = False
        self._socket, other = socket.socketpair()
        with other, ExitStack() as stack:
            stack.enter_context(self._socket)
            for number in (signal.SIGINT, signal.SIGQUIT, signal.SIGHUP, signal.SIGTERM):
                if signal.getsignal(number) != signal.SIG_IGN:
                    stack.callback(signal.signal, number, signal.signal(number, self._on_signal))
            posix_guard.adopt_orphans()
            other.set_inheritable(True)
            words = map(str, (posix_guard.__file__, other.fileno(), term_at, kill_at))
            self._guard = subprocess.Popen(
                [sys.executable, "-I", "-S", *words, *command], env=environment, close_fds=False
            )
            self._resources = stack.pop_all()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exc_info: object) -> None:
        with self._resources:
            self._stop()
            self._guard.wait()

    def set_deadline(self, term_at: float, kill_at: float) -> None:
        """Has no effect once the command is being ended."""
        with suppress(OSError):
            self._socket.send(posix_guard.DEADLINES.pack(term_at, kill_at), socket.MSG_DONTWAIT)

    def wait(self, seconds: float) -> int | None:
        """Its status once all have ended, or None. Raises OSError if it couldn't be started."""
        if not select.select([self._socket], [], [], seconds)[0]:
            return None
        report = b""
        with suppress(ConnectionError):
            report = self._socket.recv(posix_guard.REPORT.size)
        self._guard.wait()
        if not report:  # the guard was killed, and its orphans are this process's children now
            while posix_guard.signal_descendants(signal.SIGKILL):
                time.sleep(posix_guard.POLL_S)
                posix_guard.reap()
            return self._guard.returncode
        status, self.is_overdue, error = posix_guard.REPORT.unpack(report)
        if error:
            raise OSError(error, os.strerror(error))
        return int(status)

    def _on_signal(self, number: int, frame: object) -> None:
        # A terminal sends these two to the command as well, which may have a use for them.
        if number not in (signal.SIGINT, signal.SIGQUIT) or not _is_in_foreground():
            self._stop()
        else:
            self.set_deadline(posix_guard.INTERRUPTED, 0.0)

    def _stop(self) -> None:
        with suppress(OSError):
            self._socket.shutdown(socket.SHUT_WR)


def _is_in_foreground() -> bool:
    try:
        with open("/dev/tty", "rb", buffering=0) as terminal:
            return os.tcgetpgrp(terminal.fileno()) == os.getpgrp()
    except OSError:
        return False


def exit_like(status: int) -> NoReturn:
    """End this process as a child has ended: a negative status is a signal."""
    if status == -signal.SIGINT:  # a shell leaves its loop or script only if the child died of it
        signal.signal(signal.SIGINT, signal.SIG_DFL)
        signal.raise_signal(signal.SIGINT)
    sys.exit(status if status >= 0 else 128 - status)


def become(command: list[str], folder: Path) -> NoReturn:
    """Run the command in the place of this process. folder: one that this process has locked."""
    os.execv(command[0], command)


def lock_folder(folder: Path) -> int:
    """The number of an open file that keeps others out. Raises BlockingIOError if one is in.

    The lock lasts as long as the process, however that ends, and whatever it becomes.
    """
    lock = os.open(folder, os.O_RDONLY)
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError:
        os.close(lock)
        raise
    os.set_inheritable(lock, True)
    return lock


def unlock_folder(lock: int) -> None:
    os.close(lock)


def on_stop_signals(callback: Callable[[], object]) -> None:
    """From now on, Ctrl-C and SIGTERM make the running event loop call this."""
    import asyncio  # It takes long to import, and most commands don't need it.

    for number in (signal.SIGINT, signal.SIGTERM):
        asyncio.get_running_loop().add_signal_handler(number, callback)


def create_private(file: Path) -> int:
    """Create a file that no other user can read; its number, open for writing."""
    return os.open(file, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)


def is_open_elsewhere(device: str) -> bool:
    """Whether another process has the device open. Only root sees those of other users."""
    path, own = os.path.realpath(device), str(os.getpid())
    if not os.path.isdir("/proc/self/fd"):
        with suppress(OSError, subprocess.TimeoutExpired):
            command = ["lsof", "-t", "--", path, path.replace("/dev/cu.", "/dev/tty.")]
            listed = subprocess.run(command, capture_output=True, text=True, timeout=LSOF_S)
            return bool({*listed.stdout.split()} - {own})
        return False
    for process in {*filter(str.isdecimal, os.listdir("/proc"))} - {own}:
        with suppress(OSError):
            for number in os.listdir(f"/proc/{process}/fd"):
                with suppress(FileNotFoundError):
                    if os.readlink(f"/proc/{process}/fd/{number}") == path:
                        return True
    return False


def open_with_lines_low(port: Any) -> None:
    """Open a pyserial port. The kernel raises DTR and RTS, so lower both in one step."""
    port.open()
    with suppress(OSError):  # The driver may have no such lines.
        fcntl.ioctl(port.fileno(), termios.TIOCMSET, struct.pack("I", 0))
        port.rts = port.dtr = False  # esptool sets DTR again to what pyserial remembers.


def file_name(name: str) -> str:
    """A name that a file can have here, for one that comes from elsewhere."""
    return name


def replace(new: Path, old: Path) -> None:
    """Rename `new` to `old` in one step, whether or not that exists."""
    new.replace(old)


def udp_socket() -> socket.socket:
    return socket.socket(socket.AF_INET, socket.SOCK_DGRAM)


def prepare_streams() -> None:
    """The standard streams need nothing here."""


def is_terminal(stream: TextIO) -> bool:
    return stream.isatty()


class Keyboard:
    """Gives keys at once, without echo; a context manager that restores the terminal.

    raw: Ctrl-C is a key like any other, and output is shown as it is.
    """

    def __init__(self, raw: bool = False) -> None:
        self._raw = raw

    def __enter__(self) -> Self:
        self._input = sys.stdin.fileno()
        self._cooked = termios.tcgetattr(self._input)
        (tty.setraw if self._raw else tty.setcbreak)(self._input)
        return self

    def __exit__(self, *exc_info: object) -> None:
        termios.tcsetattr(self._input, termios.TCSADRAIN, self._cooked)

    def read(self) -> bytes | None:
        """What was typed since the last call, without waiting; None if the terminal has gone."""
        if not select.select([self._input], [], [], 0)[0]:
            return b""
        return os.read(self._input, KEYS_BYTES) or None


def limit_resources(memory_bytes: int, processor_s: int) -> None:
    """Beyond these, this process gets a MemoryError or is ended. No file may exceed its memory."""
    limits = {
        resource.RLIMIT_DATA: memory_bytes, resource.RLIMIT_FSIZE: memory_bytes,
        resource.RLIMIT_CPU: processor_s, resource.RLIMIT_CORE: 0,
    }  # fmt: skip
    for name, limit in limits.items():
        with suppress(ValueError, OSError):  # The present limit may be lower.
            resource.setrlimit(name, (limit, limit))

    def watch_memory() -> None:
        while resource.getrusage(resource.RUSAGE_SELF).ru_maxrss < memory_bytes:
            time.sleep(0.05)
        os.kill(os.getpid(), signal.SIGKILL)

    if sys.platform == "darwin":  # It enforces no limit on memory, and counts the usage in bytes.
        threading.Thread(target=watch_memory, daemon=True).start()
