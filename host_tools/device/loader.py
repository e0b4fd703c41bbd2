"""One session with the loader in a chip's ROM, through esptool's Python API.

A session that writes runs esptool's stub, as Espressif's tools do: the ESP32's ROM can write a
misread status byte back to the flash, and so protect it.
"""

import re
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import Any, Self

import serial
from esptool import cmds
from esptool.loader import DEFAULT_CONNECT_ATTEMPTS, DEFAULT_TIMEOUT
from esptool.logger import TemplateLogger, log
from esptool.util import FatalError, flash_size_bytes

from host_tools.device import ports, stopping, usb
from host_tools.device.ports import PortAbsent, PortError
from host_tools.device.workers import allow_clean_up, checkpoint
from host_tools.terminal import is_somebody_there, notify

BAUD = ports.FLASH_BAUD
RESETS = DEFAULT_CONNECT_ATTEMPTS  # esptool varies the timing of DTR and RTS between them
VARIANTS = 4  # esptool has so many timings. A person is prompted after each was tried once.
RETURNS = 3  # how often a board may leave the bus while it is being reset
REOPEN_S = 3.0  # a port that has just come back can't be opened at once
CLEAN_UP_S = 15.0  # to finish a block or an erasure after an interruption, and reset the board
PRESS_S = 30.0  # for a person to press BOOT and RESET
PRESS_BOOT = "hold BOOT and press RESET now"
MUTE_FLASH = "communicate with the flash chip"  # in esptool's warning
CHECK_CABLE = "try again, with a shorter cable and without a hub"
CHECK_PINS = (
    "disconnect what is wired to the board's strapping pins (`raftctl manual wiring`), and try "
    "again"
)


class FlashError(Exception):
    """A board can't be flashed; the message is one line that says what to do."""


class Garbled(FlashError):
    """The loader has answered once, and then not as it should."""


