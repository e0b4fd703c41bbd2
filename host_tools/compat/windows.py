"""Processes, files and sockets on Windows. `posix.py` says what each name is for.

Windows has no exec and no signals between processes. So a node is a child of `raftctl node`, which
starts it again after a reset. A job object ties a child's life to its parent's, and a named event
asks it to stop.
"""

import sys

assert sys.platform == "win32"

import asyncio
import errno
import json
import msvcrt
import os
import re
import secrets
import shutil
import signal
import socket
import subprocess
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from ctypes import byref, create_string_buffer, sizeof
from ctypes.wintypes import BOOL, DWORD, HANDLE, LPVOID, LPWSTR
from pathlib import Path
from typing import Any, NoReturn, Self

from host_tools.compat import win32

MAX_WAIT_S = 0.2  # Ctrl-C interrupts no wait for a socket or a process
PYTHON_OPTIONS: tuple[str, ...] = ("-X", "utf8")  # a board's files and output are UTF-8

STOP_EVENT = "RAFTCTL_STOP_EVENT"  # its name, in a child's environment
LOCK_FILE = ".lock"
RESTART_FILE = ".restart"  # environment variables for the next start, as JSON
RESTART = 0x52535421  # the exit status that asks for that start
KILLED = 137  # exit status, as a shell reports SIGKILL
REPLACE_S, REPLACE_PAUSE_S = 3.0, 0.02
FORBIDDEN = re.compile(r'[\x00-\x1f<>:"/\\|?*]|[. ]$')  # in the name of a file
DEVICE = re.compile(r"(?i)(CON|PRN|AUX|NUL|COM\d+|LPT\d) *(\.|$)")
RECEIVE_BYTES = 256 * 1024  # about what Linux gives a socket; the default holds only 64 KB
GUARD_POLL_S = 0.02

clock = time.monotonic


class _Job(subprocess.Popen[str]):
    """A child together with its own children. They all end when this process does.

    A child is rarely one process: a virtual environment's python.exe starts the real one.
    """

    def __init__(
        self,
        command: list[str],
        environment: Mapping[str, str],
        flags: int = subprocess.CREATE_NEW_PROCESS_GROUP,  # which Ctrl-C doesn't reach
        **options: Any,
    ) -> None:
        name = f"raftctl-stop-{secrets.token_hex(16)}"
        with ExitStack() as handles:
            self._stop = win32.CreateEvent(None, True, False, name)
            handles.callback(win32.CloseHandle, self._stop)
            self._job = win32.CreateJob(None, None)
            handles.callback(win32.CloseHandle, self._job)
            limits = win32.JobLimits()
            limits.basic.flags = win32.KILL_ON_JOB_CLOSE
            win32.SetJobInformation(
                self._job, win32.JOB_EXTENDED_LIMITS, byref(limits), sizeof(limits)
            )
            # Suspended until it is in the job, or its first child might not be.
            flags |= win32.CREATE_SUSPENDED
            super().__init__(
                command, env={**environment, STOP_EVENT: name}, creationflags=flags, **options
            )
            try:
                with _opened(self.pid) as process:
                    win32.AssignProcessToJob(self._job, process)
                    win32.ResumeProcess(process)
            except BaseException:
                super().kill()
                raise
            self._handles = handles.pop_all()

    def terminate(self) -> None:
        if self._job:
            win32.SetEvent(self._stop)

    def kill(self) -> None:
        """Return when all have gone: until then their files can't be opened or removed."""
        if self._job:
            with self._members() as processes:
                win32.TerminateJob(self._job, KILLED)
                for process in processes:
                    win32.WaitForSingleObject(process, win32.INFINITE)

    def wait(self, timeout: float | None = None) -> int:
        status = super().wait(timeout)
        self.kill()  # what it has left behind
        self._job = None
        self._handles.close()
        return status

    def pause(self) -> None:
        self._for_each(win32.SuspendProcess)

    def resume(self) -> None:
        self._for_each(win32.ResumeProcess)

    def _for_each(self, call: Callable[[int], object]) -> None:
        if self._job:
            with self._members() as processes:
                for process in processes:
                    with suppress(OSError):  # it is just ending
                        call(process)

    @contextmanager
    def _members(self) -> Iterator[list[int]]:
        found = win32.JobProcesses()
        win32.QueryJobInformation(
            self._job, win32.JOB_PROCESS_IDS, byref(found), sizeof(found), None
        )
        with ExitStack() as stack:
            processes = []
            for pid in found.ids[: found.count]:
                with suppress(OSError):  # it has just ended
                    processes.append(stack.enter_context(_opened(pid)))
            yield processes


