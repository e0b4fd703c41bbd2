"""Follows a scheduled function through its source, and finds the steps that it would take.

Settings have their defaults, and a loop of unknown length has two rounds. An output that the source
doesn't identify counts as off, so this can miss what `raftctl simulate` sees.
"""

import ast
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from itertools import islice
from typing import Any

from host_tools.toolchain.analysis import expressions, takeovers
from host_tools.toolchain.analysis.expressions import MAX_ITEMS, UNKNOWN, Evaluator, Scope, unpacked
from host_tools.toolchain.analysis.switching import Function

Functions = Mapping[str, tuple[str, Function]]  # by name, with their paths

RUN = object()  # stands for the argument of the scheduled function
MAX_STATEMENTS, MAX_DEPTH = 2000, 8
OUTSIDE = "a takeover cuts a run that waits here with an output on: wait with run.sleep()"


@dataclass(frozen=True)
class _Output:
    pin: int


@dataclass(frozen=True)
class _Setting:
    default: Any


class Objects(Evaluator):
    """Also knows outputs, settings, and lists of them."""

    def _value(self, path: str, expression: ast.AST | None, scope: Scope) -> Any:
        def of(inner: ast.AST) -> Any:
            return self._value(path, inner, scope)

        match expression:
            case ast.Name(name) if scope.get(name, 0) is None:
                raise ValueError("computed")
            case ast.Call(ast.Attribute(owner, "output"), given, named) if self.is_node(
                path, owner
            ):
                return _Output(
                    abs(int(of([*given, *(k.value for k in named if k.arg == "pin")][0])))
                )
            case ast.Call(ast.Attribute(_, "setting"), [_, default]):
                return _Setting(of(default))
            case ast.Call(ast.Attribute(_, "local"), [_, default]):
                return of(default)
            case ast.Attribute(owner, "value") | ast.Call(ast.Name() as owner, []):
                return vars(of(owner))["default"]
            case ast.Call(ast.Name("len"), [items]):
                return len(of(items))
            case ast.ListComp(item, [loop]) | ast.GeneratorExp(item, [loop]) if not loop.ifs:
                rounds = (unpacked(loop.target, one) for one in islice(of(loop.iter), MAX_ITEMS))
                return tuple(self._value(path, item, {**scope, **dict(own)}) for own in rounds)
        return super()._value(path, expression, scope)


