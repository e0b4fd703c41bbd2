"""Keeps the safe levels of guarded outputs in NVS, and puts them out after a reset.

An ESP32 keeps its outputs through a software reset and a reset by the watchdog, and the app may
never run again. Loaded for starts and updates.

The blob `outputs` in NVS has a count; for each output its pin, plus 128 if its safe level is 1; and
the deployment's mark. Another deployment applies it once, and empties it.

A blob `lockPIN` for each output has its lock's name, the former name if a deployment has changed
it, and that deployment's mark, separated by `/`. The board holds both locks until the next one.
"""

from esp32 import NVS
from machine import Pin

from board.record import NAMESPACE, OUTPUTS_KEY

MAX_OUTPUTS = 8
MARK_BYTES = 16
LOCK_KEY, LOCK_BYTES = "lock%d", 146  # two names of 64 bytes, the mark, and "/" between them
HIGH = 0x80  # beside a pin's number: its safe level is 1


def restore() -> None:
    """Drive each recorded pin to its safe level."""
    for entry in recorded_levels()[0]:
        try:
            Pin(entry & ~HIGH, Pin.OUT, value=entry >= HIGH)
        except ValueError:
            pass  # this MicroPython reserves the pin; the others must still be driven


def expire(deployed: str) -> None:
    """Forget the pins of any other deployment: this one may use them for something else."""
    entries, mark = recorded_levels()
    if entries and mark != deployed.encode()[:MARK_BYTES]:
        _write(b"", deployed)


def checked(outputs: list, pin, safe, active_low) -> int:
    """The safe level of a new output beside those. Raises ValueError."""
    if not isinstance(pin, int) or isinstance(pin, bool) or safe not in (0, 1):
        raise ValueError("node.output() takes the number of a pin, and safe=0 or safe=1")
    # Any text counts as true, so "false" would switch the load on whenever it should be off.
    if isinstance(active_low, str) and active_low.lower() not in ("", "1", "on", "true", "yes"):
        raise ValueError("active_low is true or false, without quotes: %.20r" % active_low)
    for output in outputs:
        if output.number == pin:
            raise ValueError("pin %d is an output already" % pin)
    return 1 if active_low else int(safe)


def former_lock(pin: int, name: bytes, deployed: str) -> bytes:
    """Note the pin's lock. Returns that of the deployment before, if it was another."""
    nvs, key, mark = NVS(NAMESPACE), LOCK_KEY % pin, deployed.encode()[:MARK_BYTES]
    record = bytearray(LOCK_BYTES)
    try:
        last, former, noted = bytes(record[: nvs.get_blob(key, record)]).split(b"/", 2)
    except (OSError, ValueError):
        last = former = noted = b""
    if last != name or former and noted != mark:
        former = last if last != name else b""
        nvs.set_blob(key, name + b"/" + former + b"/" + mark)
        nvs.commit()
    return former


def remember(pin: int, safe: int, deployed: str) -> None:
    """Raises ValueError if there are too many, and OSError if NVS is full."""
    before = recorded_levels()[0]
    entry = pin | HIGH * safe
    if entry not in list(before):
        others = [other for other in before if other & ~HIGH != pin]
        if len(others) == MAX_OUTPUTS:
            raise ValueError("a board has at most %d guarded outputs" % MAX_OUTPUTS)
        _write(bytes(others + [entry]), deployed)


def recorded_levels() -> tuple:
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
