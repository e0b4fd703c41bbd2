"""Stops what runs on a board before it is reset, so that its outputs are safe and its locks free.

An S3 on native USB keeps its pins' levels in its ROM loader, where no watchdog runs either.
"""

import re
import time
from contextlib import suppress

import serial

from host_tools.device import ports
from host_tools.device.repl import CTRL_C, CTRL_D, PROMPT, STOP_S

# What the boot loaders say where there is nothing to start
NOTHING_TO_START = re.compile(rb"invalid header: 0x|invalid magic|waiting for download|No bootable")
IDLE_S = 0.2  # for a waiting REPL to answer Enter
ATTEMPTS = 2  # together longer than a node takes to give its locks back (app/locks/release.py)


def stop(line: serial.Serial) -> bool:
    """Press Ctrl-C, and wait for the prompt. Returns whether an app or a node was stopped.

    Raises OSError if the port has gone.
    """
    with suppress(serial.SerialTimeoutException):  # a hung board on native USB accepts nothing
        if _reply(line, b"\r", IDLE_S):
            return False
        for _ in range(ATTEMPTS):
            if reply := _reply(line, CTRL_C, STOP_S):
                return PROMPT in reply
    return False


def resume(line: serial.Serial) -> None:
    """Start main.py again, after clearing the prompt of what esptool has sent. Raises OSError."""
    _reply(line, CTRL_C, STOP_S)
    line.write(CTRL_D)


def _reply(line: serial.Serial, typed: bytes, wait_s: float) -> bytes:
    """The board's output if it shows in time that nothing runs; otherwise empty."""
    received, end = b"", time.monotonic() + wait_s
    line.write(typed)
    while time.monotonic() < end:
        received = received[-ports.CHUNK :] + ports.read(line, ports.POLL_S)
        if received.endswith(PROMPT) or NOTHING_TO_START.search(received):
            return received
    return b""
