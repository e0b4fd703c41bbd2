"""Adds calls to an app's code, by which the simulation sees what it does."""

import ast
from typing import Any

# The built-in functions that are called. A place is (file, line).
TURN = "__turn__"  # (): at each turn of a `while` loop
LINE = "__line__"  # (place): before each statement
RESULT = "__result__"  # (value, place) -> value: around each call that isn't awaited
CAUGHT = "__caught__"  # (place): first in each handler that catches all and doesn't raise
VALUE = "__value__"  # (value, (file, number)) -> value: around each of the `operands`
NUMBER = "__number__"  # (value, place) -> value: with each result of ARITHMETIC

ARITHMETIC = ast.Add, ast.Sub, ast.Mult, ast.Div


def add_turns(tree: ast.Module) -> None:
    for loop in [node for node in ast.walk(tree) if isinstance(node, ast.While)]:
        loop.body.insert(0, _statement(TURN, loop))


def add_probes(tree: ast.Module, file: str, with_values: bool = False) -> None:
    _Probes(file, operands(tree) if with_values else []).visit(tree)


def operands(tree: ast.Module) -> list[ast.expr]:
    """The expressions that give a value, and in whose place a call may stand."""
    fixed: set[ast.AST] = set()
    for node in ast.walk(tree):
        if isinstance(node, ast.JoinedStr):
            fixed |= {*node.values}
        elif isinstance(node, ast.FormattedValue) and node.format_spec:
            fixed.add(node.format_spec)
        elif isinstance(node, ast.pattern) or isinstance(node, ast.stmt) and not _counts(node):
            fixed |= {*ast.walk(node)}
    return [
        node
        for node in ast.walk(tree)
        if isinstance(node, ast.expr) and not isinstance(node, ast.Starred | ast.Slice)
        if node not in fixed and not isinstance(getattr(node, "ctx", None), ast.Store | ast.Del)
    ]


def lines(tree: ast.Module) -> set[int]:
    """Those that LINE reports, if all of the code runs."""
    return {node.lineno for node in ast.walk(tree) if isinstance(node, ast.stmt) and _counts(node)}


def _counts(node: ast.stmt) -> bool:
    """Docstrings and imports from `__future__` must stay first."""
    is_text = isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)
    return not is_text and getattr(node, "module", "") != "__future__"


def _call(name: str, at: ast.AST, *arguments: ast.expr) -> ast.Call:
    return ast.copy_location(ast.Call(ast.Name(name, ast.Load()), [*arguments], []), at)


def _statement(name: str, at: ast.AST, *arguments: ast.expr) -> ast.stmt:
    return ast.copy_location(ast.Expr(_call(name, at, *arguments)), at)


class _Probes(ast.NodeTransformer):
    def __init__(self, file: str, operands: list[ast.expr]) -> None:
        self._file = file
        self._numbers: dict[ast.AST, int] = {node: number for number, node in enumerate(operands)}
        self._awaited: set[ast.AST] = set()

    def visit(self, node: ast.AST) -> Any:
        if isinstance(node, ast.Await):
            self._awaited.add(node.value)
        self.generic_visit(node)
        if isinstance(node, ast.expr):
            probed = node
            if isinstance(node, ast.Call) and node not in self._awaited:
                probed = _call(RESULT, node, node, self._place(node.lineno))
            elif isinstance(node, ast.BinOp) and isinstance(node.op, ARITHMETIC):
                probed = _call(NUMBER, node, node, self._place(node.lineno))
            if node in self._numbers:
                probed = _call(VALUE, node, probed, self._place(self._numbers[node]))
            return probed
        if isinstance(node, ast.stmt) and _counts(node):
            probes = [_statement(LINE, node, self._place(node.lineno)), node]
            if isinstance(node, ast.AugAssign) and isinstance(node.target, ast.Name):
                result = ast.Name(node.target.id, ast.Load())
                probes.append(_statement(NUMBER, node, result, self._place(node.lineno)))
            return probes
        if isinstance(node, ast.ExceptHandler) and _swallows_all(node):
            node.body.insert(0, _statement(CAUGHT, node, self._place(node.lineno)))
        return node

    def _place(self, number: int) -> ast.expr:
        return ast.Tuple([ast.Constant(self._file), ast.Constant(number)], ast.Load())


def _swallows_all(handler: ast.ExceptHandler) -> bool:
    is_broad = not handler.type or any(
        getattr(node, "id", "") in ("Exception", "BaseException") for node in ast.walk(handler.type)
    )
    return is_broad and not isinstance(handler.body[-1], ast.Raise)
