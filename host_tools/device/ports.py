"""Serial ports: which there are, and how one is opened without disturbing its board."""

import errno
import io
import os
import re
import select
import time
from collections.abc import Iterable
from contextlib import suppress

import serial
from serial.tools import list_ports
from serial.tools.list_ports_common import ListPortInfo

from host_tools.compat import IS_WINDOWS, is_open_elsewhere, open_with_lines_low
from host_tools.device.workers import checkpoint

BAUD = 115_200
FLASH_BAUD = 460_800
CHUNK = 4096  # bytes taken at a time
POLL_S = 0.01  # between two looks at a port that can't wake us
WRITE_S = 10.0  # the longest that a board may take nothing of what is written
LET_GO_S = 0.5  # who has just ended, as esptool, may hold its port for a moment
IN_USE = (errno.EAGAIN, errno.EBUSY)  # locked by another program; opened by one for itself alone
DENIED = (errno.EACCES, errno.EPERM)
# Windows' error codes: no such file or path, access denied (to a port that is open), shared file
WINDOWS_ERRORS = {2: errno.ENOENT, 3: errno.ENOENT, 5: errno.EBUSY, 32: errno.EBUSY}
SILICON_LABS = 0x10C4  # the USB vendor of CP210x bridges
ESPRESSIF = 0x303A
# An ESP32 appears with its own USB or behind a serial bridge. These vendors make such bridges:
# FTDI, Cypress, Exar, Microchip, Prolific, Silicon Labs and WCH, which has two ids.
ESP32_VENDORS = {ESPRESSIF, 0x0403, 0x04B4, 0x04E2, 0x04D8, 0x067B, SILICON_LABS, 0x1A86, 0x4348}
NANO_ESP32 = {(0x2341, 0x0070), (0x2341, 0x056B)}  # with an Arduino sketch, and with MicroPython
# The bridges of FTDI, Prolific, Silicon Labs and WCH pass data whatever DTR and RTS are.
PLAIN_BRIDGES = {0x0403, 0x067B, SILICON_LABS, 0x1A86, 0x4348}
CP2102C = 0xEA64  # This bridge always uses its lines for flow control.
LISTINGS = 3

# The search for other users of a port is too slow to repeat between a reset and the next Ctrl-C.
_opened_before: set[str] = set()


class PortError(Exception):
    """A port can't be used; the message says which, why, and what to do."""


class PortAbsent(PortError):
    """There is no such port now; it may come."""


class PortInUse(PortError):
    """Another program has it."""


def found() -> list[str]:
    """The USB ports that may have an ESP32. Any other port is opened only if the user names it."""
    return sorted(port.device for port in list_ports.comports() if _may_be_esp32(port))


def unused(names: Iterable[str]) -> list[str]:
    """Those that no other program is known to have open."""
    return [name for name in names if not is_open_elsewhere(name)]


def on_usb() -> list[ListPortInfo]:
    for _ in range(LISTINGS):
        try:
            listed: list[ListPortInfo] = list(list_ports.comports())
        except (OSError, TypeError):  # pyserial fails if any device leaves while it is being read
            continue
        return sorted(device for device in listed if device.vid is not None)
    return []


def has_name(device: ListPortInfo, name: str) -> bool:
    return len(distinct([name, device.device])) == 1


def usb_device(name: str) -> ListPortInfo | None:
    if "://" in name:
        return None
    return next((device for device in on_usb() if has_name(device, name)), None)


def left_alone() -> str:
    """A sentence that names the USB ports that `found` omits; empty if there are none."""
    others = [
        f"{port.device} ({port.vid:04x}:{port.pid or 0:04x})"
        for port in list_ports.comports()
        if port.vid is not None and not _may_be_esp32(port)
    ]
    if not others:
        return ""
    return (
        f"Left alone, because no ESP32 is known to have such a USB id: {', '.join(sorted(others))}."
        " To use one, name it with --port PORT"
    )


def _may_be_esp32(port: ListPortInfo) -> bool:
    if port.vid is None:
        return False
    # Makers such as Adafruit and Seeed use one vendor id for boards with any chip.
    return (
        port.vid in ESP32_VENDORS
        or (port.vid, port.pid) in NANO_ESP32
        or "esp32" in f"{port.product} {port.description}".lower()
    )


def description(name: str) -> str:
    """What the operating system calls what is plugged in there; empty if it doesn't know."""
    known = {port.device: port.description for port in list_ports.comports()}
    said = known.get(plain(name))
    return said if said and said != "n/a" else ""


