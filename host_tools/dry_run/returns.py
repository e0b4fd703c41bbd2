"""Refuses a one-shot: an exclusive job that switches an output on and returns.

A return passes the job on, so each board would repeat its work. A return from an endless loop is
sound: it leaves a lasting job to a spare. One that a condition may make harmless gets a warning.
"""

import ast
from collections.abc import Awaitable, Callable, Iterable, Iterator
from inspect import isfunction
from typing import Any

from host_tools.dry_run.app_code import Place, callers, definition_of
from host_tools.dry_run.findings import Findings
from host_tools.dry_run.surroundings import Reliance
from host_tools.simulation.boot import Boot
from host_tools.toolchain.analysis.expressions import last_name

Function = Callable[..., Awaitable[object]]

ONE_SHOT = (
    'the job "{name}" switches an output on and returns, so each board repeats that in turn: for a '
    'dose, write `@node.schedule("{name}", ...)`; for a lasting job, put its work in `while True:`'
)
FUNCTIONS = ast.FunctionDef, ast.AsyncFunctionDef
BRIEF = "rested", "sleep", "sleep_ms"  # Any other await of foreign code may last for ever.


class Returns:
    def __init__(self, boot: Boot, findings: Findings) -> None:
        self._boot, self._code, self._findings = boot, findings._code, findings
        self._switches: dict[object, set[tuple[Place, ...]]] = {}  # by job: the calls of each

    def note_switch(self, output: Any) -> None:
        """The app has just switched that output of the firmware on."""
        for job in output.owners:
            self._switches.get(job, set()).add(tuple(callers()))

    def note_call(self, name: str, function: Function) -> None:
        """The function of that exclusive job is about to be called."""
        job = self._boot.node.known_jobs[name.encode()]
        if not job.rotates:
            self._switches[job] = set()
            if place := self._source_proof(job, function):
                self._findings.add(place, ONE_SHOT.format(name=name), True)

    def note_return(self, name: str, function: Function) -> None:
        """A lasting job may end too, when it loses its lock or when a device is silent."""
        job = self._boot.node.known_jobs[name.encode()]
        stacks, reliance = self._switches.pop(job, ()), self._findings._around.reliance
        if stacks and job.taking.left_ms() > 0 and reliance < Reliance.SILENCE:
            if not any(self._is_lasting(function, stack) for stack in stacks):
                stack = min(stacks)
                own = (place for place in stack if place.path in self._code.own)
                is_certain = self._is_straight(function)
                self._findings.add(next(own, stack[0]), ONE_SHOT.format(name=name), is_certain)

    def _is_lasting(self, function: Function, stack: tuple[Place, ...]) -> bool:
        """Whether an endless loop is around that switch, or comes after it."""
        lines = {self._function_at(place): place.line for place in stack}
        lines.setdefault(self._function_at(definition_of(function)), 0)
        rest = [
            statement
            for one, line in lines.items()
            for statement in (one.body if one else ())
            if (statement.end_lineno or 0) >= line
        ]
        return any(map(_is_endless, self._reached(rest)))

    def _is_straight(self, function: Function) -> bool:
        """Whether it surely ends, and asks neither a loop nor the store if its work is due."""
        found = dict(self._called(function, set()))
        if not found or any(isinstance(one.body[-1], ast.Raise) for one in found):
            return False
        if any(isinstance(one, ast.While | ast.AsyncFor) for one in self._reached(found)):
            return False
        return all(
            last_name(callee) in BRIEF or self._definition(_value(callee, one))
            for definition, one in found.items()
            for node in ast.walk(definition)
            if isinstance(node, ast.Await) and (callee := getattr(node.value, "func", node))
        )

    def _source_proof(self, job: Any, function: Function) -> Place | None:
        """The switch, if the source shows both that and the function's end."""
        places = (
            Place((definition_of(one) or Place("", 0)).path, node.lineno)
            for definition, one in self._called(function, set())
            for node in ast.walk(definition)
            if isinstance(node, ast.Call) and _switches_on(node, one, job)
        )
        return min(places, default=None) if self._is_straight(function) else None

    def _called(self, function: object, seen: set[object]) -> Iterator[tuple[Any, Any]]:
        """(definition, function) of that one, and of the app's that it certainly calls."""
        if (definition := self._definition(function)) and definition not in seen:
            seen.add(definition)
            yield definition, function
            for node in ast.walk(definition):
                if isinstance(node, ast.Call):
                    yield from self._called(_value(node.func, function), seen)

    def _reached(self, start: Iterable[ast.AST]) -> list[ast.AST]:
        """Their nodes, and those of each function that they may call, going by its name."""
        nodes = [node for one in start for node in ast.walk(one)]
        left = [one for one in self._code.everything if isinstance(one, FUNCTIONS)]
        while True:
            names = {last_name(one) for one in nodes if isinstance(one, ast.Name | ast.Attribute)}
            if not (named := [one for one in left if one.name in names]):
                return nodes
            left = [one for one in left if one not in named]
            nodes += [node for one in named for node in ast.walk(one)]

    def _definition(self, function: object) -> Any:
        """None unless it is the app's and undecorated, since a decorator may add a loop."""
        is_plain = isfunction(function) and not hasattr(function, "__wrapped__")
        found = self._function_at(definition_of(function)) if is_plain else None
        return found if found and found.name == getattr(function, "__name__", "") else None

    def _function_at(self, place: Place | None) -> ast.FunctionDef | ast.AsyncFunctionDef | None:
        around = reversed(self._code.around(place)) if place else ()
        return next((one for one in around if isinstance(one, FUNCTIONS)), None)


def _is_endless(node: ast.AST) -> bool:
    is_while = isinstance(node, ast.While) and isinstance(node.test, ast.Constant)
    return is_while or isinstance(node, ast.AsyncFor)


def _value(node: ast.AST, function: Any) -> object:
    """Of a global name in that function; else None."""
    code = function.__code__
    is_global = isinstance(node, ast.Name) and node.id not in (
        *code.co_varnames, *code.co_cellvars, *code.co_freevars,
    )  # fmt: skip
    return function.__globals__.get(last_name(node)) if is_global else None


def _switches_on(call: ast.Call, function: Any, job: Any) -> bool:
    target, method = call.func, "value"
    if isinstance(call.func, ast.Attribute):
        target, method = call.func.value, call.func.attr
    levels = {"on": [True], "off": [False]}.get(method, [])
    if method == "value" and call.args and isinstance(call.args[0], ast.Constant):
        levels = [bool(call.args[0].value)]
    elif method == "value" and call.args:
        levels = [False, True]
    outputs: list[Any] = [one for one in job.outputs if one is _value(target, function)]
    return any(level != one._safe ^ one._off for one in outputs for level in levels)
