"""The REPL of a board, through mpremote."""

import binascii
import hashlib
import struct
import time
import zlib
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any, Self, TypeVar

import serial
from mpremote import transport_serial
from mpremote.transport import TransportError, TransportExecError
from mpremote.transport_serial import SerialTransport

from host_tools import syntax
from host_tools.device import ports, usb
from host_tools.device.workers import checkpoint

STOP_S = 1.5  # for what runs to end after Ctrl-C
# What a board prints before it waits for a look-up (firmware/board/supervision/halt.py)
LOOKING_UP, LOOKUP_S = b"Waiting for the name server.", 27.0
STOPS = 3  # a node that has much to do may need another one
STORM_S = 2.0  # of Ctrl-C without a pause, for what has caught a single one
START_S = 5.0  # of the same, from a reset until MicroPython has started
PRESS_S = 20.0  # and where a hand presses RESET
RESETS = 3  # the program may have been faster
QUIET_S = 0.3  # without an answer, after which none is under way any more
ENTER_S = 5.0  # for a soft reset, boot.py included
BOOT_S = 1.0  # boot.py's share of the time to a safe pin (RESTART_MS, firmware/board/app/guard.py)
READ_S = 10.0  # the longest that a board may be silent in the middle of something
COMPACTING = 9  # times as long for work on files: any write may make littlefs compact a folder
SLOW_BYTES_PER_S = 2048  # allowed for a file system that has to erase and move blocks
WINDOW_BITS = 12
CHUNK = 1 << WINDOW_BITS  # bytes of a file sent at a time: a block of flash, and zlib's window
PROMPT = b">>> "
CTRL_B, CTRL_C, CTRL_D = b"\x02", b"\x03", b"\x04"
# `except:` catches the first; the next comes before it has gone on to its `try`. At last, out of a
# raw REPL.
STORM = 20 * CTRL_C + CTRL_B
MISSING = "ImportError", "AttributeError"  # errors of a MicroPython that lacks a feature
ISOLATED = "import builtins\nbuiltins.exec({!r}, builtins.globals().setdefault('_raftctl', {{}}))"
NO_SPACE = 28  # ENOSPC, as MicroPython's OSError tells it
# The serial line is the bottleneck of a deployment, so files travel compressed. A damaged chunk
# becomes empty, which the file's hash then shows.
INFLATE = f"""
import binascii, deflate, io
def inflate(text):
    try:
        return deflate.DeflateIO(io.BytesIO(binascii.a2b_base64(text))).read({CHUNK})
    except (OSError, EOFError, ValueError):
        return b""
"""

# Before it raises, mpremote prints what the board has sent last.
transport_serial.print = lambda *said: None


class ReplError(Exception):
    """The board can't be talked to by its REPL; the message is one line that says what to do."""


class Unstoppable(ReplError):
    """No REPL answers: a program runs there that Ctrl-C doesn't stop, or nothing does."""


class BoardFailed(ReplError):
    """What the board was to do has raised an exception there. error: its last line."""

    def __init__(self, port: str, error: str) -> None:
        super().__init__(f"{port}: the board says {error}")
        self.error = error

    @property
    def is_full(self) -> bool:
        """Whether its file system is."""
        return self.error == f"OSError: {NO_SPACE}" or "ENOSPC" in self.error


# Resets the board at that port, and tells for how long MicroPython may take from then on to start
# (s); 0 if there is none.
Reset = Callable[[str], float]
T = TypeVar("T")


def inflating(chunk: bytes) -> str:
    """The expression that gives these bytes, at most CHUNK, on a board that has run INFLATE."""
    text = binascii.b2a_base64(zlib.compress(chunk, 9, WINDOW_BITS), newline=False)
    return f"inflate({text!r})"


class _Transport(SerialTransport):  # type: ignore[misc]
    """Runs commands in a namespace of their own while a program's globals are on the board.

    Otherwise they would overwrite its variables, and call its `open` in place of the builtin.
    """

    is_fresh = False

    def __init__(self, line: serial.Serial) -> None:
        # mpremote takes no open port, and would raise RTS on the one that it opens.
        super().__init__("loop://")
        self.serial = line
        with suppress(OSError):  # The first read reports a port that has gone.
            line.timeout = READ_S

    def exec_raw_no_follow(self, command: str) -> None:
        super().exec_raw_no_follow(command if self.is_fresh else ISOLATED.format(command))


