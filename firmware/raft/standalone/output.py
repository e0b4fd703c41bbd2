"""Writes to a computer's stdout without waiting for a reader that has stopped.

A full pipe, or a terminal after Ctrl-S, blocks a write for as long as it likes. The stream can't be
made non-blocking, because other processes share that flag. So under CPython a thread does the
write. MicroPython's threads share the heap without a lock, so there each piece is polled for.
"""

import io
import sys

from raft.interpreter import IS_CPYTHON

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Any, Callable

WAIT_MS = 25  # for a reader that has kept up so far; less than any heartbeat
LAST_WAIT_MS = 1000  # for what is left when the process ends
MAX_WAITING_BYTES = 65536  # beyond these, text is dropped
PIPE_BYTES = 512  # a pipe that polls as writable takes so many at once (PIPE_BUF of POSIX)
TERMINAL_BYTES = 128  # the same of a terminal, if they have no line feed


class Output:
    """stream: stdout or stderr. Text is written in order, and is dropped only in whole calls."""

    def __init__(self, stream: "Any") -> None:  # type: ignore[explicit-any]
        self._stream = stream
        self._waiting: list = []  # of (data, on_lost); the first may be partly written
        self._waiting_bytes = 0
        self._lock = __import__("_thread").allocate_lock()
        if IS_CPYTHON:
            self._idle = __import__("threading").Event()
            self._idle.set()
            __import__("atexit").register(self.drain, LAST_WAIT_MS)

    def put(self, data: bytes, on_lost: "Callable[[int], None]") -> None:
        """on_lost: gets the count of its lines if it is dropped, maybe in another thread."""
        with self._lock:
            was_idle = not self._waiting
            if was_idle or self._waiting_bytes + len(data) <= MAX_WAITING_BYTES:
                self._waiting.append((data, on_lost))
                self._waiting_bytes += len(data)
            else:
                on_lost(data.count(b"\n"))
            if IS_CPYTHON and was_idle:
                self._idle.clear()
        if IS_CPYTHON and was_idle:
            try:
                __import__("_thread").start_new_thread(self._write_all, ())
            except RuntimeError:  # The interpreter is shutting down, or has no more threads.
                self._write_all()
        self.drain(WAIT_MS if was_idle else 0)

    def drain(self, wait_ms: int = 0) -> None:
        """Write what waits, as far as the reader takes it within that time."""
        if IS_CPYTHON:
            self._idle.wait(wait_ms / 1000)
        elif self._waiting:
            with self._lock:
                self._write_pieces(wait_ms)

    def _write_all(self) -> None:
        # Below the stream's buffer, whose lock a blocked thread would keep through the shutdown
        raw = getattr(self._stream.buffer, "raw", self._stream.buffer)
        while True:
            try:
                self._stream.flush()  # What the app has printed goes first.
                written = raw.write(self._waiting[0][0])
            except (OSError, ValueError):
                written = None
            with self._lock:
                self._advance(written)
                if not self._waiting:
                    return self._idle.set()

    def _write_pieces(self, wait_ms: int) -> None:
        import select

        from raft.storage.folder import libc

        poller = select.poll()
        poller.register(self._stream, select.POLLOUT)
        is_terminal = libc() and libc().func("i", "isatty", "i")(self._stream.fileno())
        while self._waiting and poller.poll(wait_ms):
            piece = self._waiting[0][0][:PIPE_BYTES]
            if is_terminal:
                piece = piece[:TERMINAL_BYTES].split(b"\n")[0] or b"\n"
            try:
                self._advance(self._stream.write(piece))
            except OSError:
                self._advance(None)

    def _advance(self, written: "int | None") -> None:
        """So many bytes of the first text were written. None: that has failed, so drop it."""
        data, on_lost = self._waiting[0]
        if not written:
            on_lost(data.count(b"\n"))
        written = written or len(data)
        self._waiting_bytes -= written
        if written < len(data):
            self._waiting[0] = data[written:], on_lost
        else:
            self._waiting.pop(0)


def traceback_of(error: BaseException) -> str:
    stream = io.StringIO()
    if IS_CPYTHON:
        __import__("traceback").print_exception(error, file=stream)
    else:
        sys.print_exception(error, stream)  # type: ignore[attr-defined, unused-ignore]
    return stream.getvalue()
