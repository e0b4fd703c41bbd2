"""Statements of a function as they can stand in the midst of another one: without a `return`."""

import ast
import copy
from collections.abc import Callable, Iterator, Sequence

from host_tools.toolchain.linker.scopes import Function
from host_tools.toolchain.linker.traversal import STATEMENTS, Transformer, clone, walk

Emit = Callable[[ast.expr | None], list[ast.stmt]]


def without(body: list[ast.stmt], emit: Emit) -> list[ast.stmt] | None:
    """What does the same, with `emit` for what is made of a result; None: there is no such thing.

    Changes nothing of `body`.
    """
    found = _tail(body, emit)
    return _once(body, emit) if found is None else found


def nothing(value: ast.expr | None) -> list[ast.stmt]:
    """A result that nobody wants."""
    has_effect = value is not None and any(isinstance(n, ast.Call) for n in walk(value))
    return [ast.Expr(value)] if has_effect else []  # type: ignore[arg-type]


def bodies(node: ast.stmt) -> Iterator[list[ast.stmt]]:
    """The statements below one, but for those of other functions."""
    if isinstance(node, Function | ast.ClassDef):
        return
    for part in ("body", "orelse", "finalbody"):
        if isinstance(inner := getattr(node, part, None), list):
            yield inner
    for handler in getattr(node, "handlers", []):
        yield handler.body


def ends(body: list[ast.stmt]) -> bool:
    """Whether these statements always end with a return."""
    last = body[-1] if body else None
    if isinstance(last, ast.If):
        return ends(last.body) and ends(last.orelse)
    return isinstance(last, ast.Return | ast.Raise)


def _has_return(nodes: Sequence[ast.stmt]) -> bool:
    return any(isinstance(n, ast.Return) for node in nodes for n in walk(node, STATEMENTS))


def _tail(body: list[ast.stmt], emit: Emit) -> list[ast.stmt] | None:
    """The same statements without a return, but for what `emit` makes of it; None: it can't be."""
    for at, node in enumerate(body):
        if isinstance(node, ast.Return):
            return body[:at] + emit(node.value)
        if isinstance(node, ast.Raise):
            return body[: at + 1]
        if not _has_return([node]):
            continue
        rest = body[at + 1 :]
        if isinstance(node, ast.For | ast.While) and not node.orelse:
            inner, behind = _left(node.body, emit), _tail(rest, emit)
            if inner is None or behind is None:
                return None
            loop = copy.copy(node)
            loop.body, loop.orelse = inner, behind  # which comes when nothing was returned
            return [*body[:at], loop]
        if not isinstance(node, ast.If):
            return None
        if ends(node.body):
            taken, other = node.body, node.orelse + rest
        elif ends(node.orelse):
            taken, other = node.body + rest, node.orelse
        elif rest:
            return None
        else:
            taken, other = node.body, node.orelse
        new_body, new_orelse = _tail(taken, emit), _tail(other, emit)
        if new_body is None or new_orelse is None:
            return None
        if not new_body and not new_orelse:
            return [*body[:at], ast.Expr(node.test)]
        if not new_body:
            test = ast.UnaryOp(ast.Not(), node.test)
            return [*body[:at], ast.If(test, new_orelse, [])]
        return [*body[:at], ast.If(node.test, new_body, new_orelse)]
    return body + emit(None)


def _once(body: list[ast.stmt], emit: Emit) -> list[ast.stmt] | None:
    """The same in a loop that is left where the function would return."""
    left = _left(body, emit)
    if left is None:
        return None
    loop = ast.While(ast.Constant(True), [*left, *emit(None), ast.Break()], [])
    loop.is_once = True  # type: ignore[attr-defined]
    return [loop]


def _left(body: list[ast.stmt], emit: Emit) -> list[ast.stmt] | None:
    """These statements of a loop with `break` for `return`; None: it can't be."""
    new = list(map(clone, body))
    return new if _leave(new, emit) else None


def _leave(body: list[ast.stmt], emit: Emit) -> bool:
    """Change these statements so; whether that can be."""
    for at, node in enumerate(body):
        if isinstance(node, ast.Return):
            body[at:] = [*emit(node.value), ast.Break()]
            return True
        if isinstance(node, ast.Break):
            return False
        if isinstance(node, ast.For | ast.While | ast.AsyncFor):
            if _has_return([node]):
                return False
        elif not all(_leave(inner, emit) for inner in bodies(node)):
            return False
    return True


class Quiet(Transformer):
    """Lets a function return nothing."""

    def visit_Return(self, node: ast.Return) -> list[ast.stmt]:
        return [*nothing(node.value), ast.Return(None)]