class Process(_Job):
    def __init__(self, command: list[str], folder: Path, environment: Mapping[str, str]) -> None:
        super().__init__(
            command,
            environment,
            cwd=folder,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            encoding="utf-8",
            errors="replace",
        )


class Guarded:
    """A thread keeps the deadline, and the job ends with this process. There is no SIGTERM."""

    def __init__(
        self, command: list[str], environment: Mapping[str, str], term_at: float, kill_at: float
    ) -> None:
        self.is_overdue = False
        self._kill_at = kill_at
        self._has_ended = threading.Event()
        program = shutil.which(command[0]) or command[0]  # Windows alone would find no .cmd
        with ExitStack() as stack:
            for number in (signal.SIGINT, signal.SIGBREAK):  # the command gets them too
                stack.callback(signal.signal, number, signal.signal(number, lambda *_: None))
            self._job = _Job([program, *command[1:]], environment, flags=0, close_fds=False)
            self._resources = stack.pop_all()
        threading.Thread(target=self._guard, daemon=True).start()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exc_info: object) -> None:
        with self._resources:
            self._kill_at = 0.0
            self._has_ended.wait()

    def set_deadline(self, term_at: float, kill_at: float) -> None:
        self._kill_at = kill_at

    def wait(self, seconds: float) -> int | None:
        return self._job.returncode if self._has_ended.wait(seconds) else None

    def _guard(self) -> None:
        try:
            while self._job.returncode is None:
                if clock() >= self._kill_at:
                    self.is_overdue = True
                    self._job.kill()
                with suppress(subprocess.TimeoutExpired):
                    self._job.wait(GUARD_POLL_S)
        finally:
            self._has_ended.set()


def exit_like(status: int) -> NoReturn:
    """A status has 32 bits, which `sys.exit` takes only with a sign."""
    if status == -signal.SIGINT:
        status = win32.STATUS_CONTROL_C_EXIT
    sys.exit(status - (1 << 32) if status >= 1 << 31 else status)


@contextmanager
def _opened(pid: int) -> Iterator[int]:
    rights = win32.PROCESS_SET_QUOTA | win32.PROCESS_TERMINATE | win32.PROCESS_SUSPEND_RESUME
    process = win32.OpenProcess(rights | win32.SYNCHRONIZE, False, pid)
    try:
        yield process
    finally:
        win32.CloseHandle(process)


def become(command: list[str], folder: Path) -> NoReturn:
    """Run it as a child, and exit with its status. Ctrl-C stops it; a second one kills it."""
    signals: list[int] = []
    for number in (signal.SIGINT, signal.SIGBREAK):
        signal.signal(number, lambda number, frame: signals.append(number))
    interrupt_when_terminated()
    environment = dict(os.environ)
    while True:
        child = _Job(command, environment, close_fds=False)  # it inherits the lock
        while child.returncode is None:
            if len(signals) > 1:
                child.kill()
            elif signals:
                child.terminate()
            with suppress(subprocess.TimeoutExpired):
                child.wait(MAX_WAIT_S)
        if child.returncode != RESTART:
            sys.exit(child.returncode)
        environment |= json.loads((folder / RESTART_FILE).read_bytes())


def restart(folder: Path, variables: Mapping[str, str]) -> NoReturn:
    """In a child of `become`: end, and be started again with these environment variables."""
    (folder / RESTART_FILE).write_text(json.dumps(variables), encoding="utf-8")
    os._exit(RESTART)


def interrupt_when_terminated() -> None:
    """From now on, the parent's `Process.terminate` acts like Ctrl-C here."""
    name = os.environ.pop(STOP_EVENT, None)
    if name:
        event = win32.CreateEvent(None, True, False, name)  # opens the parent's

        def wait() -> None:
            win32.WaitForSingleObject(event, win32.INFINITE)
            signal.raise_signal(signal.SIGINT)

        threading.Thread(target=wait, daemon=True).start()


def on_stop_signals(callback: Callable[[], object]) -> None:
    """Ctrl-Break takes the place of SIGTERM."""
    loop = asyncio.get_running_loop()

    def handle(number: int, frame: object) -> None:
        if not loop.is_closed():
            loop.call_soon_threadsafe(callback)

    for number in (signal.SIGINT, signal.SIGBREAK):
        signal.signal(number, handle)


