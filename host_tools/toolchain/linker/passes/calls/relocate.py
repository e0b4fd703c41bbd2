"""Moves a function or method that only pieces loaded on demand call into those pieces.

It then takes heap only as long as its callers do. Each gets a copy; a method becomes a function.
"""

import ast
from collections.abc import Container, Iterable

from host_tools.toolchain.linker.candidates import ROOTED, Candidate, candidates
from host_tools.toolchain.linker.program import Program
from host_tools.toolchain.linker.traversal import clone, walk

# Of a piece, so that its dict of globals and its table of names take at most 256 bytes each
MAX_GLOBALS, MAX_NAMES = 27, 100


def relocate(program: Program, kept: Container[str], at_start: Container[str] = ()) -> None:
    """kept: as in `inline.inline`. at_start: modules whose tables may have any size."""
    has_moved = True
    while has_moved:
        has_moved = False
        # What a moved function calls still seems to have a resident caller, until the next round.
        for found in candidates(
            program, kept, lambda one: _may_move(program, one), ROOTED
        ).values():
            limited = (caller for caller in found.callers if caller not in at_start)
            if all(fits(program, to, found) for to in limited):
                found.forget(program)
                for caller in sorted(found.callers):
                    _copy(program, found, caller, f"{caller}:moved_{next(program.numbers)}")
                has_moved = True


def is_lazy(program: Program, module: str) -> bool:
    return program.pieces[program.home[module]].is_lazy


def _may_move(program: Program, found: Candidate) -> bool:
    if is_lazy(program, found.module) or not all(is_lazy(program, to) for to in found.callers):
        return False
    defaults = found.function.args.defaults  # copies wouldn't share a mutable one
    if len(found.callers) > 1 and not all(isinstance(value, ast.Constant) for value in defaults):
        return False
    return not found.is_method or all(isinstance(call.func, ast.Attribute) for call in found.calls)


def fits(program: Program, caller: str, found: Candidate) -> bool:
    piece = program.pieces[program.home[caller]]
    statements = [*program.statements(piece), found.function]
    own = _globals(program, statements)
    return len(own) <= MAX_GLOBALS and len(own | _attributes_and_texts(statements)) <= MAX_NAMES


def _attributes_and_texts(statements: list[ast.stmt]) -> set[str]:
    nodes = walk(ast.Module(statements, []))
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


def _copy(program: Program, found: Candidate, caller: str, name: str) -> None:
    function, tree = clone(found.function), program.modules[caller].tree
    function.name = name
    tree.body.insert(0, function)
    for call in set(found.calls).intersection(walk(tree)):
        if found.is_method:
            assert isinstance(call.func, ast.Attribute)
            call.args.insert(0, call.func.value)
        call.func = ast.Name(name, ast.Load())
    program.changed([caller])
