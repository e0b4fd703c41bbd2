"""The lines of a project's apps, and which of them have run."""

import ast
from collections.abc import Iterable, Iterator, Mapping
from itertools import groupby
from pathlib import Path

from host_tools.simulation import instrument
from host_tools.testing.findings import APP_FOLDER
from host_tools.toolchain.analysis import conflicts, cpython_only
from host_tools.toolchain.analysis.expressions import last_name
from host_tools.toolchain.apps.app_folder import LIB

Place = tuple[str, int]  # a file's path on a board, and a line

NO_ACTIONS = "print", "skip", "sleep", "sleep_ms"  # A job that only calls these has done nothing.


class Sources:
    """apps: by file, the main file of its app. cpython_only: by the place of its statement."""

    def __init__(self, apps: Iterable[Path]) -> None:
        self.ran: set[Place] = set()
        self.cpython_only: dict[Place, cpython_only.Use] = {}
        self.apps: dict[str, Path] = {}
        self._places: set[Place] = set()
        self._trees: dict[str, ast.Module] = {}
        for app in dict.fromkeys(apps):
            files = conflicts.sources_beside(app)
            trees = {path: conflicts.parsed(file) for path, file in files.items()}
            for use in cpython_only.find(trees):
                if use.name not in cpython_only.SINCE:  # A board may have that name.
                    self.cpython_only[APP_FOLDER + use.path, use.statement] = use
            for path, tree in trees.items():
                self.apps[APP_FOLDER + path], self._trees[APP_FOLDER + path] = app, tree
                if not path.startswith(f"{LIB}/"):
                    self._places |= {(APP_FOLDER + path, line) for line in instrument.lines(tree)}

    def coverage(self) -> dict[Place, bool]:
        """Whether each statement has run, except those of libraries."""
        return {place: place in self.ran for place in self._places}

    def actions(self, start: Place) -> list[Place]:
        """The statements by which the function that starts there does something."""
        for node in ast.walk(self._trees.get(start[0], ast.Pass())):
            if isinstance(node, ast.AsyncFunctionDef | ast.FunctionDef):
                if min(one.lineno for one in (node, *node.decorator_list)) == start[1]:
                    return [(start[0], line) for line in _actions(node)]
        return []


def _actions(parent: ast.AST) -> Iterator[int]:
    """The lines of the calls that are made for their effect, outside exception handlers."""
    for node in ast.iter_child_nodes(parent):
        if isinstance(node, ast.Expr):
            call = node.value.value if isinstance(node.value, ast.Await) else node.value
            if isinstance(call, ast.Call) and last_name(call.func) not in NO_ACTIONS:
                yield node.lineno
        elif not isinstance(node, ast.ExceptHandler):
            yield from _actions(node)


def shown(place: Place) -> str:
    return f"{place[0][1:]}:{place[1]}"


def never_ran(coverage: Mapping[Place, bool]) -> dict[str, list[tuple[int, int]]]:
    """By file, the first and last line of each run of statements."""
    ranges: dict[str, list[tuple[int, int]]] = {}
    for (file, has_run), places in groupby(sorted(coverage), lambda one: (one[0], coverage[one])):
        if not has_run:
            lines = [line for _, line in places]
            ranges.setdefault(file[1:], []).append((lines[0], lines[-1]))
    return ranges
