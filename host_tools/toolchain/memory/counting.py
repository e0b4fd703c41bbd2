"""Counts how often an app uses each part of the API, without running it."""

import ast
from collections import Counter
from collections.abc import Mapping
from pathlib import PurePosixPath

from host_tools.toolchain.analysis.expressions import Evaluator, Scope

MAX_FOLLOWED = 2000  # calls of the app's own functions; beyond that, each function counts once
MAX_DEPTH = 8


def count_calls(trees: Mapping[str, ast.Module]) -> Counter[str]:
    """By method of the node. Constant loops are unrolled, and calls of plain functions followed."""
    counter = _Counter(trees)
    statements = [(path, one) for path, tree in trees.items() for one in tree.body]
    # Definitions come last, and count only if no call has led to them, as for a callback.
    for path, statement in sorted(statements, key=lambda item: _is_definition(item[1])):
        if statement not in counter.visits:
            counter.visit(path, statement, {}, ())
    return counter.counts


def _is_definition(statement: ast.AST) -> bool:
    return isinstance(statement, ast.FunctionDef | ast.ClassDef) and not statement.decorator_list


class _Counter:
    def __init__(self, trees: Mapping[str, ast.Module]) -> None:
        self.counts = Counter[str]()
        self.visits = set[ast.AST]()
        self._followed = 0
        self._evaluator = Evaluator(trees, {})
        self._definitions: dict[str, tuple[str, ast.AST]] = {
            prefix + one.name: (path, one)
            for path, tree in trees.items()
            for one in tree.body
            if isinstance(one, ast.FunctionDef | ast.ClassDef) and _is_definition(one)
            for prefix in ("", f"{PurePosixPath(path).stem}.")
        }

    def visit(self, path: str, code: ast.AST, scope: Scope, callers: tuple[ast.AST, ...]) -> None:
        self.visits.add(code)
        for node in ast.walk(code):
            for decorator in getattr(node, "decorator_list", ()):
                self._count(path, decorator)
        for call, inner in self._evaluator.calls(path, code, scope):
            self._count(path, call.func)
            self.counts["proof"] += sum(word.arg == "proof" for word in call.keywords)
            if self._followed < MAX_FOLLOWED and len(callers) < MAX_DEPTH:
                self._follow(path, call, inner, (*callers, code))

    def _count(self, path: str, called: ast.AST) -> None:
        if isinstance(called, ast.Attribute) and self._evaluator.is_node(path, called.value):
            self.counts[called.attr] += 1

    def _follow(
        self, path: str, call: ast.Call, scope: Scope, callers: tuple[ast.AST, ...]
    ) -> None:
        name, definitions = ast.unparse(call.func), self._definitions
        found = definitions.get(f"{PurePosixPath(path).stem}.{name}") or definitions.get(name)
        if not found or found[1] in callers:
            return
        home, definition = found
        value, arguments = self._evaluator.value, {}
        is_starred = any(isinstance(one, ast.Starred) for one in call.args)
        is_starred |= any(word.arg is None for word in call.keywords)
        if isinstance(definition, ast.FunctionDef) and not is_starred:
            names = [one.arg for one in definition.args.args]
            defaults = zip(names[::-1], definition.args.defaults[::-1], strict=False)
            arguments = {name: value(home, one, {}) for name, one in defaults}
            given = dict(zip(names, call.args, strict=False))
            given |= {str(word.arg): word.value for word in call.keywords}
            arguments |= {name: value(path, one, scope) for name, one in given.items()}
        self._followed += 1
        known = {name: one for name, one in arguments.items() if one is not None}
        self.visit(home, definition, known, callers)
