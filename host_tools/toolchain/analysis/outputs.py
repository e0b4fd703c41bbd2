"""Finds an app's guarded outputs in its sources: the calls of `node.output`."""

import ast
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any, NamedTuple

from host_tools.config import app_settings
from host_tools.toolchain.analysis import conflicts, cpython_only, switching
from host_tools.toolchain.analysis.expressions import Evaluator, Scope
from host_tools.toolchain.apps.app_folder import APPS

PARAMETERS = "pin", "lock", "safe", "active_low"
INVERTED = (
    "with safe=1, off() closes an active-low relay and on() opens it: use `active_low=True` in "
    "its place, with which on() means on"
)


class Output(NamedTuple):
    """As in a board's status. A field is None if the app computes it."""

    pin: int | None
    lock: str | None
    safe: int | None


class NodeCall(NamedTuple):
    """A call of one of the node's methods. values: by keyword; None for one that is computed.

    arguments: the same of those before the keywords.
    """

    path: str
    tree: ast.Call
    values: dict[str | None, Any]
    arguments: list[Any]

    def place(self, part: ast.expr | ast.keyword) -> str:
        return f"{APPS}/{self.path}, line {part.lineno}"


class Declared:
    """Of the app with that main file and those settings, on the board with that id."""

    def __init__(self, main: Path, settings: Mapping[str, Any], board: int) -> None:
        sources = conflicts.sources_beside(main)
        self.trees = {path: conflicts.parsed(file) for path, file in sources.items()}
        self.settings = app_settings.config(settings)["app"]  # as a board gets them
        self._evaluator = Evaluator(self.trees, {"settings": self.settings, "id": board})
        self._inverted: dict[ast.Call, str] = {}  # the calls with safe=1, and their files
        self.outputs = frozenset(
            output
            for path, call, scope in self._calls("output")
            if (output := self._read(path, call, scope))
        )

    def locks(self, *methods: str) -> set[str]:
        """Those that it takes by these methods or by any, unless their names are computed."""
        names = (
            self._evaluator.value(path, _arguments(call, ("name",)).get("name"), scope)
            for path, call, scope in self._calls(*methods or ("lock", "exclusive", "schedule"))
        )
        shared = [call.values.get("lock") for call in self.node_calls("schedule") if not methods]
        return {name for name in (*names, *shared) if isinstance(name, str)}

    def node_calls(self, *methods: str) -> list[NodeCall]:
        """Not those of other objects, such as `micropython.schedule`."""
        value, is_node = self._evaluator.value, self._evaluator.is_node
        return [
            NodeCall(
                path,
                call,
                {k.arg: value(path, k.value, scope) for k in call.keywords},
                [value(path, argument, scope) for argument in call.args],
            )
            for path, call, scope in self._calls(*methods)
            if isinstance(call.func, ast.Attribute) and is_node(path, call.func.value)
        ]

    def names(self, attribute: str) -> bool:
        """Whether it asks any object for that."""
        nodes = (node for tree in self.trees.values() for node in ast.walk(tree))
        return any(getattr(node, "attr", "") == attribute for node in nodes)

    def warnings(self, is_for_board: bool = True) -> list[str]:
        """is_for_board: False for an app on a computer, which may use all of CPython."""
        return [
            conflicts.Conflict(f"{APPS}/{path}", call.lineno, INVERTED).line
            for call, path in self._inverted.items()
            if switching.is_switched(call, self.trees.values())
        ] + [
            conflicts.Conflict(f"{APPS}/{use.path}", use.number, use.advice).line
            for use in cpython_only.find(self.trees)
            if is_for_board
        ]

    def _calls(self, *methods: str) -> Iterator[tuple[str, ast.Call, Scope]]:
        for path, tree in self.trees.items():
            if any(getattr(node, "attr", "") in methods for node in ast.walk(tree)):
                for call, scope in self._evaluator.calls(path, tree, {}):
                    if getattr(call.func, "attr", "") in methods:
                        yield path, call, scope

    def _read(self, path: str, call: ast.Call, scope: Scope) -> Output | None:
        """None for a method of another class, such as a port expander's."""
        assert isinstance(call.func, ast.Attribute)
        given = _arguments(call, PARAMETERS)
        default = None if None in given else ast.Constant(0)
        pin, lock, safe, active_low = (
            self._evaluator.value(path, given.get(name, default), scope) for name in PARAMETERS
        )
        lock = lock if isinstance(lock, str) else None
        if not (lock or self._evaluator.is_node(path, call.func.value)):
            return None
        if safe and active_low is not None and not active_low:
            self._inverted[call] = path
        level = 1 if safe or active_low else None if None in (safe, active_low) else 0
        return Output(pin if isinstance(pin, int) else None, lock, level)


def _arguments(call: ast.Call, parameters: tuple[str, ...]) -> dict[str | None, ast.expr]:
    """By name; one with a star is under None."""
    given = {keyword.arg: keyword.value for keyword in call.keywords}
    for name, argument in zip(parameters, call.args, strict=False):
        if isinstance(argument, ast.Starred):
            return given | {None: argument}
        given[name] = argument
    return given