def candidates() -> list[str]:
    """The same; raises PortError if there are none."""
    names = found()
    if not names and (others := left_alone()):
        raise PortError(f"no board was found on USB. {others}")
    if not names:
        raise PortError(
            "no serial port was found: plug a board in, with a cable that carries data, or name "
            "its port (/dev/ttyUSB0, COM3, socket://host:port, rfc2217://host:port), as in "
            "`raftctl boards --port /dev/ttyUSB0`"
        )
    return names


def plain(name: str) -> str:
    r"""The name as the system lists it: COM10 for com10 and \\.\COM10."""
    match = re.fullmatch(r"(?i)(?:\\\\\.\\)?(COM\d+):?", name) if IS_WINDOWS else None
    return match[1].upper() if match else name


def distinct(names: Iterable[str]) -> list[str]:
    """Of several names of one port the first: a link, or a Mac's /dev/tty.X of /dev/cu.X."""
    found: dict[str, str] = {}
    for name in names:
        # On Windows, to resolve a port's name would open it.
        device = plain(name) if IS_WINDOWS or "://" in name else os.path.realpath(name)
        found.setdefault(device.replace("/dev/tty.", "/dev/cu."), name)
    return list(found.values())


def open_port(name: str) -> serial.Serial:
    """Open a port (`/dev/...`, `COM3`, `socket://...`, `rfc2217://...`), for us alone.

    DTR and RTS get levels at which the board runs, however they are wired:

    - Two transistors, as on a DevKit, reset the chip while RTS is raised without DTR. So does
      USB-Serial/JTAG.
    - Direct wires, as on an ESP32-CAM's base, hold it in reset while RTS is raised, and start the
      ROM loader if RTS falls before DTR. So both lines of a bridge are kept low.
    - A USB console in software prints nothing without DTR, so any other port has both raised.

    Raises PortAbsent, PortInUse, PortError.
    """
    checkpoint()
    end = time.monotonic() + LET_GO_S
    while True:
        try:
            return _opened(name)
        except PortInUse:
            if time.monotonic() > end:
                raise
            time.sleep(POLL_S)


def _opened(name: str) -> serial.Serial:
    device = usb_device(name)
    if device and name not in _opened_before and is_open_elsewhere(name):
        raise _explained(name, OSError(errno.EBUSY, "it is open without a lock"))
    try:
        port = serial.serial_for_url(plain(name), BAUD, timeout=0, exclusive=True, do_not_open=True)
        port.dtr = port.rts = True
        if "://" not in name:  # pyserial has no such limit for a URL.
            port.write_timeout = WRITE_S
        if device and device.vid in PLAIN_BRIDGES:
            open_with_lines_low(port)
            if device.pid == CP2102C:
                port.dtr = True
                port.rts = True
        else:
            port.open()
    except (OSError, ValueError) as e:
        raise _explained(name, e) from e
    if device:
        _opened_before.add(name)
    return port


def read(port: serial.Serial, wait_s: float) -> bytes:
    """What has come, as soon as there is something; nothing after `wait_s`.

    Raises OSError when the port has gone.
    """
    checkpoint()
    try:
        select.select([port], [], [], wait_s)
    except io.UnsupportedOperation:  # rfc2217, and all ports of Windows
        end = time.monotonic() + wait_s
        while not port.in_waiting and time.monotonic() < end:
            time.sleep(POLL_S)
    return port.read(CHUNK)


def close(port: serial.Serial) -> None:
    """Close it, the board undisturbed: RTS falls first (see `open_port`)."""
    with suppress(OSError):  # it may have gone, or have no such lines
        port.rts = False
        port.dtr = False
    with suppress(OSError):
        port.close()


def _explained(name: str, error: OSError | ValueError) -> PortError:
    # What pyserial raises carries an errno or not; what it has caught does.
    cause = error.__context__
    if not isinstance(cause, OSError) or isinstance(cause, serial.SerialException):
        cause = error
    number = getattr(cause, "errno", None)
    if IS_WINDOWS and (code := re.search(r"Error\(.*, None, (\d+)\)$", str(error))):
        number = WINDOWS_ERRORS.get(int(code[1]))  # there pyserial has it only in its message
    if number in IN_USE:
        return PortInUse(f"{name} is in use by another program: end that one first")
    if number in DENIED:
        return PortError(
            f"no permission to open {name}: on Linux, `sudo usermod -aG dialout $USER`, and log "
            "in again"
        )
    if number is not None and "://" in name:
        return PortAbsent(f"{name} doesn't answer ({cause}): is that program or bridge running?")
    if number in (errno.ENOENT, errno.ENXIO, errno.ENODEV):
        return PortAbsent(f"{name} is not there: plug the board in, or name another port")
    return PortError(f"{name} can't be opened ({error}): is it a serial port?")
