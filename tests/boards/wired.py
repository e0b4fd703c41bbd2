"""Virtual boards that are reset as real ones are, keep their baud rate, and leave the USB.

A plain Board enters its loader on esptool's first packet. These do so only by DTR, RTS and their
buttons. driver/sitecustomize.py gives the lines and the list of ports to raftctl's process.

Sources: esptool's "Troubleshooting" and "Boot Mode Selection"; MicroPython's
shared/tinyusb/mp_usbd_cdc.c and ports/esp32/modmachine.c.
"""

import itertools
import json
import os
import termios
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.boards import boot
from tests.boards.board import Board
from tests.boards.rom import SYNC_PACKET

# How a board is connected
AUTO_RESET = "auto-reset"  # an adapter whose DTR and RTS drive BOOT and RESET by two transistors
DIRECT = "direct"  # an adapter with RTS wired to EN, and DTR to BOOT
RESET_ONLY = "reset only"  # like AUTO_RESET, but the chip starts before BOOT is low
NO_LINES = "no lines"  # an adapter with RX and TX only
NATIVE = "native"  # the chip's own USB

# Vendor and product
ADAPTER, SERIAL_JTAG, TINY_USB = (0x10C4, 0xEA60), (0x303A, 0x1001), (0x303A, 0x4001)
DTR, RTS = termios.TIOCM_DTR, termios.TIOCM_RTS
BAUDS = {getattr(termios, f"B{baud}"): baud for baud in (9600, 115_200, 230_400, 460_800, 921_600)}
BAUD_TOLERANCE = 0.03
LEAVE_S = 0.25  # from esptool's reset until MicroPython leaves the bus
BOOT_S = 0.5  # from a reset until MicroPython replaces the ROM's USB device
AWAY_S = 0.3  # until a device that has left is listed again
# A busy machine may hold up a virtual board for longer than esptool waits for a real one.
PATIENT = "[esptool]\nsync_timeout = 0.5\nconnect_attempts = 3\ntimeout = 20\n"


