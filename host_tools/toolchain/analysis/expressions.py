"""Evaluates the constant expressions in an app's sources, without running them.

Unlike constants.py, it gives one value or none: a name counts only if its module binds it once.
"""

import ast
import operator
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from pathlib import PurePosixPath
from typing import Any

Scope = Mapping[str, Any]  # the variables of the enclosing loops

MAX_ITEMS = 64  # rounds of a loop that is unrolled, with those of the loops in it
FUNCTIONS: dict[str, Callable[..., Any]] = {
    "const": lambda value: value, "int": int, "bool": bool, "str": str, "range": range,
    "enumerate": enumerate, "zip": zip,
}  # fmt: skip
OPERATORS: dict[type, Callable[..., Any]] = {
    ast.Add: operator.add, ast.Sub: operator.sub, ast.Mod: operator.mod, ast.Eq: operator.eq,
    ast.NotEq: operator.ne, ast.Div: operator.truediv, ast.FloorDiv: operator.floordiv,
    ast.Mult: lambda a, b: +a * +b,  # numbers only: a repeated string could be of any size
}  # fmt: skip
UNKNOWN = (LookupError, TypeError, ValueError, ArithmeticError, RecursionError)
MUTATORS = ("append", "extend", "insert", "update", "pop", "remove", "setdefault")


class Evaluator:
    """trees: by path. node: the values of the node's attributes, such as `settings`."""

    def __init__(self, trees: Mapping[str, ast.Module], node: Mapping[str, Any]) -> None:
        self._node = node
        self._paths = {PurePosixPath(path).stem: path for path in trees}
        self._bindings = {path: _bindings(tree) for path, tree in trees.items()}

    def value(
        self, path: str, expression: ast.AST | None, scope: Scope, unknown: object = None
    ) -> Any:
        """Returns `unknown` if it is computed."""
        with suppress(*UNKNOWN):
            return self._value(path, expression, scope)
        return unknown

    def bindings(self, path: str, name: str) -> list[tuple[str, ast.AST | None]]:
        """What a name is bound to, each with its path. An import leads to the file that binds it.

        None stands for a parameter, a loop's variable, or a change of a collection's items.
        """
        match self._bindings[path].get(name, []):
            case [ast.Attribute(ast.Name(module), inner)] if self._paths.get(module, path) != path:
                path, name = self._paths[module], inner
        return [(path, bound) for bound in self._bindings[path].get(name, [])]

    def is_node(self, path: str, expression: ast.AST) -> bool:
        name = last_name(expression)
        match self._bindings[path].get(name):
            case [ast.Call(func=ast.Attribute(attr="from_config"))]:
                return True
        return name in ("node", "_node")

    def calls(
        self, path: str, node: ast.AST, scope: Scope, max_rounds: int = MAX_ITEMS
    ) -> Iterator[tuple[ast.Call, Scope]]:
        """All calls in it: once for each round of a constant loop, and none in a dead branch."""
        children, scopes = list(ast.iter_child_nodes(node)), [scope]
        match node:
            case ast.Call():
                yield node, scope
            case ast.If() if (test := self.value(path, node.test, scope)) is not None:
                children = [*(node.body if test else node.orelse)]
            case (
                (ast.For() as loop)
                | ast.ListComp(_, [loop])
                | ast.GeneratorExp(_, [loop])
                | ast.DictComp(_, _, [loop])
            ):
                with suppress(*UNKNOWN):
                    items = self._value(path, loop.iter, scope)
                    rounds = [item for item, _ in zip(items, range(MAX_ITEMS + 1), strict=False)]
                    if 0 < len(rounds) <= max_rounds:
                        scopes = [{**scope, **dict(unpacked(loop.target, item))} for item in rounds]
        for inner in scopes:
            for child in children:
                yield from self.calls(path, child, inner, max_rounds // len(scopes))

    def _value(self, path: str, expression: ast.AST | None, scope: Scope) -> Any:
        def of(inner: ast.AST | None) -> Any:
            return self._value(path, inner, scope)

        match expression:
            case ast.Constant(value):
                return value
            case ast.Name(name) if name in scope:
                return scope[name]
            case ast.Name(name):
                (bound,) = self._bindings[path][name]
                return self._value(path, bound, {})
            case ast.Attribute(owner, name) if self.is_node(path, owner):
                return self._node[name]
            case ast.Attribute(ast.Name(module), name):
                return self._value(self._paths[module], ast.Name(name), {})
            case ast.Tuple(items) | ast.List(items):
                return tuple(map(of, items))
            case ast.Dict(keys, values):
                return dict(zip(map(of, keys), map(of, values), strict=True))
            case ast.Subscript(container, key):
                return of(container)[of(key)]
            case ast.IfExp(test, body, otherwise):
                return of(body if of(test) else otherwise)
            case ast.UnaryOp(ast.Not(), operand):
                return not of(operand)
            case ast.UnaryOp(ast.USub(), operand):
                return -of(operand)
            case ast.BinOp(left, op, right) | ast.Compare(left, [op], [right]):
                return OPERATORS[type(op)](of(left), of(right))
            case ast.JoinedStr(parts):
                return "".join(map(of, parts))
            case ast.FormattedValue(inner, -1, None):
                return str(of(inner))
            case ast.Call(ast.Name(name), arguments, []):
                return FUNCTIONS[name](*map(of, arguments))
            case ast.Call(ast.Attribute(owner, "get" | "items" | "values" as name), arguments, []):
                return getattr(dict(of(owner)), name)(*map(of, arguments))
        raise ValueError("computed")


def _bindings(tree: ast.Module) -> dict[str, list[ast.AST | None]]:
    """All that each name is bound to, in any scope; None where that is no expression."""
    assigned: dict[ast.AST, ast.expr | None] = {}
    bound: defaultdict[str, list[ast.AST | None]] = defaultdict(list)
    for node in ast.walk(tree):  # parents come first
        match node:
            case ast.Assign(targets, value):
                assigned.update(dict.fromkeys(targets, value))
            case ast.AnnAssign():
                assigned[node.target] = node.value
            case ast.Tuple(items) if whole := assigned.get(node):
                for index, item in enumerate(items):
                    assigned[item] = ast.Subscript(whole, ast.Constant(index))
            case ast.Name(name, ast.Store()) | ast.arg(name):
                bound[name].append(assigned.get(node))
            case ast.Subscript(ast.Name(name), _, ast.Store()):
                bound[name].append(None)
            case ast.Attribute(ast.Name(name), method) if method in MUTATORS:
                bound[name].append(None)
            case ast.ImportFrom(str(module), aliases):
                source = ast.Name(module.rpartition(".")[2])
                for alias in aliases:
                    bound[alias.asname or alias.name].append(ast.Attribute(source, alias.name))
    return dict(bound)


def last_name(node: ast.AST) -> str:
    """`c` of `a.b.c`."""
    return str(getattr(node, "attr", None) or getattr(node, "id", ""))


def unpacked(target: ast.AST, value: Any) -> Iterator[tuple[str, Any]]:
    if isinstance(target, ast.Name):
        yield target.id, value
    elif isinstance(target, ast.Tuple):
        for inner, item in zip(target.elts, value, strict=True):
            yield from unpacked(inner, item)