class Loader:
    """The ROM loader of the board at `port`; a context manager.

    What runs on the board is stopped first, so that its outputs are safe.
    Unless `start` is called, the board is left as it was found: in its loader if it was waiting
    there, since it may take a person to get it back in, and else reset.
    may_ask: if the port can't reset the board, a person on the terminal is asked to.
    is_deaf: Ctrl-C has just been tried in vain, and isn't tried again.
    with_stub: run the stub. If that doesn't start, the session goes on with the ROM.
    Raises PortError; FlashError, also for a chip that is locked.
    """

    def __init__(
        self,
        port: str,
        baud: int = ports.BAUD,
        may_ask: bool = False,
        is_deaf: bool = False,
        with_stub: bool = False,
    ) -> None:
        self.port = usb.pin(port)
        self.was_waiting = False  # in its loader, as after BOOT and RESET
        # A raw bridge can't be told another rate.
        self._baud = ports.BAUD if port.startswith("socket://") else baud
        self._may_ask = may_ask and is_somebody_there()
        self._is_deaf = is_deaf
        self._with_stub = with_stub
        self._line: serial.Serial | None = None
        self._esp: Any = None
        self._was_open = False
        self._has_left = False  # the bus, at any time
        self._is_lost = False  # the port, in the last attempt to connect
        self._has_written = False
        self._has_stopped = False  # what ran on the board
        self._connect_error = ""  # esptool's reason why a reset didn't reach the loader
        self.warnings: list[str] = []  # from esptool, a line each

    def __enter__(self) -> Self:
        _listener.warnings = self.warnings
        allow_clean_up(CLEAN_UP_S)
        try:
            if not self._is_deaf:
                self._stop()
            self._connect()
            self._has_stopped = False  # the reset at the end starts it again
            if self._with_stub:
                self._start_stub()
            with self._explained():
                self._prepare()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *exc_info: object) -> None:
        if self._esp and self.was_waiting:
            self._restore_baud()
        elif self._esp:
            self._reset()
        elif self._has_stopped:
            self._resume()
        self._close()
        allow_clean_up()

    def read(self, at: int, size: int) -> bytes:
        with self._explained():
            data: bytes = cmds.read_flash(self._esp, at, size, None, "detect", no_progress=True)
        return data

    def erase(self, at: int, size: int) -> None:
        with self._explained():
            cmds.erase_region(self._esp, at, size)

    def write(
        self, pieces: Sequence[tuple[int, bytes]], flash_bytes: int, progress: Callable[[int], None]
    ) -> None:
        """Write and verify those of the pieces (address, data) that aren't in the flash already.

        flash_bytes: what the boot loader is to take for the size of the flash. It refuses a table
        that goes beyond that, and MicroPython can't use the flash if there is less; stock firmware
        says 4 or 8 MB. progress: gets the address behind each block that was written.
        """
        self._has_written = True
        _listener.progress = progress
        # In one call, so that esptool's checks of the chip precede the first write.
        with self._explained():
            cmds.write_flash(
                self._esp, list(pieces), flash_size=f"{flash_bytes >> 20}MB", compress=True,
                skip_flashed=True,
            )  # fmt: skip

    def start(self) -> bool:
        """End the session and start what the flash holds. False if that may take a press of RESET.

        USB-Serial/JTAG can't undo BOOT and RESET, and nor can a port without DTR and RTS. The
        watchdog can, but esptool has no such reset for the ESP32 and the C6.
        """
        esp = self._esp
        self._restore_baud()
        self._reset()
        self._close()
        # MicroPython replaces the ROM's USB device with its own, on chips that have USB-OTG.
        may_change = self._has_left or self._has_written or self.was_waiting
        if may_change and esp.USB_OTG_SUPPORTED and usb.is_native(self.port):
            usb.wait_for_change(self.port)
        return not self.was_waiting or bool(esp.WATCHDOG_RESET_SUPPORTED)

    def _stop(self) -> None:
        self._open()
        assert self._line
        try:
            self._has_stopped = stopping.stop(self._line)
        except OSError:
            self._has_left = True
        finally:
            self._close()

    def _resume(self) -> None:
        """The loader wasn't reached, so no reset will start what was stopped."""
        self._close()
        with suppress(PortError, OSError):
            self._line = ports.open_port(self.port)
            stopping.resume(self._line)

    def _connect(self) -> None:
        slow = min(self._baud, ports.BAUD)
        self.was_waiting = self._sync(slow)
        if self.was_waiting:
            return
        for _ in range(RETURNS):
            if self._sync(slow, resets=min(RESETS, VARIANTS) if self._may_ask else RESETS):
                return
            if not self._is_lost:
                break
            # It comes back in its loader; another reset could start its program again.
            if self._sync(slow):
                return
        # An interrupted run, or another tool, leaves a loader at its last baud rate.
        others = {self._baud, BAUD, ports.BAUD} - {slow}
        self.was_waiting = any(map(self._sync, sorted(others))) or self._is_pressed(slow)
        if not self.was_waiting:
            raise FlashError(
                f"{self.port} has no board that answers: hold its BOOT button, press RESET, and "
                "try again, on a terminal if possible; or the cable carries no data, or something "
                f"is wired to a strapping pin{_quoted(self._connect_error, *self.warnings)}"
            )

    def _start_stub(self) -> None:
        try:
            with self._explained():
                self._esp = cmds.run_stub(self._esp)
        except Garbled:  # It may have crashed the chip, which then needs another reset.
            self.warnings.append("The stub didn't start, so the ROM's loader was used.")
            was_waiting = self.was_waiting
            self._close()
            self._connect()
            self.was_waiting &= was_waiting

    def _is_pressed(self, baud: int) -> bool:
        """Ask for BOOT and RESET; whether the loader answers in time."""
        if not self._may_ask:
            return False
        notify(f"{self.port} can't be reset:\n  {PRESS_BOOT}")
        end = time.monotonic() + PRESS_S
        while time.monotonic() < end:
            if self._sync(baud):
                return True
        return False

    def _sync(self, baud: int, resets: int | None = None) -> bool:
        """Whether the loader answers; resets: how many to try, None for none."""
        checkpoint()
        self._open()
        mode, attempts = ("no-reset", 1) if resets is None else ("default-reset", resets)
        try:
            self._esp = cmds.detect_chip(self._line, baud, mode, connect_attempts=attempts)
        except Exception as e:
            self._is_lost = _is_disconnect(e)
            self._has_left |= self._is_lost
            self._close()
            if resets:
                self._connect_error = _first_line(e)
            if "Failed to autodetect" in str(e):
                raise FlashError(
                    f"{self.port} has a chip that esptool doesn't know: upgrade esptool, or use "
                    "another board"
                ) from e
            return False
        return True

    def _open(self) -> None:
        end = None
        while True:
            self.port = usb.current(self.port)
            try:
                self._line = ports.open_port(self.port)
                self._was_open = True
                return
            except Exception as e:
                # A blank chip resets itself again and again, and its own USB with it.
                was_there = self._was_open or usb.is_native(self.port)
                self._has_left |= was_there and isinstance(e, PortAbsent)
                if not self._has_left and isinstance(e, PortError):
                    raise
                end = end or time.monotonic() + REOPEN_S
                if time.monotonic() > end:
                    raise FlashError(self._gone()) from e
                time.sleep(usb.POLL_S)

    def _prepare(self) -> None:
        esp = self._esp
        assert self._line
        # Else esptool sets and restores it for each command, which takes 0.2 s over RFC 2217.
        self._line.timeout = DEFAULT_TIMEOUT
        if lock := _lock(esp):
            raise FlashError(
                f"{self.port} has a chip that is locked by {lock}, and stock MicroPython could "
                "ruin it for good: use another board"
            )
        # esptool would reopen a lost port by its name, which may be another board's by then.
        esp.WRITE_FLASH_ATTEMPTS = 1
        if esp.get_baud() != self._baud:
            esp.change_baud(self._baud)
        cmds.attach_flash(esp)
        self.chip: str = esp.CHIP_NAME.lower().replace("-", "")
        self.mac = bytes(esp.read_mac("BASE_MAC")).hex(":")
        self.features = ", ".join(esp.get_chip_features())
        self.flash_bytes: int = flash_size_bytes(cmds.detect_flash_size(esp) or "4MB")

    def _restore_baud(self) -> None:
        """A loader that isn't reset keeps its rate, and the next session wouldn't be heard."""
        with suppress(Exception):  # the session may have failed
            if self._esp.get_baud() != ports.BAUD:
                self._esp.change_baud(ports.BAUD)

    def _reset(self) -> None:
        esp, line = self._esp, self._line
        assert line
        with suppress(Exception):  # native USB leaves the bus in the middle of this
            if hasattr(esp, "RTC_CNTL_FORCE_DOWNLOAD_BOOT_MASK"):  # set by MicroPython
                with suppress(FatalError):
                    esp.write_reg(
                        esp.RTC_CNTL_OPTION1_REG, 0, esp.RTC_CNTL_FORCE_DOWNLOAD_BOOT_MASK
                    )
            if esp.WATCHDOG_RESET_SUPPORTED and (self.was_waiting or esp.uses_usb_otg()):
                esp.watchdog_reset()
                return
            with suppress(OSError):  # both are up unless esptool has reset it; see `ports.close`
                line.rts = False
                line.dtr = False
            esp.hard_reset()
            line.close()  # with the lines as esptool has left them: some adapters need that

    def _close(self) -> None:
        if self._line:
            ports.close(self._line)
        self._line = self._esp = None

    @contextmanager
    def _explained(self) -> Iterator[None]:
        try:
            yield
        except FlashError:
            raise
        except Exception as e:  # on a garbled reply, esptool raises more than its FatalError
            if _is_disconnect(e):
                raise FlashError(self._gone()) from e
            is_mute = any(MUTE_FLASH in warning for warning in self.warnings)
            raise Garbled(
                f"{self.port}: esptool failed ({_first_line(e)}): "
                f"{CHECK_PINS if is_mute else CHECK_CABLE}{_quoted(*self.warnings)}"
            ) from e

    def _gone(self) -> str:
        return (
            f"{self.port} has gone away in the middle: check the cable, plug the board in again, "
            f"and try again{_quoted(*self.warnings)}"
        )


