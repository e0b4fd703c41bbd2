"""Finds a board's port again after the board has left the USB and come back.

A chip with native USB is one device in its ROM loader and another in MicroPython. Each may get
another port name, even one that a neighbouring board had a moment ago. The socket stays the same.
"""

import time
from collections.abc import Callable

from serial.tools import list_ports
from serial.tools.list_ports_common import ListPortInfo

from host_tools.device import ports
from host_tools.device.ports import ESPRESSIF

MAC_DIGITS = 12
RETURN_S = 10.0  # for a board to come back; Windows installs a driver the first time
POLL_S = 0.05
LISTINGS = 3


class Pinned(str):
    """A port's name that remembers its USB device."""

    device: ListPortInfo


def pin(name: str) -> str:
    """The same name, for `current` to follow. A port that isn't listed on USB stays as it is."""
    if isinstance(name, Pinned) or "://" in name:
        return name
    device = next((device for device in _listed() if _has_name(device, name)), None)
    return _pinned(name, device) if device and (_socket(device) or _mac(device)) else name


def current(name: str) -> str:
    """The present name of a pinned port; waits for a board that is away. Raises PortAbsent."""
    if not isinstance(name, Pinned):
        return name
    if found := _wait(name, lambda device: True):
        return found
    raise ports.PortAbsent(
        f"{name} has gone away: check the cable, plug the board in again, and try again"
    )


def is_native(name: str) -> bool:
    """Whether a pinned port is the chip's own USB, not a serial adapter."""
    return isinstance(name, Pinned) and name.device.vid == ESPRESSIF


def wait_for_change(name: str) -> None:
    """Wait, for RETURN_S at most, until the board of a pinned port is another type of device."""
    if isinstance(name, Pinned):
        _wait(name, lambda device: _product(device) != _product(name.device))


def _wait(name: Pinned, is_wanted: Callable[[ListPortInfo], bool]) -> Pinned | None:
    end = time.monotonic() + RETURN_S
    while True:
        fitting = [d for d in _listed() if _is_same_board(d, name.device) and is_wanted(d)]
        for device in fitting:  # an adapter may have several ports
            if _has_name(device, name):
                return _pinned(name, device)
        if fitting:
            return _pinned(fitting[0].device, fitting[0])
        if time.monotonic() > end:
            return None
        time.sleep(POLL_S)


def _pinned(name: str, device: ListPortInfo) -> Pinned:
    pinned = Pinned(name)
    pinned.device = device
    return pinned


def _listed() -> list[ListPortInfo]:
    for _ in range(LISTINGS):
        try:
            listed: list[ListPortInfo] = list(list_ports.comports())
        except (OSError, TypeError):  # pyserial fails if any device leaves while it is being read
            continue
        return sorted(device for device in listed if device.vid is not None)
    return []


def _has_name(device: ListPortInfo, name: str) -> bool:
    return len(ports.distinct([name, device.device])) == 1


def _is_same_board(one: ListPortInfo, other: ListPortInfo) -> bool:
    if _socket(one) and _socket(other):
        return _socket(one) == _socket(other)
    return _mac(one) != "" and _mac(one) == _mac(other)  # Windows doesn't always give the socket


def _product(device: ListPortInfo) -> tuple[int | None, int | None]:
    return device.vid, device.pid


def _socket(device: ListPortInfo) -> str:
    """Bus and hub ports, without the interface."""
    return (device.location or "").partition(":")[0]


def _mac(device: ListPortInfo) -> str:
    """The ROM and recent MicroPython both put it into the serial number. Empty if it isn't."""
    digits = (device.serial_number or "").replace(":", "").lower()
    return digits[:MAC_DIGITS] if device.vid == ESPRESSIF and len(digits) >= MAC_DIGITS else ""
