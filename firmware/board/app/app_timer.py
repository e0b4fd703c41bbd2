"""The module `machine` for an app with timers, so that the verdict sees a callback that fails.

MicroPython only prints such an exception. This module is deployed as it is written, and only with
such an app (host_tools/toolchain/apps/sharing.py).
"""

import sys

import machine as _machine

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable

_given: list = []


def install(dead: dict, report: "Callable") -> None:
    """dead: see `Runner.dead_code`. report: gets a name and the first exception of a series."""
    _given.extend((dead, report))
    this = sys.modules[__name__]
    for name in dir(_machine):
        if name[0] != "_" and not hasattr(this, name):
            setattr(this, name, getattr(_machine, name))
    sys.modules["machine"] = this


class Timer:
    _REAL_TYPE = _machine.Timer  # On a desk, a user's fake may replace this module's globals.
    ONE_SHOT, PERIODIC = _machine.Timer.ONE_SHOT, _machine.Timer.PERIODIC

    def __init__(self, number: int = -1, **settings: object) -> None:
        self._name = "the callback of timer %s" % number
        self._real = self._REAL_TYPE(number, **self._watched(settings))

    def __getattr__(self, name: str) -> object:
        return getattr(self._real, name)

    def init(self, **settings: object) -> None:
        self._real.init(**self._watched(settings))

    def deinit(self) -> None:
        self._real.deinit()
        _given[0].pop(self._name, None)

    def _watched(self, settings: dict) -> dict:
        callback, (dead, report) = settings.get("callback"), _given

        def call(_: object) -> object:
            try:
                result = callback(self)  # type: ignore[misc]
            except Exception as e:
                if getattr(e, "is_outage", False):
                    return None  # It has read shared data before the board has any.
                if self._name not in dead:
                    dead[self._name] = None
                    report("timer", e)
                raise
            dead.pop(self._name, None)
            return result

        if callback:
            settings["callback"] = call
        return settings
