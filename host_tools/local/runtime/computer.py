"""What an app gets on a computer that is a member, and imitates no board (manual/members.md).

The computer's own clock and modules go first. desk.py supplies only what the computer lacks.
"""

import os
import sys
import time

from host_tools.virtual.hardware.chip import Chip

IS_MICROPYTHON = sys.implementation.name == "micropython"
DRIVERS = "dht", "ds18x20", "esp", "framebuf", "ntptime", "onewire"
SHORT_SLEEP_MS = 10  # callbacks can wait for the end of such a sleep

_mktime, _sleep = time.mktime, time.sleep  # before desk.py replaces them


def mktime(fields: tuple) -> float:
    """Also takes a board's eight fields."""
    return _mktime(fields if len(fields) > 8 else tuple(fields[:6]) + (0, 0, -1))


def network_time() -> int:
    """As `ntptime.time`, which counts from the epoch of `time`."""
    return int(time.time())


def sleep(chip: Chip, ms: float) -> None:
    """Run callbacks like `Chip.sleep`, but never end early: the chip counts whole ms."""
    if ms > SHORT_SLEEP_MS:
        chip.sleep(int(ms) + 2)
    else:
        _sleep(max(0, ms) / 1000)
        chip.sleep(0)


def prefer_real_drivers() -> None:
    """Drop each imitated driver that hides a module of the app or of the computer."""
    for name in DRIVERS:
        imitation = sys.modules.pop(name, None)
        if imitation and not _exists(name):
            sys.modules[name] = imitation


def _exists(name: str) -> bool:
    """Whether the module can be found. Doesn't run its code."""
    if not IS_MICROPYTHON:
        from importlib.util import find_spec

        spec = find_spec(name)
        return bool(spec and spec.origin)  # a folder of data has no origin
    if name == "framebuf":  # built into most Unix ports
        try:
            return bool(__import__(name))
        except ImportError:
            return False
    endings = ".py", ".mpy", "/__init__.py", "/__init__.mpy"
    return any(_is_there((at or ".") + "/" + name + end) for at in sys.path for end in endings)


def _is_there(path: str) -> bool:
    try:
        return bool(os.stat(path))
    except OSError:
        return False
