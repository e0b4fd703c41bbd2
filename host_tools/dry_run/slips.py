"""Reads one file after the run, for slips that raise nothing or that the run hasn't reached."""

import ast
import inspect
from collections.abc import Iterator
from typing import Any, NamedTuple

from host_tools.dry_run import stock
from host_tools.dry_run.app_code import AppCode, Place
from host_tools.dry_run.names import Names, is_hardware
from host_tools.dry_run.objects import Objects, is_ours
from host_tools.dry_run.values import UNKNOWN, is_of_firmware
from host_tools.toolchain.analysis.cpython_only import is_guard
from host_tools.toolchain.analysis.expressions import last_name
from host_tools.toolchain.firmware.features import INSIDE

DEFINITIONS = ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef
DECORATORS, DECORATOR_MAKERS = ("leader_only", "on_role", "task"), ("exclusive", "schedule")
# How a value is used. The first two name the method with which an object allows that.
TRUTH, EQUALITY, NUMBER, TEXT, DROPPED = "__bool__", "__eq__", "number", "text", "dropped"
USES_OF_ARGUMENTS = {
    **dict.fromkeys(("abs", "float", "int", "max", "min", "range", "round", "sleep"), NUMBER),
    **dict.fromkeys(("format", "print", "str"), TEXT), "sleep_ms": NUMBER, "value": TRUTH,
}  # fmt: skip
USE_METHODS = "a shared dict has `await .set()` and `await .delete()`"


class Slip(NamedTuple):
    text: str
    is_certain: bool = False