class Repl:
    """The raw REPL of the board at `port`; a context manager that leaves it at its prompt.

    What runs there is stopped; then, if `fresh`, a soft reset gives all of the heap back. What
    can't be stopped is reset, if that is given, and stopped while it starts.
    on_silence: is called if the first Ctrl-C brings no prompt.
    has_slow_boot: the last soft reset, which runs boot.py, took more than BOOT_S.
    was_renewed: there was a soft reset, which also ends a program's timers and threads.
    Raises PortError, ReplError, and what `reset` does.
    """

    def __init__(
        self,
        port: str,
        fresh: bool = True,
        reset: Reset | None = None,
        on_silence: Callable[[], object] = lambda: None,
    ) -> None:
        self.port = port
        self._on_silence = on_silence
        self._fresh = fresh
        self._reset = reset
        self.has_slow_boot = False
        self.was_renewed = False

    def __enter__(self) -> Self:
        try:
            self._open(self._stop)
        except Unstoppable:
            if not self._reset or not self._restart(self._reset):
                raise
        return self

    def _restart(self, reset: Reset) -> bool:
        """Stop MicroPython in its first steps, before its program can prevent that.

        Whether there is MicroPython. Raises Unstoppable.
        """
        for _ in range(RESETS):
            start_s = reset(self.port)
            if not start_s:
                return False
            with suppress(Unstoppable):
                self._open(partial(self._storm, start_s))
                return True
        raise Unstoppable(
            f"{self.port} runs a program that can't be stopped, not even after a reset: "
            "`raftctl up` overwrites it through the ROM loader"
        )

    def _open(self, stop: Callable[[], None]) -> None:
        self.port = usb.current(self.port)
        self._transport = _Transport(ports.open_port(self.port))
        try:
            self._call(stop)
            self._call(self._transport.enter_raw_repl, False, ENTER_S)
            if self._fresh:
                self.renew()
        except ReplError:
            ports.close(self._transport.serial)
            raise

    def __exit__(self, *exc_info: object) -> None:
        try:
            if self._transport.in_raw_repl:
                self._call(self._transport.exit_raw_repl)
        except ReplError:
            if exc_info[0] is None:
                raise
        finally:
            ports.close(self._transport.serial)

    def renew(self) -> None:
        """A soft reset: the heap is empty again."""
        self.was_renewed, began = True, time.monotonic()
        try:
            self._call(self._transport.enter_raw_repl, True, ENTER_S)
            self._transport.is_fresh = self._fresh
        except Unstoppable:
            self._call(self._storm, STORM_S)
            self._call(self._transport.enter_raw_repl, False, ENTER_S)
        self.has_slow_boot = time.monotonic() - began > BOOT_S

    def retrying(self, work: Callable[["Repl"], T]) -> T:
        """Call `work`, and once more after a soft reset if it fails.

        A program that was only interrupted may have left a full heap, or a timer that prints.
        """
        try:
            return work(self)
        except ReplError as e:
            if isinstance(e, BoardFailed) and e.error.startswith(MISSING):
                raise
            self.renew()
            return work(self)

    def run(self, code: str, size: int | None = None) -> str:
        """What it prints. Raises ReplError; BoardFailed for an exception there.

        size: the bytes of flash that the code works on, for which it gets more time; 0 for an
        empty file.
        """
        checkpoint()
        wait_s = READ_S if size is None else COMPACTING * READ_S + size / SLOW_BYTES_PER_S
        printed: bytes = self._call(self._execute, code, wait_s)
        return printed.decode(errors="replace")

    def _execute(self, code: str, wait_s: float) -> Any:
        printed, error = self._transport.exec_raw(code, wait_s)
        if error:
            raise TransportExecError(printed, error.decode(errors="replace"))
        return printed

    def value(self, code: str, size: int | None = None) -> Any:
        """The value whose `repr` the code prints."""
        printed = self.run(code, size).strip()
        try:
            return syntax.literal(printed)
        except (ValueError, SyntaxError):
            raise ReplError(
                f"{self.port}: {printed[:60]!r} is not a valid reply: check the cable and try again"
            ) from None

    def read(self, path: str) -> bytes:
        """All of a file."""
        data, there = b"", None
        try:
            data = bytes(self._call(self._transport.fs_readfile, path, CHUNK))
            there = self._call(self._transport.fs_hashfile, path, "sha256", CHUNK)
        except (ValueError, SyntaxError):
            pass  # noise
        if there != hashlib.sha256(data).digest():
            raise ReplError(
                f"{self.port}: {path} was corrupted in transfer: check the cable and try again"
            )
        return data

    def write(self, path: str, data: bytes, progress: Callable[[int], None]) -> None:
        """Write a file. progress: is told how many bytes are there."""
        self.run(f"file = open({path!r}, 'wb')", len(data))
        self.send("file.write", data, progress)
        self.run("file.close()", len(data))

    def send(self, function: str, data: bytes, progress: Callable[[int], None]) -> None:
        """Call a function there with the data, piece by piece. progress: as in `write`."""
        self.run(INFLATE, len(data))
        for at in range(0, len(data), CHUNK):
            self.run(f"{function}({inflating(data[at : at + CHUNK])})", len(data))
            progress(min(at + CHUNK, len(data)))

    def restart(self) -> serial.Serial:
        """A soft reset, after which the board runs its main.py; gives the port, still open."""
        self._call(self._transport.exit_raw_repl)
        self._call(self._transport.serial.write, CTRL_D)
        port: serial.Serial = self._transport.serial
        port.timeout = 0  # as `ports.read` wants it
        return port

    def reset(self) -> None:
        """A hard reset, which unlike `restart` also stops the watchdog."""
        self._transport.in_raw_repl = False
        with suppress(ReplError):  # Native USB leaves the bus.
            self._call(self._transport.exec_raw_no_follow, "import machine\nmachine.reset()")
            self._call(self._sees_prompt, b"", STOP_S)

    def _stop(self) -> None:
        # Before mpremote does the same: what it sends next is for the REPL, and must not come
        # while the program still runs, which may read it.
        for attempt in range(STOPS):
            if self._sees_prompt(b"\r" + CTRL_C, STOP_S):
                return
            if not attempt:
                self._on_silence()
        self._storm(STORM_S)

    def _storm(self, seconds: float) -> None:
        """Ctrl-C again and again, until there is a prompt."""
        end = time.monotonic() + seconds
        while not self._sees_prompt(STORM, ports.POLL_S):
            checkpoint()
            if time.monotonic() > end:
                raise self._unanswered()
        # It answers all that is under way; but a timer of the program may go on printing.
        end = time.monotonic() + ENTER_S
        quiet = time.monotonic() + QUIET_S
        while time.monotonic() < min(quiet, end):
            if self._come():
                quiet = time.monotonic() + QUIET_S
            time.sleep(ports.POLL_S)

    def _unanswered(self) -> Unstoppable:
        return Unstoppable(
            f"{self.port} doesn't answer: press RESET on the board and try again; if it has no "
            "MicroPython yet, or a program that can't be stopped, run `raftctl up`"
        )

    def _sees_prompt(self, typed: bytes, wait_s: float) -> bool:
        """Whether a prompt is the last that comes after that."""
        heard, end = b"", time.monotonic() + wait_s
        try:
            self._transport.serial.write(typed)
            while True:
                heard = heard[1 - len(LOOKING_UP) :] + self._come()
                if LOOKING_UP in heard:
                    end = time.monotonic() + LOOKUP_S
                if heard.endswith(PROMPT):
                    return True
                if time.monotonic() > end:
                    return False
                time.sleep(ports.POLL_S)
        except serial.SerialTimeoutException:
            return False  # it takes nothing

    def _come(self) -> bytes:
        """What has come; of a program that prints without end, a part."""
        line, data = self._transport.serial, b""
        while len(data) < CHUNK and (count := line.in_waiting):  # 1 at most for a socket
            data += line.read(count)
        return data

    def _call(self, function: Callable[..., Any], *args: Any) -> Any:
        try:
            return function(*args)
        except TransportExecError as e:
            lines = e.error_output.strip().splitlines()
            raise BoardFailed(self.port, lines[-1] if lines else "nothing") from e
        except (TransportError, struct.error) as e:  # the latter: where mpremote reads too little
            raise self._unanswered() from e
        except OSError as e:
            raise ReplError(
                f"{self.port} has gone away: check the cable, plug the board in again, and try "
                "again"
            ) from e
