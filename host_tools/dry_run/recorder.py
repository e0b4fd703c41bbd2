"""Records the calls of an app's node, and follows the functions that it is given."""

import ast
import asyncio
import copy
import inspect
import sys
from collections import Counter
from collections.abc import Awaitable, Callable, Mapping
from functools import partial, wraps
from typing import Any

from host_tools.dry_run import stock
from host_tools.dry_run.app_code import AppCode, Place, callers, definition_of, path_of
from host_tools.dry_run.findings import Findings
from host_tools.dry_run.loads import Loads
from host_tools.dry_run.misuses import Misuses
from host_tools.dry_run.names import is_hardware
from host_tools.dry_run.surroundings import Surroundings
from host_tools.dry_run.values import is_of_firmware
from host_tools.simulation.boot import Boot
from host_tools.toolchain.analysis.description import COMPUTED, Call, Recording
from host_tools.toolchain.analysis.expressions import last_name

Function = Callable[..., Awaitable[object]]

RECORDED = (
    "counter", "dict", "exclusive", "job_control", "leader_only", "lock", "machine", "on_role",
    "output", "reading", "schedule", "setting", "task",
)  # fmt: skip
LASTING = "exclusive", "schedule"  # After the start, other calls may make short-lived objects.
MAX_CALLS = 1000  # No board has the heap for that many.
RETRY_S = 1
NO_RESULT = "a reading gets no value from a `measure` without `return`"


