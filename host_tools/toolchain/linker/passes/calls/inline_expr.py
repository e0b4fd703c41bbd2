"""Puts expressions in the place of the short functions that give them.

`self.is_empty()` becomes `self._next == self._end`: that is as long, and the function, which costs
some 50 bytes beside its code, isn't needed.
"""

import ast
from collections.abc import Container

from host_tools.toolchain.linker import eval_order
from host_tools.toolchain.linker.candidates import (
    Candidate,
    candidates,
    given,
    innermost,
    is_fixed,
    name_of,
)
from host_tools.toolchain.linker.passes.calls.inline import Replacer
from host_tools.toolchain.linker.program import Program
from host_tools.toolchain.linker.scopes import Comprehension
from host_tools.toolchain.linker.traversal import Transformer, clone, walk

FUNCTION_BYTES = 52  # of heap: the object, its place in a class, and what its code begins with


def shorten(program: Program, kept: Container[str]) -> None:
    """kept: as in `inline.inline`."""
    while ready := innermost(program, candidates(program, kept, lambda one: _pays(program, one))):
        for module in {caller for found in ready.values() for caller in found.callers}:
            _Putter(program, ready).visit(program.modules[module].tree)
            program.changed([module])
        for found in ready.values():
            found.forget(program)


def _calls(node: ast.AST) -> list[ast.Call]:
    return [inner for inner in walk(node) if isinstance(inner, ast.Call)]


def _pays(program: Program, candidate: Candidate) -> bool:
    """Whether it can stand wherever it is called, and all of that together is shorter."""
    if candidate.is_async:
        return False
    (first, *rest) = candidate.function.body
    if rest or not isinstance(first, ast.Return) or first.value is None:
        return False
    value = first.value
    if any(isinstance(node, Comprehension) for node in walk(value)):
        return False
    more = 0
    for call in candidate.calls:
        arguments = given(candidate, call)
        if arguments is None:
            return False
        # What is looked up at another moment has the same value: nothing in between changes it.
        varying = [name for name, v in arguments if not is_fixed(program, v)]
        is_simple = not varying or len(varying) == 1 and _is_read_first(varying[0], value)
        if not is_simple and not (_is_plain(value) and all(_is_looked_up(v) for _, v in arguments)):
            return False
        more += code_bytes(_put(value, arguments)) - code_bytes(call)
    return more < FUNCTION_BYTES + code_bytes(value)


def _is_read_first(name: str, value: ast.expr) -> bool:
    """Whether the expression reads that variable once, before anything that could change."""
    reads = [node for node in walk(value) if isinstance(node, ast.Name) and node.id == name]
    return len(reads) == 1 and eval_order.first(value, reads.__contains__) is not None


def _put(value: ast.expr, arguments: list[tuple[str, ast.expr]]) -> ast.expr:
    new: ast.expr = Replacer(dict(arguments)).visit(clone(value))
    return new


def _is_looked_up(node: ast.expr) -> bool:
    return all(isinstance(inner, ast.Name | ast.Constant | ast.Attribute) for inner in walk(node))


def _is_plain(value: ast.expr) -> bool:
    """Whether nothing is called in it but builtins."""
    return all(isinstance(c.func, ast.Name) and ":" not in c.func.id for c in _calls(value))


def code_bytes(node: ast.AST) -> int:
    """About how many bytes of code an expression takes."""
    sizes: dict[type, int]
    sizes = {ast.Attribute: 2, ast.Call: 2, ast.Constant: 2, ast.Compare: 1, ast.BinOp: 1}
    total = 0
    for inner in walk(node):
        total += sizes.get(type(inner), 0)
        if isinstance(inner, ast.Name):
            total += 2 if ":" in inner.id or inner.id[0].islower() and "__" not in inner.id else 1
        elif isinstance(inner, ast.BoolOp | ast.IfExp):
            total += 3
    return total


class _Putter(Transformer):
    def __init__(self, program: Program, found: dict[str, Candidate]) -> None:
        self._program = program
        self._found = found

    def visit_Call(self, node: ast.Call) -> ast.AST:
        self.generic_visit(node)
        name = name_of(self._program, node)
        candidate = self._found.get(name)
        if candidate is None:
            return node
        returned = candidate.function.body[0]
        assert isinstance(returned, ast.Return) and returned.value
        return _put(returned.value, given(candidate, node) or [])
