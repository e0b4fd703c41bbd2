"""Moves a function or method that only one piece calls into that piece, if it is loaded on demand.

It then takes heap only as long as its callers do. A method becomes a function.
"""

import ast
from collections.abc import Container, Iterable

from host_tools.toolchain.linker.candidates import Candidate, candidates
from host_tools.toolchain.linker.program import Program
from host_tools.toolchain.linker.traversal import walk

# Of a piece, so that its dict of globals and its table of names take at most 256 bytes each
MAX_GLOBALS, MAX_NAMES = 27, 90


def relocate(program: Program, kept: Container[str]) -> None:
    """kept: as in `inline.inline`."""
    count = 0
    while True:
        before = count
        # A function that moves is still called from one piece, so the others' callers stay valid.
        for found in candidates(program, kept).values():
            if _belongs_to_caller(program, found):
                (caller,) = found.callers
                _move(program, found, caller, f"{caller}:moved_{count}")
                count += 1
        if count == before:
            return


def _belongs_to_caller(program: Program, found: Candidate) -> bool:
    caller, *others = found.callers
    piece = program.pieces[program.home[caller]]
    if others or not piece.is_lazy or program.pieces[program.home[found.module]].is_lazy:
        return False
    if found.is_method and not all(isinstance(call.func, ast.Attribute) for call in found.calls):
        return False
    statements = [*program.statements(piece), found.function]
    own = _globals(program, statements)
    return len(own) <= MAX_GLOBALS and len(own | _attributes_and_texts(statements)) <= MAX_NAMES


def _attributes_and_texts(statements: list[ast.stmt]) -> set[str]:
    nodes = list(walk(ast.Module(statements, [])))
    texts = {n.value for n in nodes if isinstance(n, ast.Constant) and isinstance(n.value, str)}
    return texts | {node.attr for node in nodes if isinstance(node, ast.Attribute)}


def _globals(program: Program, statements: Iterable[ast.stmt]) -> set[str]:
    """Those that the statements define or use."""
    names = set()
    for statement in statements:
        names.add(getattr(statement, "name", ""))
        used = (node.id for node in walk(statement) if isinstance(node, ast.Name))
        names.update(program.symbol(name) for name in used if ":" in name)
    return names - {""}


def _move(program: Program, found: Candidate, caller: str, name: str) -> None:
    found.forget()
    found.function.name = name
    program.modules[caller].tree.body.insert(0, found.function)
    program.move(found.module, caller)
    for call in found.calls:
        if found.is_method:
            assert isinstance(call.func, ast.Attribute)
            call.args.insert(0, call.func.value)
        call.func = ast.Name(name, ast.Load())