class Walk:
    """One way through a function. choices: a bit for each condition that the source leaves open.

    warnings: each with its path and line. open_conditions: those that it has met, as texts.
    """

    def __init__(self, objects: Objects, functions: Functions, ttl_s: int, choices: int) -> None:
        self.warnings: dict[str, tuple[str, int]] = {}
        self.open_conditions: list[str] = []
        self._value = objects.value
        self._functions = functions
        self._ttl_s = ttl_s
        self._choices = choices
        self._takeovers = takeovers.Takeovers(ttl_s)
        self._frames: list[tuple[str, dict[str, Any]]] = []
        self._mask = self._statements = self._steps = self._waits = 0

    def call(self, path: str, function: Function, given: Sequence[Any], named: Scope) -> None:
        names = [one.arg for one in function.args.args if one.arg != "self"]
        defaults = [self._value(path, one, {}) for one in function.args.defaults]
        scope = dict.fromkeys(names) | dict(zip(names[::-1], defaults[::-1], strict=False))
        if len(self._frames) < MAX_DEPTH:
            self._frames.append((path, scope | dict(zip(names, given, strict=False)) | {**named}))
            self._block(function.body)
            self._frames.pop()

    def _of(self, expression: ast.AST | None) -> Any:
        path, scope = self._frames[-1]
        return self._value(path, expression, scope)

    def _warn(self, text: str, line: int) -> None:
        self.warnings.setdefault(text, (self._frames[-1][0], line))

    def _block(self, statements: list[ast.stmt]) -> ast.stmt | None:
        """Returns the statement that has left it early, if any."""
        for statement in statements:
            self._statements += 1
            if self._statements > MAX_STATEMENTS:
                return ast.Return()
            if jump := self._statement(statement):
                return jump
        return None

    def _statement(self, statement: ast.stmt) -> ast.stmt | None:
        match statement:
            case ast.If(test, body, otherwise):
                return self._block(body if self._is_true(test) else otherwise)
            case ast.For() | ast.While():
                return self._loop(statement)
            case ast.With() | ast.AsyncWith():
                return self._block(statement.body)
            case ast.Try():
                jump = self._block(statement.body + statement.orelse)
                return self._block(statement.finalbody) or jump
            case ast.Assign([target, *_], value):
                self._perform(value)
                self._assign(target, self._of(value))
            case ast.AugAssign(target, op, value):
                self._assign(target, self._of(ast.BinOp(target, op, value)))
            case ast.Expr() | ast.Return():
                self._perform(statement.value)
        is_jump = isinstance(statement, ast.Return | ast.Raise | ast.Break | ast.Continue)
        return statement if is_jump else None

    def _is_true(self, test: ast.expr) -> bool:
        if isinstance(test, ast.UnaryOp) and isinstance(test.op, ast.Not):
            return not self._is_true(test.operand)
        text, value = ast.unparse(test), self._of(test)
        # The owner can change a setting, so both of its branches count.
        if not (
            value is None or isinstance(value, _Setting) or ".value" in text or ".local(" in text
        ):
            return bool(value)
        if text not in self.open_conditions:
            self.open_conditions.append(text)
        return not self._choices >> self.open_conditions.index(text) & 1

    def _assign(self, target: ast.expr, value: Any) -> None:
        scope = self._frames[-1][1]
        for name in ast.walk(target):
            if isinstance(name, ast.Name) and isinstance(name.ctx, ast.Store):
                scope[name.id] = None
        with suppress(*UNKNOWN):
            scope.update(unpacked(target, value))

    def _loop(self, loop: ast.For | ast.While) -> ast.stmt | None:
        items, steps, waits = [None, None], self._steps, self._waits
        with suppress(*UNKNOWN):
            items = list(islice(self._of(getattr(loop, "iter", None)), MAX_ITEMS))
        for item in items:
            if isinstance(loop, ast.For):
                self._assign(loop.target, item)
            jump = self._block(loop.body)
            if jump and not isinstance(jump, ast.Continue):
                return None if isinstance(jump, ast.Break) else jump
        if isinstance(loop, ast.While) and self._waits > waits and self._steps == steps:
            self._warn(OUTSIDE, loop.lineno)
        return None

    def _perform(self, expression: ast.expr | None) -> None:
        call = expression.value if isinstance(expression, ast.Await) else expression
        if not isinstance(call, ast.Call):
            return
        name, owner = expressions.last_name(call.func), self._of(getattr(call.func, "value", None))
        given = [self._of(one) for one in call.args]
        named = {str(one.arg): self._of(one.value) for one in call.keywords}
        if name == "sleep":
            arguments = dict(zip(("seconds", "repeat"), given, strict=False)) | named
            self._sleep(owner, arguments, call.lineno)
        elif name == "gather":
            self._gather(call)
        elif isinstance(owner, _Output):
            if name in ("on", "off") or name == "value" and given:
                bit = 1 << owner.pin % 256
                self._mask = self._mask | bit if name == "on" or any(given) else self._mask & ~bit
        elif name in self._functions:
            self.call(*self._functions[name], given, named)
        elif name == "off":  # It may be any of the outputs.
            self._mask *= isinstance(getattr(call.func, "value", None), ast.Name)

    def _gather(self, call: ast.Call) -> None:
        sleepers = [
            1 + isinstance(one, ast.Starred)
            for one in call.args
            if any(self._of(name) is RUN for name in ast.walk(one) if isinstance(name, ast.Name))
        ]
        if sum(sleepers) > 1:
            self._warn(takeovers.OVERLAP, call.lineno)

    def _sleep(self, owner: object, arguments: Scope, line: int) -> None:
        seconds = arguments.get("seconds")
        seconds = max(0, min(seconds, 10**8)) if isinstance(seconds, int | float) else 1
        if owner is RUN:
            self._steps += 1
            repeat = bool(arguments["repeat"]) if "repeat" in arguments else None
            self._takeovers.add_step(self._mask, repeat, int(1000 * seconds))
            for text in self._takeovers.warnings:
                self._warn(text, line)
        elif self._mask:
            self._waits += 1
            if seconds > self._ttl_s:
                self._warn(OUTSIDE, line)
