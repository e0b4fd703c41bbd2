"""Checks what only Windows can show, in an empty folder; its argument names the check."""

import ctypes
import sys
import threading
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

import serial
from serial.tools import list_ports

from host_tools import compat
from host_tools.config import secrets_file
from host_tools.device import ports

PORT = 7101


def replace() -> None:
    file = Path("secrets.toml")
    secrets_file.write(file, b"old\n")
    with file.open("rb") as reader, mock.patch("time.sleep") as sleep:
        sleep.side_effect = lambda seconds: reader.close()
        with mock.patch("host_tools.compat.windows.REPLACE_S", threading.TIMEOUT_MAX):
            secrets_file.write(file, b"new\n")
    assert sleep.called and file.read_bytes() == b"new\n"


def names() -> None:
    for name in ("COM3.log", "nul", "log 12:00.txt", "a\\b", "why?", "end.", "gruß.txt"):
        Path(compat.file_name(name)).write_text("x")
    assert sorted(file.name for file in Path().iterdir()) == [
        "_COM3.log", "_nul", "a%5Cb", "end%2E", "gruß.txt", "log 12%3A00.txt", "why%3F",
    ]  # fmt: skip
    assert ports.distinct(["COM10", "com10", "\\\\.\\COM10", "COM1"]) == ["COM10", "COM1"]


def port_in_use() -> None:
    # What pyserial raises when another program has the port
    error = serial.SerialException(f"could not open port 'COM3': {ctypes.WinError(5)!r}")
    with mock.patch("serial.Serial.open", side_effect=error):
        try:
            ports.open_port("COM3")
        except ports.PortInUse:
            return
    raise AssertionError("it was opened")


def rebinding() -> None:
    """What sitecustomize.py relies on."""
    with compat.udp_socket() as old, compat.udp_socket() as new:
        old.bind(("127.0.0.1", PORT))
        new.bind(old.getsockname())
        new.settimeout(60)
        new.sendto(b"x", old.getsockname())
        assert new.recv(1) == b"x"


class Lines:
    """A port that notes the levels of DTR and RTS while it is open."""

    port, dtr, rts, is_open = "COM3", None, None, False

    def __init__(self) -> None:
        self.levels = []

    def __setattr__(self, name: str, value: object) -> None:
        super().__setattr__(name, value)
        if self.is_open and name in ("dtr", "rts", "is_open"):
            self.levels.append((self.dtr, self.rts))

    def open(self) -> None:
        self.is_open = True


def reset_lines() -> None:
    """RTS can reset a board behind a bridge, and native USB needs DTR."""
    cp210x = [(False, False)]
    for vendor, expected in ((0x10C4, cp210x), (0x303A, [(True, True)])):
        listed = [SimpleNamespace(device="COM3", vid=vendor, pid=1)]
        with (
            mock.patch.object(list_ports, "comports", return_value=listed),
            mock.patch("serial.serial_for_url", return_value=Lines()),
        ):
            assert ports.open_port("com3").levels == expected


globals()[sys.argv[1]]()
