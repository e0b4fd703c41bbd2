"""Reads modules as one interpreter would see them: without what only people and others need."""

import ast
import operator
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from host_tools import syntax
from host_tools.toolchain.linker.traversal import STATEMENTS, Transformer, walk

_COMPARES = {ast.Eq: operator.eq, ast.NotEq: operator.ne, ast.Is: operator.is_}


class LinkError(Exception):
    """The program can't be linked; the message names the file, the line and the reason."""


def read(path: Path, module: str, known: Mapping[str, object]) -> ast.Module:
    """The module of that name and file, of which only those branches are left that can be taken.

    known: what is known of expressions before the program runs, such as
    {"sys.implementation.name": "micropython"}. Raises LinkError.
    """
    try:
        tree = syntax.parse(path.read_bytes(), str(path))
    except SyntaxError as e:
        raise LinkError(f"{path}, line {e.lineno}: {e.msg}") from e
    parts = module.split(".") + ["__init__"] * (path.name == "__init__.py")
    for node in walk(tree, STATEMENTS):
        if isinstance(node, ast.ImportFrom) and node.level:
            node.module = ".".join([*parts[: -node.level], *filter(None, [node.module])])
            node.level = 0
        elif isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef) and node.args.posonlyargs:
            raise LinkError(f"{path}, line {node.lineno}: MicroPython has no `/` in a signature")
    _Stripper(known).visit(tree)
    return tree


def drop_dead_branches(node: ast.AST) -> None:
    """Remove the branches below that node which its constants rule out."""
    _Stripper({}).visit(node)


def constant(value: Any) -> ast.Constant:
    return ast.Constant(value)


def value(node: ast.expr | None) -> object:
    """What a constant expression has; raises ValueError if it isn't known."""
    if not isinstance(node, ast.Constant):
        raise ValueError
    return node.value


class _Stripper(Transformer):
    def __init__(self, known: Mapping[str, object]) -> None:
        self._known = known
        self._attributes = {text.rpartition(".")[2] for text in known}

    def generic_visit(self, node: ast.AST) -> ast.AST:
        super().generic_visit(node)
        if getattr(node, "body", None) == [] and not isinstance(node, ast.Module):
            node.body = [ast.Pass()]  # type: ignore[attr-defined]
        return node

    def visit_Attribute(self, node: ast.Attribute) -> ast.AST:
        text = ast.unparse(node) if node.attr in self._attributes else ""
        return constant(self._known[text]) if text in self._known else super().generic_visit(node)

    def visit_Name(self, node: ast.Name) -> ast.AST:
        is_known = node.id in self._known and isinstance(node.ctx, ast.Load)
        return constant(self._known[node.id]) if is_known else node

    def visit_arg(self, node: ast.arg) -> ast.AST:
        node.annotation = None
        return node

    def visit_FunctionDef(self, node: ast.FunctionDef | ast.AsyncFunctionDef) -> ast.AST:
        node.returns = None
        self.generic_visit(node)
        node.body = _reachable(node.body)
        return node

    visit_AsyncFunctionDef = visit_FunctionDef

    def visit_AnnAssign(self, node: ast.AnnAssign) -> ast.AST | None:
        if node.value is None:
            return None
        return self.generic_visit(ast.Assign([node.target], node.value, lineno=node.lineno))

    def visit_Expr(self, node: ast.Expr) -> ast.AST | None:
        self.generic_visit(node)
        return None if isinstance(node.value, ast.Constant) else node  # a docstring

    def visit_Compare(self, node: ast.Compare) -> ast.AST:
        self.generic_visit(node)
        compare = _COMPARES.get(type(node.ops[0]))
        try:
            if compare and len(node.ops) == 1:
                return ast.Constant(compare(value(node.left), value(node.comparators[0])))
        except ValueError:
            pass
        return node

    def visit_UnaryOp(self, node: ast.UnaryOp) -> ast.AST:
        self.generic_visit(node)
        if isinstance(node.op, ast.Not) and isinstance(node.operand, ast.Constant):
            return constant(not node.operand.value)
        return node

    def visit_BoolOp(self, node: ast.BoolOp) -> ast.AST:
        """Drop the operands that are never evaluated, and constants that are never the result."""
        self.generic_visit(node)
        operands = []
        for operand in node.values:
            decides = _truth(operand) == isinstance(node.op, ast.Or)
            if decides or operand is node.values[-1] or not isinstance(operand, ast.Constant):
                operands.append(operand)
            if decides:
                break
        node.values = operands
        return node if len(operands) > 1 else operands[0]

    def visit_If(self, node: ast.If) -> ast.AST | list[ast.stmt]:
        self.generic_visit(node)
        truth = _truth(node.test)
        if truth is None:
            return node
        # In `check() and False`, the call still has to be made.
        effects = [] if isinstance(node.test, ast.Constant) else [ast.Expr(node.test)]
        taken = node.body if truth else node.orelse
        return [*effects, *(inner for inner in taken if not isinstance(inner, ast.Pass))]

    def visit_Try(self, node: ast.Try) -> ast.AST | list[ast.stmt]:
        self.generic_visit(node)
        return node if node.handlers or node.finalbody else node.body

    def visit_IfExp(self, node: ast.IfExp) -> ast.AST:
        self.generic_visit(node)
        if isinstance(node.test, ast.Constant):
            return node.body if node.test.value else node.orelse
        return node


def _truth(node: ast.expr) -> bool | None:
    """Whether the expression is true; None if only the running program knows."""
    if isinstance(node, ast.Constant):
        return bool(node.value)
    if isinstance(node, ast.UnaryOp) and isinstance(node.op, ast.Not):
        truth = _truth(node.operand)
        return None if truth is None else not truth
    if isinstance(node, ast.BoolOp):
        deciding = isinstance(node.op, ast.Or)
        if deciding in map(_truth, node.values):
            return deciding
    return None


def _reachable(body: list[ast.stmt]) -> list[ast.stmt]:
    """Without what follows a `return` or `raise`, unless that makes the function a generator."""
    ends = [at + 1 for at, node in enumerate(body) if isinstance(node, ast.Return | ast.Raise)]
    rest = [inner for node in body[min(ends, default=len(body)) :] for inner in walk(node)]
    if not ends or any(isinstance(inner, ast.Yield | ast.YieldFrom) for inner in rest):
        return body
    return body[: ends[0]]
