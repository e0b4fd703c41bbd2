"""Says which object an expression stands for after the run, also on a line that hasn't run."""

import ast
import inspect
from collections.abc import Mapping
from typing import Any

from host_tools.dry_run.app_code import AppCode
from host_tools.dry_run.names import is_hardware
from host_tools.dry_run.values import UNKNOWN, Values, is_of_firmware

MAX_ALIASES = 8


def is_ours(value: object) -> bool:
    """Whether it is an object of our API or of the imitated hardware."""
    return not isinstance(value, type) and (is_of_firmware(value) or is_hardware(value))


class Objects:
    """Of one file. `runs` has the arguments of scheduled functions, by their names."""

    def __init__(self, code: AppCode, values: Values, path: str, runs: Mapping[str, Any]) -> None:
        self.globals = {**runs, **values.globals_of(path)}
        self._code, self._latest, self._path, self._runs = code, values.latest, path, runs
        names = {node: node.id for node in code.nodes[path] if isinstance(node, ast.Name)}
        self._variables = {
            names[node]: self._latest[node] for node in self._latest if node in names
        }
        self._variables |= {n: one for n, one in self.globals.items() if code.bound[path][n] < 2}

    def has_run(self, node: ast.AST) -> bool:
        return node in self._latest

    def at(self, node: ast.AST) -> Any:
        """What it was when it ran, or else what a variable of that name has been."""
        if self.has_run(node):
            return self._latest[node]
        if isinstance(node, ast.Attribute):
            return inspect.getattr_static(self.at(node.value), node.attr, UNKNOWN)
        return self._variables.get(getattr(node, "id", ""), UNKNOWN)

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
