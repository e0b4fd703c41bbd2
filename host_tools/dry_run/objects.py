"""Says which object an expression stands for after the run, also on a line that hasn't run."""

import ast
import inspect
from collections.abc import Iterator, Mapping
from functools import cache
from typing import Any

from host_tools.dry_run.app_code import AppCode
from host_tools.dry_run.names import is_hardware
from host_tools.dry_run.values import UNKNOWN, Values, is_of_firmware

MAX_ALIASES = 8
FUNCTIONS = ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda


def is_ours(value: object) -> bool:
    """Whether it is an object of our API or of the imitated hardware."""
    return not isinstance(value, type) and (is_of_firmware(value) or is_hardware(value))


class Objects:
    """Of one file. `runs` has the arguments of scheduled functions, by their names."""

    def __init__(self, code: AppCode, values: Values, path: str, runs: Mapping[str, Any]) -> None:
        self.globals = {**runs, **values.globals_of(path)}
        self._code, self._latest, self._path, self._runs = code, values.latest, path, runs
        names: dict[ast.AST, ast.Name] = {
            node: node for node in code.nodes[path] if isinstance(node, ast.Name)
        }
        self._variables = {
            self._variable(name): value
            for node, value in self._latest.items()
            if (name := names.get(node))
        }

    def has_run(self, node: ast.AST) -> bool:
        return node in self._latest

    def at(self, node: ast.AST) -> Any:
        """What it was when it ran, or else what that variable or its collection has held."""
        if self.has_run(node):
            return self._latest[node]
        match node:
            case ast.Attribute(owner, name):
                return inspect.getattr_static(self.at(owner), name, UNKNOWN)
            case ast.Subscript(collection, key) if not isinstance(key, ast.Slice):
                return _item_of(self.at(collection))
            case ast.Name(name):
                scope, _ = variable = self._variable(node)
                is_global = not scope and self._code.bound[self._path][name] < 2
                if name in self.globals and (is_global or name in self._runs):
                    return self.globals[name]
                return self._variables.get(variable, self._loop_item(node))
        return UNKNOWN

    def _variable(self, node: ast.Name) -> tuple[ast.AST | None, str]:
        """The function to which it is local, or None, and its name."""
        for outer in self._outwards(node):
            if isinstance(outer, FUNCTIONS) and node.id in _locals_of(outer):
                return outer, node.id
        return None, node.id

    def _loop_item(self, node: ast.Name) -> Any:
        """What that variable of a loop would get."""
        for outer in self._outwards(node):
            for loop in [outer] if isinstance(outer, ast.For) else getattr(outer, "generators", ()):
                if getattr(loop.target, "id", "") == node.id and node not in ast.walk(loop.iter):
                    match loop.iter:
                        case ast.Call(ast.Attribute(table, "values")):
                            return _item_of(self.at(table))
                        case ast.Tuple(items) | ast.List(items):
                            return _item_of([*map(self.at, items)])
                    collection = self.at(loop.iter)
                    return UNKNOWN if isinstance(collection, dict) else _item_of(collection)
        return UNKNOWN

    def _outwards(self, node: ast.AST) -> Iterator[ast.AST]:
        while node in self._code.parents:
            yield (node := self._code.parents[node])

    def method(self, node: ast.AST | None) -> Any:
        """The method of one of our objects that it names, or None."""
        if not isinstance(node, ast.Attribute) or not is_ours(owner := self.at(node.value)):
            return None
        method = inspect.getattr_static(type(owner), node.attr, None)
        return method if inspect.isfunction(method) else None

    def is_certain(self, node: ast.AST) -> bool:
        return self.has_run(node) or self.is_settled(node)

    def is_settled(self, node: ast.AST, path: str = "", aliases: int = 0) -> bool:
        """Whether it has the same class on every board.

        That holds for a module, a definition, and what a settled class or the node has made.
        """
        path = path or self._path
        match node:
            case ast.Name(name) if aliases < MAX_ALIASES and self._code.bound[path][name] < 2:
                bound = self._code.evaluator.bindings(path, name)
                origins = [self.is_settled(one, file, aliases + 1) for file, one in bound if one]
                return all(origins) if origins else name in self._runs or not bound
            case ast.Attribute(ast.Name() | ast.Attribute() as owner):
                return self.is_settled(owner, path, aliases)
            case ast.Call(function):
                maker = self._latest.get(function)
                is_known = isinstance(maker, type) or is_of_firmware(getattr(maker, "__self__", 0))
                return is_known and self.is_settled(function, path, aliases)
        return False


@cache
def _locals_of(function: ast.AST) -> set[str]:
    nodes = [*ast.walk(function)]
    stored = {n.id for n in nodes if isinstance(n, ast.Name) and isinstance(n.ctx, ast.Store)}
    shared = {name for n in nodes if isinstance(n, ast.Global | ast.Nonlocal) for name in n.names}
    return (stored | {node.arg for node in nodes if isinstance(node, ast.arg)}) - shared


def _item_of(collection: object) -> Any:
    """Any of its items, if they have one type."""
    if type(collection) not in (list, tuple, dict):
        return UNKNOWN
    items = [*(collection.values() if isinstance(collection, dict) else collection)]  # type: ignore[misc]
    return items[0] if len({*map(type, items)}) == 1 else UNKNOWN
