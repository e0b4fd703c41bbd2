"""Collects what goes wrong during one boot, as mistakes and as warnings."""

import ast
import asyncio
import difflib
import os
import sys
from typing import Any

from host_tools.dry_run.app_code import AppCode, Place, callers, definition_of, is_library, path_of
from host_tools.dry_run.certainty import Certainty, entries
from host_tools.dry_run.names import Names
from host_tools.dry_run.objects import Objects
from host_tools.dry_run.process import UNCHECKED, without_paths
from host_tools.dry_run.slips import Slips
from host_tools.dry_run.surroundings import Reliance, Surroundings
from host_tools.dry_run.values import Values
from host_tools.simulation.boot import Boot
from host_tools.simulation.instrument import CAUGHT, LINE
from host_tools.simulation.loop import Halt
from host_tools.testing.findings import APP_FOLDER, FLOAT, UNAWAITED
from host_tools.testing.journal import printable
from host_tools.testing.probe import Probe
from host_tools.testing.sources import Sources
from host_tools.toolchain.analysis.expressions import last_name
from host_tools.virtual.hardware.circuit import NotImitated

MAX_STATEMENTS = 50_000  # without an `await`; a board would take about a second for them
MAX_LINES = 10  # of mistakes, and of warnings
SHOWN_CHARACTERS = 200  # of an error
ORDINARY = "GiveWay", "LockLost", "CancelledError", "GeneratorExit", "Halt"  # These end sound jobs.
UNWIRED = "; a device is silent or replies with zeros there unless desk/wiring.py imitates it"
RESETS = {"deepsleep", "reset", "soft_reset"}
BLOCKS = "stops the node, and the watchdog resets the board: wait with `await asyncio.sleep()`"


