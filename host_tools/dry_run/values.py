"""Records the latest value of each expression outside the app's libraries."""

import ast
import sys
from collections.abc import Iterator
from contextlib import suppress
from types import CoroutineType, FrameType, ModuleType
from typing import Any, NamedTuple

from host_tools.dry_run import stock
from host_tools.dry_run.app_code import AppCode, Place, is_library
from host_tools.simulation import instrument
from host_tools.simulation.importer import Importer
from host_tools.testing.findings import APP_FOLDER
from host_tools.toolchain.analysis.expressions import last_name

# Stands for a coroutine, since the probe sees a dropped one by the count of its references.
A_COROUTINE = object()
UNKNOWN = object()


class Operation(NamedTuple):
    """What a line was about to do."""

    name: str  # as in stock_operations.txt; empty if it has none
    operands: list[tuple[ast.AST, Any]]  # with their values, and without a called function
    callee: object = None


def is_of_firmware(value: object) -> bool:
    cls = value if isinstance(value, type) else type(value)
    return cls.__module__.startswith(("raft.", "board."))


class Values:
    def __init__(self, code: AppCode, importer: Importer) -> None:
        self.latest: dict[ast.AST, Any] = {}  # in the order of their evaluation
        self._code = code
        self._operands = {
            APP_FOLDER + path: instrument.operands(tree)
            for path, tree in code.trees.items()
            if not is_library(path)
        }
        self._globals: dict[str, dict[str, Any]] = {}
        importer.files_with_values = self._operands
        importer.builtins[instrument.VALUE] = self._note

    def _note(self, value: object, key: tuple[str, int]) -> object:
        node = self._operands[key[0]][key[1]]
        if self.latest.pop(node, UNKNOWN) is UNKNOWN:
            self._globals[key[0]] = sys._getframe(1).f_globals
        self.latest[node] = A_COROUTINE if type(value) is CoroutineType else value
        return value

    def globals_of(self, path: str) -> dict[str, Any]:
        return self._globals.get(APP_FOLDER + path, {})

    def operation_at(self, place: Place, frame: FrameType | None = None) -> Operation:
        """That line has evaluated some operand last, so it is at the operation that takes it."""
        around = self._code.around(place)
        statements = [one for one in around if one is around[-1] or not hasattr(one, "body")]
        own = {node for one in statements for node in _expressions(one)}
        last = next((node for node in reversed(self.latest) if node in own), None)
        node = last and self._code.parents[last]
        if isinstance(node, ast.keyword | ast.Starred):
            node = self._code.parents[node]
        match node:
            case ast.Await(ast.Call() as call) if self.latest[call] is A_COROUTINE:
                return self._call(place.path, call)
            case ast.FunctionDef() | ast.AsyncFunctionDef() if isinstance(last, ast.Call):
                return self._call(place.path, last)  # That has made the decorator which fails.
            case ast.Call():
                return self._call(place.path, node)
            case ast.BinOp(left, op, right) | ast.Compare(left, [op], [right]):
                return self._operation(type(op).__name__, left, right)
            case ast.AugAssign(ast.Name(name) as target, op, value) if frame:
                held = target, (frame.f_globals | frame.f_locals).get(name, UNKNOWN)
                return Operation(f"Aug{type(op).__name__}", [held, (value, self.latest[value])])
            case ast.UnaryOp(op, operand):
                return self._operation(type(op).__name__, operand)
            case ast.Subscript(container, key, context):
                return self._operation(f"Subscript{type(context).__name__}", container, key)
            case ast.Assign([ast.Tuple() | ast.List()], value):
                return self._operation(stock.UNPACK, value)
            case ast.For(_, value) | ast.comprehension(_, value) if value is last:
                return self._operation("For", value)
            case ast.Attribute(value) | ast.Await(value):
                return self._operation(type(node).__name__, value)
            case ast.withitem(value) if isinstance(self._code.parents[node], ast.With):
                return self._operation("With", value)
        return Operation("", [])

    def _operation(self, name: str, *nodes: ast.AST) -> Operation:
        return Operation(name, [(node, self.latest.get(node, UNKNOWN)) for node in nodes])

    def _call(self, path: str, call: ast.Call) -> Operation:
        callee, name = self.latest.get(call.func), ""
        arguments: list[ast.AST] = [*call.args, *(word.value for word in call.keywords)]
        owner = getattr(call.func, "value", call.func)
        if not callable(callee):
            return self._operation("Call", call.func)
        if type(self.latest.get(owner)) in stock.PLAIN:
            name = f"{type(self.latest[owner]).__name__}.{last_name(call.func)}"
            arguments.insert(0, owner)
        elif isinstance(module := self.latest.get(owner), ModuleType):
            name = f"{module.__name__}.{last_name(call.func)}"
        elif getattr(callee, "__module__", "") == "builtins":
            name = callee.__name__
        else:
            with suppress(ValueError):  # `from time import sleep`
                ((_, origin),) = self._code.evaluator.bindings(path, last_name(call.func))
                name = ast.unparse(origin or call).removeprefix("u")
        is_swept = not call.keywords and len(arguments) <= stock.MAX_OPERANDS
        return self._operation(name * is_swept, *arguments)._replace(callee=callee)


def _expressions(node: ast.AST) -> Iterator[ast.AST]:
    """Those of a statement, without the statements in it."""
    for child in ast.iter_child_nodes(node):
        if not isinstance(child, ast.stmt):
            yield child
            yield from _expressions(child)
