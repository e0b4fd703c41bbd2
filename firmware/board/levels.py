"""Keeps the safe levels of guarded outputs in NVS, and puts them out after a reset.

An ESP32 keeps its outputs through a software reset and a reset by the watchdog, and the app may
never run again. The record's format is in firmware/STORAGE.md. Loaded for the start only.
"""

from esp32 import NVS
from machine import Pin

from board.record import NAMESPACE, OUTPUTS_KEY

MAX_OUTPUTS = 8
MARK_BYTES = 16
HIGH = 0x80  # beside a pin's number: its safe level is 1


def restore() -> None:
    """Drive each recorded pin to its safe level."""
    for entry in _read()[0]:
        try:
            Pin(entry & ~HIGH, Pin.OUT, value=entry >= HIGH)
        except ValueError:
            pass  # this MicroPython reserves the pin; the others must still be driven


def expire(deployed: str) -> None:
    """Forget the pins of any other deployment: this one may use them for something else."""
    entries, mark = _read()
    if entries and mark != deployed.encode()[:MARK_BYTES]:
        _write(b"", deployed)


def remember(pin: int, safe: int, deployed: str) -> None:
    """Raises ValueError if there are too many, and OSError if NVS is full."""
    before = _read()[0]
    entry = pin | HIGH * safe
    if entry not in list(before):
        others = [other for other in before if other & ~HIGH != pin]
        if len(others) == MAX_OUTPUTS:
            raise ValueError("a board has at most %d guarded outputs" % MAX_OUTPUTS)
        _write(bytes(others + [entry]), deployed)


def _read() -> tuple:
    """(a byte for each pin, the mark of the deployment)"""
    record = bytearray(1 + MAX_OUTPUTS + MARK_BYTES)
    try:
        size = NVS(NAMESPACE).get_blob(OUTPUTS_KEY, record)
    except OSError:
        return b"", b""
    return record[1 : 1 + record[0]], bytes(record[1 + record[0] : size])


def _write(entries: bytes, deployed: str) -> None:
    nvs = NVS(NAMESPACE)
    nvs.set_blob(OUTPUTS_KEY, bytes((len(entries),)) + entries + deployed.encode()[:MARK_BYTES])
    nvs.commit()