class Findings:
    """It is the `Watcher` of the boot's `Probe`."""

    def __init__(self, boot: Boot, code: AppCode, sources: Sources, around: Surroundings) -> None:
        self.mistakes: dict[Place, str] = {}
        self.warnings: dict[object, str] = {}
        self.sources = sources
        self.reports_doubts = True  # False while the inputs are at the ends of their ranges
        self.has_stopped = False  # whether nothing more can be seen of the app
        self._has_exited = False  # The app may have found that the rest isn't for this board.
        self._boot, self._code, self._around = boot, code, around
        self._names, self._values = Names(code), Values(code, boot.importer)
        self.certainty = Certainty(code, self._names, self._values, around, boot, sources.ran)
        self._warned: set[Place] = set()
        self._statements = 0
        self._latest = code.main, 1
        self._handled: BaseException | None = None
        Probe(boot, self)
        self._probe_line, self._sleep = boot.importer.builtins[LINE], boot.sleep
        boot.importer.builtins |= {LINE: self._note_line, CAUGHT: self._note_caught}
        boot.sleep = self._block  # type: ignore[method-assign]
        boot.loop.after_step = self._note_step
        boot.board.on_error = lambda board, error: self.add_error(error)

    @property
    def latest(self) -> Place:
        """The line that has run last."""
        return Place(self._latest[0].removeprefix(APP_FOLDER), self._latest[1])

    def add_mistake(self, place: Place, text: str) -> None:
        if len(self.mistakes) < MAX_LINES:
            self.mistakes.setdefault(place, printable(f"{place}: {text}"))

    def add_warning(self, place: Place, text: str, subject: object = None) -> None:
        if len(self.warnings) < MAX_LINES:
            self._warned.add(place)
            self.warnings.setdefault(subject or text, printable(f"{place}: {text}"))

    def add(self, place: Place, text: str, is_certain: bool) -> None:
        """Files other than the app's own may be public drivers, and get at most a warning."""
        if is_certain and place.path in self._code.own:
            self.add_mistake(place, text)
        elif not (is_library(place.path) or place in self._warned or place in self.mistakes):
            self.add_warning(place, text, place)

    def add_error(
        self, error: BaseException, place: Place | None = None, is_made_up: bool = False
    ) -> bool:
        """Return whether it is a failure.

        place: serves if the traceback names no line. is_made_up: inputs may have caused it then.
        """
        if _is_ordinary(error):
            return False
        stack = [one for one in entries(error) if path_of(one.tb_frame)]
        places = [Place(path_of(one.tb_frame), one.tb_lineno) for one in stack]
        places = places or [place or self._place_of(error)]
        is_start = not hasattr(self._boot.node, "local") and not self._boot.is_in_thread
        self.has_stopped |= is_start and not self._boot.chip.is_in_callback
        self._has_exited |= isinstance(error, SystemExit)
        if (stack or not is_made_up) and self.certainty.is_mistake(error):
            self.add_mistake(places[-1], _summary(error))
            return True
        if isinstance(error, ImportError | NotImitated | OSError):
            self._around.rely_on(Reliance.SILENCE)
        if self.reports_doubts or self._is_new(places[-1], error):
            name = stack[0].tb_frame.f_code.co_name if stack else "<function>"
            subject = "this function" if name[0] == "<" else f"{name}()"
            rest = UNCHECKED if is_start else "so the rest of it may be unchecked"
            text = f"{'the app' if is_start else subject} raised {_summary(error)}"
            own = [one for one in places if one.path in self._code.own] or places
            cause = UNWIRED * self._around.has_read_unwired
            self.add_warning(own[-1], f"in the dry run, {text}, {rest}{cause}", subject)
        return True

    def _is_new(self, place: Place, error: BaseException) -> bool:
        """Whether extreme inputs have only led to that line, and haven't made it fail."""
        return place.path in self._code.own and isinstance(error, AttributeError | TypeError)

    def check_sources(self, runs: dict[str, object]) -> None:
        """Call at the end. `runs` has the arguments of scheduled functions, by their names."""
        for path in self._code.trees:
            if self._values.globals_of(path) or path == self._code.main:
                objects = Objects(self._code, self._values, path, runs)
                for place, slip in Slips(self._code, self._names, objects, path):
                    if slip.is_certain or path in self._code.own:
                        self.add(place, slip.text, slip.is_certain and not self._has_exited)

    def _place_of(self, error: BaseException) -> Place:
        """The firmware has raised it, mostly while it called one of the app's functions."""
        if isinstance(error, SyntaxError) and error.filename:
            return Place(error.filename.removeprefix(APP_FOLDER), error.lineno or 1)
        values = [value for one in entries(error) for value in one.tb_frame.f_locals.values()]
        main = self._code.trees[self._code.main].body
        end = Place(self._code.main, main[-1].end_lineno or 1 if main else 1)
        return next(filter(None, map(definition_of, filter(callable, values[::-1]))), end)

    # What the app's instrumented code calls

    def _note_line(self, place: tuple[str, int]) -> None:
        self._boot.check()
        self._latest = place
        self._probe_line(place)
        if (error := sys.exception()) and error is not self._handled:
            self._handled = error
            self._note_handler(error, place[0].removeprefix(APP_FOLDER))
        self._statements += 1
        if self._statements > MAX_STATEMENTS:
            self._end_loop(self.latest)

    def _note_handler(self, error: BaseException, path: str) -> None:
        """A `finally` block comes here too, while a mistake is on its way out."""
        is_portable = isinstance(error, ImportError) and path not in self._code.own
        if not (is_portable or _is_ordinary(error) or self._around.reliance == Reliance.SILENCE):
            if not self.certainty.is_mistake(error):
                self._around.rely_on(Reliance.SILENCE)

    def _note_caught(self, place: tuple[str, int]) -> None:
        self._boot.check()
        error, where = sys.exception(), next(callers())
        if error and where.path in self._code.own and where not in self.warnings:
            if self.certainty.is_mistake(error):
                self.add_warning(where, f"this handler hides {_summary(error)}", where)

    # Code that blocks

    def _note_step(self) -> None:
        self._statements = 0

    def _end_loop(self, place: Place) -> None:
        self._statements = 0
        if self._boot.is_in_thread:
            self._around.rely_on(Reliance.SILENCE)
            raise NotImitated("_thread", "start_new_thread() of a function that never ends")
        self._stop(place)

    def _block(self, ms: int) -> None:
        """Stands in for `time.sleep`."""
        boot, place = self._boot, next(callers(), None)
        if place and boot.watchdog_at and not boot.is_in_thread and boot.loop.is_running_code:
            if ms > boot.chip.watchdog_ms and ms > 8000 and place.path in self._code.own:
                operands = self._values.operation_at(place).operands
                is_fixed = all(
                    self.certainty.is_fixed(place.path, one, True) for one, _ in operands
                )
                is_certain = bool(operands) and is_fixed and self._is_unintended(place)
                self.add(place, f"a blocking sleep of {ms / 1000:g} s {BLOCKS}", is_certain)
            if boot.loop.now() + ms > boot.watchdog_at:
                self._stop(place)
        self._sleep(ms)

    def _stop(self, place: Place) -> None:
        if (
            self._boot.node
            and not is_library(place.path)
            and (loop := _endless_loop(self._code.around(place)))
        ):
            start = Place(place.path, loop.lineno)
            self.add(start, f"a loop without `await` {BLOCKS}", self._is_unintended(start))
        elif self.reports_doubts and place not in {*self.mistakes, *self._warned}:
            rest = "so its jobs may be unchecked" if self._boot.node else UNCHECKED
            self.add_warning(place, f"in the dry run, the app blocked here for too long, {rest}")
        self.has_stopped = True
        self._boot.end()
        raise Halt

    def _is_unintended(self, place: Place) -> bool:
        """An app may block on purpose when a device is silent, or on its way to a reset."""
        statement = self._code.around(place)[-1]
        rest = [
            node for one in (statement, *self._code.following(statement)) for node in ast.walk(one)
        ]
        return self._around.reliance < Reliance.SILENCE and not RESETS & {*map(last_name, rest)}

    # What the probe calls

    def report_line(self, type: str, place: tuple[str, int], message: str) -> None:
        where = Place(place[0].removeprefix(APP_FOLDER), place[1])
        if type == FLOAT:
            self.add_mistake(where, message)
        elif type != UNAWAITED:
            if self._around.reliance < Reliance.SILENCE and where.path in self._code.own:
                if not any(isinstance(one, ast.Try) for one in self._code.around(where)):
                    self.add_mistake(where, message)
        # A generator awaits by `yield` in MicroPython.
        elif not any(map(_is_yield, statements := self._code.around(where))):
            # A library may drop a coroutine on purpose, to learn its type.
            is_dropped = isinstance(statements[-1], ast.Expr) if statements else False
            if is_dropped or where.path in self._code.own:
                self.add(where, message, is_dropped and not self._code.has_generators)

    def check_task(self, board: object, task: asyncio.Task[Any]) -> None:
        if task._log_traceback and task._exception:  # Nothing has awaited it.
            self.add_error(task._exception)

    def warn_of_line(self, place: tuple[str, int], text: str) -> None:
        self.add(Place(place[0].removeprefix(APP_FOLDER), place[1]), text, False)

    def print_error(self, board: object, error: BaseException, verb: str) -> None:
        """An exception that the app prints is one that it has handled."""