class Recorder:
    """`nodes` is the real cluster's value for `node.nodes`."""

    def __init__(
        self, boot: Boot, code: AppCode, nodes: Mapping[str, object], around: Surroundings,
        findings: Findings, loads: Loads,
    ) -> None:  # fmt: skip
        self.jobs: dict[str, Place] = {}  # A `leader_only` has its definition as a name.
        self.schedules: dict[str, Place] = {}
        self.ended = Counter[str]()  # the runs of each schedule
        self.runs: dict[str, object] = {}  # by the name that a scheduled function has for its run
        self._boot, self._code, self._nodes = boot, code, nodes
        self._around, self._findings, self._loads = around, findings, loads
        self._misuses = Misuses(boot, code, findings)
        self._calls: list[Call] = []
        self._certain = 0
        self._is_whole = self._has_started = False
        self._tried: set[str] = set()
        self._computed: set[str] = set()  # the schedules whose times come from the app's functions
        boot.board.on_import["raft.program"] = self._watch_node
        boot.board.on_import["raft.node.events"] = self._watch_events

    def recording(self) -> Recording:
        tried = frozenset(() if self._findings.has_stopped else self._tried)
        calls, switched = tuple(self._calls), self._loads.switched
        return Recording(calls, self._certain, self._is_whole, tried, switched)

    # The node's methods

    def _watch_node(self, boot: Boot, program: Any) -> None:
        for name in ("__init__", "run", "serve", *RECORDED):
            setattr(program.Node, name, self._watched(name, getattr(program.Node, name)))

    def _watched(self, name: str, method: Callable[..., Any]) -> Callable[..., Any]:
        @wraps(method)
        def call(node: Any, /, *arguments: Any, **named: Any) -> Any:
            if name in ("run", "serve") and not self._has_started:
                self._has_started, self._is_whole = True, not self._around.reliance
                self._around.note_start()
            if name not in RECORDED or not path_of(sys._getframe(1)):
                result = method(node, *arguments, **named)
                if name == "__init__":
                    node.nodes = self._nodes
                return result
            parameters = [*inspect.signature(method).parameters][1:]
            given, place = dict(zip(parameters, arguments, strict=False)) | named, next(callers())
            if name == "leader_only" and callable(given.get("function")):
                method(node, self._lasting("", given["function"]))
                result = given["function"]
                self.jobs[str(definition_of(result))] = place
            else:
                if name == "reading" and callable(named.get("measure")):
                    self._check_measure(named["measure"])
                    named["measure"] = partial(self._measure, named["measure"], place)
                result = self._followed(name, given, place, method(node, *arguments, **named))
            self._record(Call(name, *place, {key: _plain(given[key]) for key in given}))
            return result

        return call

    def _record(self, call: Call) -> None:
        is_repeated = call.name and call in self._calls
        if not is_repeated and (call.method in LASTING or not self._has_started):
            if len(self._calls) < MAX_CALLS:
                self._calls.append(call)
                self._certain += not self._around.reliance

    def _followed(self, method: str, given: Mapping[str, Any], place: Place, result: Any) -> Any:
        """What the app gets in place of that result."""
        if method == "output":
            self._misuses.watch_output(result)
            self._loads.watch_output(result)
        elif method == "reading" and "report" not in vars(result):
            result.report = partial(self._report, result.report, place)
        elif method in LASTING:
            if any(map(definition_of, given.values())):
                self._computed.add(given["name"])
            wrap = self._lasting if method == "exclusive" else partial(self._scheduled, place)

            def decorate(function: Function) -> Function:
                result(wrap(given["name"], function))
                self.jobs[given["name"]] = place
                return function

            return decorate
        return result

    def _watch_events(self, boot: Boot, firmware: Any) -> None:
        """A schedule reports only by an event that its `at` or `every_s` has failed."""
        emit = firmware.Events.__call__

        def watched(events: object, what: str, /, **fields: Any) -> None:
            if what == "schedule_stopped" and isinstance(fields.get("reason"), Exception):
                place, is_computed = (
                    self.schedules.get(fields["name"]),
                    fields["name"] in self._computed,
                )
                self._findings.add_error(fields["reason"], place, is_computed)
            emit(events, what, **fields)

        firmware.Events.__call__ = watched

    # The app's functions. None fails towards the firmware, which would make its job pause.

    async def _attempt(self, job: str, function: Function, *arguments: object) -> bool:
        """Return whether the function has returned."""
        was_tried = job in self._tried
        self._tried.add(job)
        try:
            await function(*arguments)
        except Exception as e:
            self._loads.note_new_inputs()
            if self._findings.add_error(e, definition_of(function)) and not was_tried:
                self._tried.discard(job)
            return False
        return True

    def _lasting(self, job: str, function: Function) -> Function:
        @wraps(function)
        async def repeat(*arguments: object) -> None:
            while not await self._attempt(job, function, *arguments):
                await asyncio.sleep(RETRY_S)

        return repeat

    def _scheduled(self, place: Place, job: str, function: Function) -> Function:
        self.schedules[job] = place

        @wraps(function)
        async def perform(run: object) -> None:
            if inspect.isfunction(function) and function.__code__.co_argcount:
                self.runs[function.__code__.co_varnames[0]] = run
            self._loads.watch_run(run)
            try:
                await self._attempt(job, function, run)
            finally:
                self.ended[job] += 1

        return perform

    def _check_measure(self, measure: object) -> None:
        """Only a warning, since a board without a sensor may give no sample on purpose."""
        place = definition_of(measure)
        for function in self._code.nodes.get(place.path, ()) if place else ():
            if place and getattr(function, "name", "") == getattr(measure, "__name__", None):
                if getattr(function, "lineno", 0) == place.line and _drops_its_result(function):
                    self._findings.add(place, NO_RESULT, False)

    async def _measure(self, measure: Callable[[], Any], place: Place) -> object:
        try:
            sample = measure()
            if sample is None and is_hardware(getattr(measure, "__self__", None)):
                self._findings.add(
                    place, f"{measure.__name__}() returns no value to measure", False
                )
            return await sample if hasattr(sample, "send") else sample
        except Exception as e:
            self._findings.add_error(e, place)
            return None

    def _report(self, report: Callable[[object], None], place: Place, value: object) -> None:
        if not isinstance(value, int | float | None):
            text = f"a reading takes one number, and gets a {type(value).__name__} here"
            is_made_up = self._findings.certainty.is_made_up(place.path, None, value, False)
            is_plain = type(value) in stock.PLAIN or callable(value) or is_of_firmware(value)
            self._findings.add(next(callers(), place), text, is_plain and not is_made_up)
        report(value)


def _drops_its_result(function: ast.AST) -> bool:
    """Whether it works something out, and then neither returns, reports nor raises."""
    nodes = [*ast.walk(function)]
    results = [one.value for one in nodes if isinstance(one, ast.Return) and one.value]
    calls = {last_name(one.func) for one in nodes if isinstance(one, ast.Call)} - {"print"}
    if "report" in calls or any(isinstance(one, ast.Raise) for one in nodes):
        return False
    return bool(calls) and all(getattr(one, "value", one) is None for one in results)


def _plain(value: object) -> object:
    items = value if type(value) in (list, tuple) else [value]
    assert isinstance(items, list | tuple)
    is_plain = all(type(item) in (bool, int, float, str, type(None)) for item in items)
    return copy.copy(value) if is_plain else COMPUTED
