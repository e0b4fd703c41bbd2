"""Watches the app's code during one boot, for mistakes that no traceback shows."""

from __future__ import annotations

import asyncio
import inspect
import sys
from types import CoroutineType
from typing import Any, Protocol

from host_tools.simulation import Board
from host_tools.simulation.boot import Boot
from host_tools.simulation.instrument import CAUGHT, LINE, NUMBER, RESULT, TURN
from host_tools.testing import floats
from host_tools.testing.findings import CPYTHON, FLOAT, UNAWAITED
from host_tools.testing.sources import Place, Sources
from host_tools.virtual.hardware.circuit import NotImitated

SETTLE_S = 0.1  # within which a coroutine normally starts, and a failed task's waiter wakes
SPIN_TURNS, MAX_SKIP_MS = 100, 200  # see `_hurry`
MISTAKES = AttributeError, NameError, TypeError, NotImitated


class Watcher(Protocol):
    """Gets what a probe finds. observer.py describes the methods."""

    sources: Sources

    def report_line(self, type: str, place: Place, message: str) -> None: ...
    def warn_of_line(self, place: Place, text: str) -> None: ...
    def check_task(self, board: Board, task: asyncio.Task[Any]) -> None: ...
    def print_error(self, board: Board, error: BaseException, verb: str) -> None: ...


class Probe:
    """Supplies the functions of simulation/instrument.py."""

    def __init__(self, boot: Boot, observer: Watcher) -> None:
        self._boot = boot
        self._observer = observer
        self._sources = observer.sources
        self._coroutines: dict[Place, object] = {}  # one of each place, until it has started
        self._latest: Place | None = None  # where the last statement has made one
        self._turns = self._turned_at = self._spun_ms = 0
        importer = boot.importer
        self._count_turn = importer.builtins[TURN]
        importer.has_probes = True
        importer.builtins |= {
            LINE: self._line, RESULT: self._result, CAUGHT: self._caught, TURN: self._turn,
            NUMBER: self._number,
        }  # fmt: skip
        importer.module("sys").print_exception = self._print_exception
        boot.loop.on_task_error = self._on_task_error
        boot.loop.slows_polling = True

    def _turn(self) -> None:
        self._boot.check()  # no loop outlives its boot, whatever it catches
        now = self._boot.loop.now
        self._turns += 1
        if now() != self._turned_at:
            self._hurry(now() - self._turned_at)
        self._count_turn()
        self._turned_at = now()

    def _hurry(self, passed_ms: int) -> None:
        """A loop that spins on the clock gains 1 ms at a time: skip a tenth of what it has spun."""
        is_spinning = passed_ms == 1 and self._turns >= SPIN_TURNS
        self._turns, self._spun_ms = 0, self._spun_ms + 1 if is_spinning else 0
        if skip_ms := min(self._spun_ms // 10, MAX_SKIP_MS):
            self._spun_ms += skip_ms
            self._boot.sleep(skip_ms)

    def _line(self, place: Place) -> None:
        if self._latest in self._coroutines:  # at once, since the board may sleep or reset next
            self._is_waiting(self._latest)
            self._latest = None
        if place not in self._sources.ran and not self._boot.loop.is_closed():
            self._sources.ran.add(place)
            if use := self._sources.cpython_only.get(place):
                self._observer.report_line(CPYTHON, (place[0], use.number), use.advice)

    def _number(self, value: object, place: Place) -> object:
        if type(value) is float and value > floats.JULIAN_2000:
            if rounding := floats.rounding_of(value, self._boot.chip.real_time()):
                if rounding.is_harmful:
                    self._observer.report_line(FLOAT, place, rounding.text)
                else:
                    self._observer.warn_of_line(place, rounding.text)
        return value

    # Exceptions

    def _caught(self, place: Place) -> None:
        self._boot.check()  # a power cut can't be caught
        error = sys.exception()
        if isinstance(error, asyncio.CancelledError):
            text = "this handler catches its task's cancellation: write `except Exception`"
        elif isinstance(error, MISTAKES):
            text = f"this handler hides {type(error).__name__}: {error}"
        else:
            return
        self._observer.warn_of_line(place, text)

    def _print_exception(self, error: BaseException, file: Any = None) -> None:
        """An exception that the app prints is one that it has handled."""
        if file:
            self._boot.print_exception(error, file)
        elif not self._boot.loop.is_closed():
            self._observer.print_error(self._boot.board, error, "logs")

    def _on_task_error(self, task: asyncio.Task[Any]) -> None:
        self._boot.loop.call_later(SETTLE_S, self._observer.check_task, self._boot.board, task)

    # Coroutines

    def _result(self, value: object, place: Place) -> object:
        if type(value) is CoroutineType:
            if place not in self._coroutines:
                self._boot.loop.call_later(SETTLE_S, self._poll, place)
            else:
                self._is_waiting(place)
            self._coroutines[place], self._latest = value, place
        return value

    def _poll(self, place: Place) -> None:
        if self._is_waiting(place):
            self._boot.loop.call_later(SETTLE_S, self._poll, place)
        else:
            del self._coroutines[place]

    def _is_waiting(self, place: Place) -> bool:
        """Whether that coroutine may yet be started. Reports one that the app has dropped."""
        alone = {place: object()}
        is_kept = sys.getrefcount(self._coroutines[place]) > sys.getrefcount(alone[place])
        coroutine: Any = self._coroutines[place]
        if inspect.getcoroutinestate(coroutine) != inspect.CORO_CREATED:
            return False
        if not is_kept:
            coroutine.close()
            if not self._boot.loop.is_closed():
                self._observer.report_line(UNAWAITED, place, "a call does nothing without `await`")
        return is_kept