def _is_ordinary(error: BaseException) -> bool:
    if hasattr(error, "wait_for_values"):  # A client board would raise it at every start.
        return False
    return type(error).__name__ in ORDINARY or bool(getattr(error, "is_outage", False))


def _summary(error: BaseException) -> str:
    text = without_paths(f"{type(error).__name__}: {error}", os.getcwd())[:SHOWN_CHARACTERS]
    if isinstance(error, AttributeError) and error.name:
        public = [name for name in dir(error.obj) if not name.startswith("_")]
        for name in difflib.get_close_matches(error.name, public, 1):
            text += f" (did you mean `{name}`?)"
    return text


def _is_yield(statement: ast.stmt) -> bool:
    return isinstance(getattr(statement, "value", None), ast.Yield | ast.YieldFrom)


def _endless_loop(statements: list[ast.stmt]) -> ast.While | None:
    """A `while True` among those statements that neither waits nor has a way out."""
    exits = ast.Await, ast.AsyncFor, ast.AsyncWith, ast.Break, ast.Raise, ast.Return, ast.Yield
    for statement in statements:
        if isinstance(statement, ast.Try) and statement.handlers:
            break
        if isinstance(statement, ast.While) and isinstance(statement.test, ast.Constant):
            if not any(isinstance(node, exits) for node in ast.walk(statement)):
                return statement
    return None