class Bus:
    """A computer's USB, which gives a port a new name each time that it appears."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.sockets = itertools.count(1)
        self._ports = itertools.count()

    def new_port(self) -> Path:
        return self.folder / f"ttyACM{next(self._ports)}"


@contextmanager
def virtual_usb(folder: Path) -> Iterator[Bus]:
    """Meanwhile, new processes see this bus in place of the real one."""
    folder.mkdir()
    (folder / "esptool.cfg").write_text(PATIENT, encoding="utf-8")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("VIRTUAL_USB", str(folder))
        patch.setenv("ESPTOOL_CFGFILE", str(folder / "esptool.cfg"))
        patch.setenv("PYTHONPATH", str(Path(__file__).with_name("driver")), prepend=os.pathsep)
        yield Bus(folder)


class WiredBoard(Board):
    """A board in the bus's next socket. `port` is its present port.

    sessions: how often it has gone from its flash to its loader. is_waiting: it is there now.
    hides_usb: its boot.py never ends, so MicroPython 1.27 and later never start its native USB.
    """

    def __init__(self, bus: Bus, chip: str, wiring: str) -> None:
        socket = next(bus.sockets)
        super().__init__(bus.new_port(), chip, f"24:0a:c4:00:01:{socket:02x}")
        self.wiring = wiring
        self.sessions = 0
        self.hides_usb = False
        self.max_baud = max(BAUDS.values())  # that its adapter keeps
        self.is_waiting = False
        self.product = SERIAL_JTAG if wiring == NATIVE else ADAPTER
        self._bus = bus
        self._location = f"1-{socket}"
        self._entry = bus.folder / f"{socket}.json"
        self._lines = bus.folder / f"{socket}.lines"
        self._lines.write_bytes(b"\0")
        self._seen = 1  # states in that file
        self._state = 0  # of the lines
        self._is_strapped = False  # BOOT was down at the last reset of the whole chip
        self._is_flagged = False  # USB-Serial/JTAG's request for the loader
        self._wants_loader = False  # that flag, at its last reset
        self._is_whole_reset = False
        self._leaves_at = 0.0
        self._presses: list[bool] = []  # of RESET, for its thread; whether BOOT was down

    @property
    def line_changes(self) -> int:
        """How often DTR or RTS was set. Every opening of its port does that."""
        return self._lines.stat().st_size - 1

    def press_reset(self) -> None:
        self._presses.append(False)

    def press_boot_and_reset(self) -> None:
        self._presses.append(True)
        self.until(lambda: self.is_waiting)

    def _reset_chip(self, is_boot_down: bool) -> None:
        self._is_strapped = is_boot_down
        self._is_whole_reset = self._is_reset = True

    # The bus

    def _attach(self) -> None:
        super()._attach()
        native = self.mac.upper() if self.product == SERIAL_JTAG else self.mac.replace(":", "")
        entry = {
            "device": str(self.port), "vid": self.product[0], "pid": self.product[1],
            "location": f"{self._location}:1.0", "lines": str(self._lines),
            "serial_number": "0001" if self.product == ADAPTER else native,
            "rdev": self.port.stat().st_rdev,
        }  # fmt: skip
        draft = self._entry.with_suffix(".draft")
        draft.write_text(json.dumps(entry))
        draft.replace(self._entry)

    def _pull(self) -> None:
        self._is_plugged = False  # its thread may be between two ports

    def _detach(self) -> None:
        self._entry.unlink()
        self.port.unlink()
        super()._detach()

    def _come_back_as(self, product: tuple[int, int]) -> None:
        self._detach()
        time.sleep(AWAY_S)
        states = self._lines.read_bytes()
        self._seen, self._state = len(states), states[-1]
        self._waiting.clear()
        self.port, self.product = self._bus.new_port(), product
        self._attach()

    # Resets

    def _start(self, reason: str) -> str:
        is_whole, self._is_whole_reset = self._is_whole_reset, False
        if is_whole:
            self._wants_loader = self._is_flagged = self.loader.is_forced = False
        if self.wiring == NATIVE and (is_whole or self.product == TINY_USB):
            self._come_back_as(SERIAL_JTAG)
        if self._is_strapped or self._wants_loader or self.loader.is_forced:
            self._download()
            return boot.POWER_ON
        self.is_waiting = False
        return super()._start(reason)

    def _run_application(self, reason: str, is_interrupted: bool = False) -> str:
        if self.hides_usb:
            hidden = self._entry.rename(self._entry.with_suffix(".hidden"))
            while self._goes_on():
                self._exchange()
            hidden.rename(self._entry)
            return boot.POWER_ON
        if self.chip == "esp32s3" and self.product == SERIAL_JTAG:
            time.sleep(BOOT_S)
            self._come_back_as(TINY_USB)
        return super()._run_application(reason, is_interrupted)

    def _print(self, data: bytes) -> None:
        """`machine.reset()` ends TinyUSB, and the board returns at another port."""
        super()._print(data)
        if self.product == TINY_USB and boot.reset_line(self.chip, boot.SOFTWARE).encode() in data:
            self._come_back_as(TINY_USB)

    def _download(self) -> None:
        self._print(boot.reset_line(self.chip, boot.POWER_ON, is_boot_held=True).encode())
        self.loader.reset()
        self.sessions += not self.is_waiting
        self.is_waiting = True
        while self._goes_on():
            typed = self._exchange()
            if not self._goes_on():
                break
            if typed and self._is_understood(typed):
                done = len(self.loader.ops)
                self._say(self.loader.take(typed))
                self._count(self.loader.ops[done:])
            if self.loader.is_watchdog_due:
                self._send()
                self._reset_chip(False)

    def _is_understood(self, typed: bytes) -> bool:
        """A UART's loader takes its rate from the first sync, and keeps it until it is told."""
        if self.wiring == NATIVE:
            return True
        baud = BAUDS.get(termios.tcgetattr(self._line)[5], 0)
        if not self.loader.baud and SYNC_PACKET in typed:
            self.loader.baud = baud
        return baud <= self.max_baud and abs(self.loader.baud - baud) < BAUD_TOLERANCE * baud

    def _look_for_esptool(self, typed: bytes) -> None:
        """Its packets reset nothing."""

    def _exchange(self, program: int = -1) -> bytes:
        typed = super()._exchange(program)
        states = self._lines.read_bytes()[self._seen :]
        self._seen += len(states)
        for state in states:
            if state != self._state:
                self._on_lines(self._state, state)
            self._state = state
        if self._presses:
            self._reset_chip(self._presses.pop(0))
        if self._leaves_at and time.monotonic() > self._leaves_at:
            self._leaves_at = 0.0
            self.loader.is_forced = self._is_reset = True
        return typed

    def _on_lines(self, before: int, now: int) -> None:
        if self.wiring == AUTO_RESET and before == RTS:
            self._reset_chip(is_boot_down=bool(now & DTR))
        elif self.wiring == RESET_ONLY and before == RTS:
            self._reset_chip(is_boot_down=False)
        elif self.wiring == DIRECT:
            self.silent = bool(now & RTS)
            if before & RTS and not now & RTS:
                self._reset_chip(is_boot_down=bool(now & DTR))
        elif self.product == TINY_USB and (before, now) == (RTS, DTR):
            self._leaves_at = self._leaves_at or time.monotonic() + LEAVE_S
        elif self.product == SERIAL_JTAG and now == RTS:
            # Only the core is reset: BOOT isn't sampled again.
            self._wants_loader, self._is_reset = self._is_flagged, True
        elif self.product == SERIAL_JTAG and not now & RTS:
            self._is_flagged = now == DTR