def lock_folder(folder: Path) -> int:
    """The lock is a file there that is open, and shared with no other process."""
    try:
        lock = _create(folder / LOCK_FILE, win32.OPEN_ALWAYS, None, is_inherited=True)
    except OSError as e:
        if e.winerror == win32.ERROR_SHARING_VIOLATION:
            raise BlockingIOError(errno.EAGAIN, e.strerror) from e
        raise
    return lock


def unlock_folder(lock: int) -> None:
    win32.CloseHandle(lock)


def create_private(file: Path) -> int:
    """Modes mean nothing here: its access list names the user, the system and administrators."""
    descriptor = LPVOID()
    rules = f"D:P(A;;FA;;;{_user()})(A;;FA;;;SY)(A;;FA;;;BA)"
    win32.StringToSecurityDescriptor(rules, win32.SDDL_REVISION, byref(descriptor), None)
    try:
        handle = _create(file, win32.CREATE_NEW, descriptor, is_inherited=False)
    finally:
        win32.LocalFree(descriptor)
    return msvcrt.open_osfhandle(handle, os.O_WRONLY | os.O_NOINHERIT)


def _create(file: Path, how: int, descriptor: LPVOID | None, is_inherited: bool) -> int:
    security = win32.SecurityAttributes(sizeof(win32.SecurityAttributes), descriptor, is_inherited)
    try:
        handle: int = win32.CreateFile(
            str(file), win32.GENERIC_WRITE, 0, byref(security), how, win32.FILE_ATTRIBUTE_NORMAL,
            None,
        )  # fmt: skip
    except OSError as e:
        e.filename = str(file)
        raise
    return handle


def _user() -> str:
    """The security identifier of this process's user."""
    token, text = HANDLE(), LPWSTR()
    found = create_string_buffer(win32.TOKEN_USER_BYTES)  # begins with a pointer to it
    win32.OpenProcessToken(win32.CURRENT_PROCESS, win32.TOKEN_QUERY, byref(token))
    try:
        win32.GetTokenInformation(token, win32.TOKEN_USER, found, len(found), byref(DWORD()))
    finally:
        win32.CloseHandle(token)
    win32.SidToString(LPVOID.from_buffer(found), byref(text))
    user = str(text.value)
    win32.LocalFree(text)
    return user


def is_open_elsewhere(device: str) -> bool:
    """Windows gives a port to one process at a time, so only the attempt to open it tells."""
    return False


def open_with_lines_low(port: Any) -> None:
    port.dtr = port.rts = False
    port.open()


def file_name(name: str) -> str:
    """A colon would write to a hidden stream, and COM3.log to a serial port."""
    name = FORBIDDEN.sub(lambda match: f"%{ord(match[0]):02X}", name)
    return f"_{name}" if DEVICE.match(name) else name


def replace(new: Path | str, old: Path | str) -> None:
    """That fails while a client or a virus scanner has either file open, so it is tried again."""
    end = time.monotonic() + REPLACE_S
    while True:
        try:
            return os.replace(new, old)
        except PermissionError:
            if time.monotonic() > end:
                raise
            time.sleep(REPLACE_PAUSE_S)


def udp_socket() -> socket.socket:
    made = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    prepare_udp(made)
    return made


def prepare_udp(udp: socket.socket) -> None:
    """By default, a datagram that found no listener makes the sender's next read fail."""
    off = BOOL(False)
    for code in (win32.SIO_UDP_CONNRESET, win32.SIO_UDP_NETRESET):
        with suppress(OSError):  # not every network provider knows both; readers skip errors
            win32.SocketIoctl(
                udp.fileno(), code, byref(off), sizeof(off), None, 0, byref(DWORD()), None, None
            )
    udp.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, RECEIVE_BYTES)


def limit_resources(memory_bytes: int, processor_s: int) -> None:
    job, limits = win32.CreateJob(None, None), win32.JobLimits()
    limits.basic.flags = win32.LIMIT_PROCESS_TIME | win32.LIMIT_PROCESS_MEMORY
    limits.basic.times[0], limits.memory[0] = processor_s * 10_000_000, memory_bytes
    win32.SetJobInformation(job, win32.JOB_EXTENDED_LIMITS, byref(limits), sizeof(limits))
    win32.AssignProcessToJob(job, win32.CURRENT_PROCESS)