class Slips:
    def __init__(self, code: AppCode, names: Names, objects: Objects, path: str) -> None:
        self._code, self._names, self._objects, self._path = code, names, objects, path
        # The app may ask for these first, by `hasattr` or within a `try`.
        self._probed = {one.value for one in code.everything if isinstance(one, ast.Constant)}
        guarded = [node for one in filter(is_guard, code.everything) for node in ast.walk(one)]
        tried = (line for one in code.everything if isinstance(one, ast.Try) for line in one.body)
        guarded += [line.value for line in tried if isinstance(line, ast.Expr)]
        self._probed |= {node.attr for node in guarded if isinstance(node, ast.Attribute)}

    def __iter__(self) -> Iterator[tuple[Place, Slip]]:
        for node in self._reachable(self._code.trees[self._path]):
            found = [(node, self._of_node(node))]
            for operand, use in () if found[0][1] else _uses(node, self._objects):
                if not (use == NUMBER and self._objects.has_run(node)):  # Then it has worked.
                    found.append((operand, self._of_operand(operand, use)))
            yield from ((Place(self._path, at.lineno), slip) for at, slip in found if slip)

    def _reachable(self, node: Any) -> Iterator[Any]:
        """Leaves out the bodies of unused functions, dead branches, and other platforms' code."""
        children = [] if self._is_unused(node) else [*ast.iter_child_nodes(node)]
        if isinstance(node, ast.If):
            if (test := self._code.evaluator.value(self._path, node.test, {}, ...)) is not ...:
                children = [*(node.body if test else node.orelse)]
        if not is_guard(node):
            yield node
            hints = getattr(node, "annotation", None), getattr(node, "returns", None)
            for child in children:
                yield from () if child in hints else self._reachable(child)

    def _is_unused(self, node: ast.AST) -> bool:
        if not isinstance(node, DEFINITIONS) or node.decorator_list:
            return False
        return node.name not in self._code.mentioned and node.name != "__init__"

    def _of_node(self, node: ast.AST) -> Slip | None:
        objects = self._objects
        match node:
            case ast.Name(name):
                return self._of_name(name, node.lineno)
            case ast.Attribute(_, name) if name in INSIDE and self._is_internal(node):
                return Slip(f"`{ast.unparse(node)}` is internal to the node", True)
            case ast.Attribute(owner, name, ast.Load()) if not objects.has_run(node):
                return self._of_attribute(owner, name)
            # A line that has run has raised by itself, and the app may expect that.
            case ast.Subscript(owner, _, ast.Store() | ast.Del()) if not objects.has_run(owner):
                if is_of_firmware(objects.at(owner)):
                    text = f"`{ast.unparse(owner)}[...]` can't be changed: {USE_METHODS}"
                    return Slip(text, objects.is_settled(owner))
            case ast.Assign([target], value) | ast.AugAssign(target, _, value):
                if isinstance(target, ast.Attribute) and is_ours(objects.at(target.value)):
                    return self._of_assignment(target, value)
            case ast.Expr(value) if self._is_decorator(value):
                is_lost = any(map(self._is_unused, self._code.following(node)[:1]))
                is_bare = not isinstance(value, ast.Call)
                return Slip("this decorator does nothing without `@`", is_lost or is_bare)
            case ast.Expr(ast.Call(function) as call) if not objects.has_run(call):
                module = getattr(objects.at(getattr(function, "value", call)), "__name__", "")
                is_sleep = module == "asyncio" and last_name(function).startswith("sleep")
                if is_sleep or inspect.iscoroutinefunction(objects.at(function)):
                    return Slip("a call does nothing without `await`", objects.is_settled(function))
            case ast.AsyncFunctionDef(name) if self._is_unused(node) and not node.col_offset:
                is_helper = len(node.args.args) > 1  # No decorator passes that many arguments.
                if self._path == self._code.main and not (self._code.is_dynamic or is_helper):
                    text = f"nothing starts {name}(): it needs a decorator such as `@node.task`"
                    return Slip(text)
        return None

    def _is_internal(self, node: ast.Attribute) -> bool:
        """The linker renames the members of the node's inner objects, so a board lacks them."""
        is_own = node.attr in self._code.stored and not is_of_firmware(self._objects.at(node))
        return is_of_firmware(self._objects.at(node.value)) and not is_own

    def _is_decorator(self, node: ast.expr) -> bool:
        function = getattr(node, "func", node)
        names = DECORATORS if function is node else DECORATOR_MAKERS
        return last_name(function) in names and bool(self._objects.method(function))

    def _of_name(self, name: str, line: int) -> Slip | None:
        if self._names.undefined(self._path).get(Place(self._path, line)) != name:
            return None
        if name not in self._objects.globals:
            return None if self._code.is_dynamic else Slip(f"the name `{name}` isn't defined", True)
        text = f"`{name}` is read before it is set: add `global {name}`"
        return Slip(text, True) if self._code.bound[self._path][name] > 1 else None

    def _of_attribute(self, owner: ast.expr, name: str) -> Slip | None:
        value, text = self._objects.at(owner), f"`{ast.unparse(owner)}` has no attribute `{name}`"
        if name in self._probed or not self._names.lacks(value, name):
            return None
        if self._objects.is_settled(owner):  # A portable driver names other ports' constants.
            return Slip(text, not (isinstance(value, type) and is_hardware(value)))
        # Another board may take this branch, with an object of another class.
        return None if stock.knows(name) or self._code.defines(name) else Slip(text)

    def _of_assignment(self, target: ast.Attribute, source: ast.expr) -> Slip | None:
        objects, shown = self._objects, ast.unparse(target)
        old, new = objects.at(target), objects.at(source)
        is_named = isinstance(source, ast.Name | ast.Attribute | ast.Lambda | ast.Call)
        if objects.method(target) and not (callable(new) and not is_ours(new)):
            text = f"an assignment replaces the method `{shown}`: call `{shown}(...)`"
            is_data = new is not UNKNOWN or not is_named
            return Slip(text, is_data and objects.is_certain(target.value))
        if isinstance(old, property) and not old.fset:
            return Slip(f"`{shown}` can only be read", objects.is_certain(target.value))
        if type(objects.at(target.value)).__name__ in stock.names_of("machine"):
            return Slip(f"`{shown}` can't be set: the objects of `machine` have only methods")
        return None

    def _of_operand(self, node: ast.expr, use: str) -> Slip | None:
        objects, shown = self._objects, ast.unparse(node)
        verb = "does nothing" if use == DROPPED else "gives no value"
        uncalled, value = f"`{shown}` {verb} without `()`", objects.at(node)
        if isinstance(node, ast.Attribute) and objects.method(node):
            return Slip(uncalled, use != TEXT and objects.is_certain(node.value))
        bound = self._code.evaluator.bindings(self._path, getattr(node, "id", ""))
        is_alias = len(bound) == 1 and objects.method(bound[0][1])
        # An app may test a callback that is optional, or print a function.
        is_optional = use == TEXT or use == TRUTH and (bound or isinstance(node, ast.Attribute))
        is_named = isinstance(node, ast.Name | ast.Attribute)
        if is_alias or inspect.isroutine(value) and is_named and not is_optional:
            return Slip(uncalled)
        reader = _reader_of(value)
        if not reader or use == DROPPED or use in vars(type(value)) and not is_hardware(value):
            return None
        text = f"`{shown}` is no value: write `{shown}.{reader}`"
        if use == NUMBER:
            return Slip(text, objects.is_certain(node))
        is_doubtful = objects.is_settled(node) and not (use == TEXT and is_hardware(value))
        return Slip(text) if is_doubtful else None


