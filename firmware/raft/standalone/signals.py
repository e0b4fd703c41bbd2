"""Defers the signals that ask a process to end, so that its node can give its locks back first.

MicroPython can't run a signal handler safely, so there SIGTERM is blocked and polled for. A task
that never awaits therefore keeps it from taking effect, and child processes inherit the block.
"""

import sys

from raft.interpreter import IS_CPYTHON
from raft.storage.folder import libc

SIGINT, SIGTERM = 2, 15
SIG_BLOCK = 1 if sys.platform == "darwin" else 0  # the next number unblocks
SIG_IGN = 1
SIGSET_BYTES = 128


class _Handled:
    """Under CPython. A handler of the program's own stays, and a second signal isn't deferred."""

    def __init__(self) -> None:
        self._signal = signal = __import__("signal")
        self._number = 0
        self._replaced: dict = {}
        for number in SIGINT, SIGTERM, getattr(signal, "SIGBREAK", SIGTERM):
            if signal.getsignal(number) in (signal.SIG_DFL, signal.default_int_handler):
                try:
                    self._replaced[number] = signal.signal(number, self._note)
                except ValueError:
                    pass  # only the main thread gets signals
        if hasattr(signal, "pthread_sigmask"):  # Windows doesn't fork.
            self._masks: dict = {}  # by thread, during its fork
            __import__("os").register_at_fork(
                before=self._block, after_in_parent=self._unblock, after_in_child=self._in_child
            )

    def _block(self) -> None:
        """A child would lose a signal that came before its handlers are restored."""
        mask = self._signal.pthread_sigmask(self._signal.SIG_BLOCK, self._replaced)
        self._masks[__import__("_thread").get_ident()] = mask

    def _unblock(self) -> None:
        mask = self._masks.pop(__import__("_thread").get_ident())
        self._signal.pthread_sigmask(self._signal.SIG_SETMASK, mask)

    def _in_child(self) -> None:
        self.stop_deferring()
        self._unblock()

    def _note(self, number: int, frame: object) -> None:
        self._number = number
        self.stop_deferring()

    def deferred(self) -> int:
        """The number of the signal that has come, or 0."""
        return self._number

    def stop_deferring(self) -> None:
        for number, handler in self._replaced.items():
            if self._signal.getsignal(number) == self._note:
                self._signal.signal(number, handler)


class _Blocked:
    """Under MicroPython, which can't run a handler safely. A board has no signals."""

    def __init__(self) -> None:
        self._libc = library = libc()
        self._mask, self._pending = bytearray(SIGSET_BYTES), bytearray(SIGSET_BYTES)
        if library:
            self._set_handler = library.func("p", "signal", "ip")
            self._set_mask = library.func("i", "sigprocmask", "ipp")
            self._read_pending = library.func("i", "sigpending", "p")
            self._is_member = library.func("i", "sigismember", "pi")
            handler = self._set_handler(SIGTERM, SIG_IGN)
            self._set_handler(SIGTERM, handler)
            if not handler:  # the program has none of its own
                library.func("i", "sigaddset", "pi")(self._mask, SIGTERM)
            self._set_mask(SIG_BLOCK, self._mask, None)

    def deferred(self) -> int:
        if not self._libc:
            return 0
        self._read_pending(self._pending)
        return SIGTERM * self._is_member(self._pending, SIGTERM)

    def stop_deferring(self) -> None:
        if self._libc:
            # To ignore a signal for a moment discards one that is pending.
            self._set_handler(SIGTERM, self._set_handler(SIGTERM, SIG_IGN))
            self._set_mask(SIG_BLOCK + 1, self._mask, None)


def defer_signals() -> "_Handled | _Blocked":
    return _Handled() if IS_CPYTHON else _Blocked()