def _lock(esp: Any) -> str:
    """What in the chip's eFuses keeps it from starting a plain, unsigned boot loader, if any."""
    if esp.secure_download_mode:  # first: in that mode no register can be read
        return "Secure Download Mode"
    if esp.get_secure_boot_enabled():
        return "secure boot"
    return "flash encryption" if esp.get_flash_encryption_enabled() else ""


def _first_line(error: Exception) -> str:
    return str(error).strip().partition("\n")[0] or type(error).__name__


def _quoted(*messages: str) -> str:
    """The end of an error that repeats esptool's messages; empty if there are none."""
    text = " ".join(dict.fromkeys(filter(None, messages)))
    return f". esptool said: {text}" if text else ""


def _is_disconnect(error: Exception) -> bool:
    """pyserial lets the errors of termios through, a module that Windows lacks."""
    return isinstance(error, OSError) or type(error).__module__ == "termios"


class _Listener(threading.local):
    """esptool has one logger, and each board is flashed in a thread of its own."""

    progress: Callable[[int], None] | None = None
    warnings: list[str] | None = None


class _Logger(TemplateLogger):  # type: ignore[misc]
    """Silences esptool, and passes on its warnings and how far it has written."""

    def progress_bar(
        self, cur_iter: int, total_iters: int, prefix: str = "", *args: object, **kwargs: object
    ) -> None:
        checkpoint()
        address = re.match(r"Writing at (0x\w+)", prefix)
        if address and _listener.progress:
            _listener.progress(int(address[1], 16))

    def warning(self, message: str) -> None:
        if _listener.warnings is not None:
            _listener.warnings.append(" ".join(message.split()))

    def print(self, *args: object, **kwargs: object) -> None:
        pass

    note = error = stage = set_verbosity = print


_listener = _Listener()
log.set_verbosity("silent")  # esptool has bound some warnings to its first logger
log.set_logger(_Logger())