def _reader_of(value: object) -> str:
    """How an app gets the value of a setting, a reading, a pin or the like."""
    for name in ("value", "read_u16") if is_ours(value) else ():
        if found := inspect.getattr_static(type(value), name, None):
            return name if isinstance(found, property) else f"{name}()"
    return ""


def _uses(node: ast.AST, objects: Objects) -> Iterator[tuple[ast.expr, str]]:
    """The operands that this node needs as plain values."""
    match node:
        case ast.If(test) | ast.While(test) | ast.IfExp(test) | ast.UnaryOp(ast.Not(), test):
            yield from ((one, TRUTH) for one in _conditions(test))
        case ast.Compare(left, ops, comparators):
            for one, op, other in zip([left, *comparators], ops, comparators, strict=False):
                if isinstance(op, ast.Lt | ast.LtE | ast.Gt | ast.GtE):
                    yield from ((one, NUMBER), (other, NUMBER))
                elif isinstance(other, ast.Constant) and not isinstance(op, ast.In | ast.NotIn):
                    yield one, TRUTH if other.value is None else EQUALITY
                elif isinstance(op, ast.Eq | ast.NotEq):
                    pairs = (one, other), (other, one)
                    yield from ((a, EQUALITY) for a, b in pairs if _is_number(b, objects))
        case ast.BinOp(left, op, right):
            yield from ((left, NUMBER), (right, TEXT if isinstance(op, ast.Mod) else NUMBER))
        case ast.AugAssign(_, _, value):
            yield value, NUMBER
        case ast.FormattedValue(value):
            yield value, TEXT
        case ast.Call(ast.Name("any" | "all"), [ast.GeneratorExp(test) | ast.ListComp(test)]):
            yield from ((one, TRUTH) for one in _conditions(test))
        case ast.keyword("proof", ast.Lambda(_, test)):
            yield from ((one, TRUTH) for one in _conditions(test))
        case ast.Call(function, arguments, []) if last_name(function) in USES_OF_ARGUMENTS:
            use = USES_OF_ARGUMENTS[last_name(function)]
            for argument in arguments:
                parts = _conditions(argument) if use == TRUTH else [argument]
                yield from ((one, use) for one in parts)
        case ast.Expr(ast.IfExp(_, first, second)):
            yield from ((one, DROPPED) for one in (first, second) if isinstance(one, ast.Attribute))
        case ast.Expr(ast.ListComp(ast.Attribute() as value)):
            yield value, DROPPED
        case ast.Expr(ast.Attribute() | ast.Name() as value):
            yield value, DROPPED


def _is_number(node: ast.expr, objects: Objects) -> bool:
    return isinstance(node, ast.Constant) or type(objects.at(node)) in (bool, int, float)


def _conditions(test: ast.expr) -> list[ast.expr]:
    parts = test.values if isinstance(test, ast.BoolOp) else []
    return [one for part in parts for one in _conditions(part)] or [test]
