"""Clears the variable of an import inside a loop after its only use.

Inlining moves on-demand imports into loops, such as the one over a burst of requests. The variable
would keep one request's code in the heap while the next request loads its own.
"""

import ast
from collections import Counter

from host_tools.toolchain.linker.program import Program
from host_tools.toolchain.linker.returns import bodies
from host_tools.toolchain.linker.scopes import Function
from host_tools.toolchain.linker.traversal import walk


def clear(program: Program) -> None:
    for module in program.modules.values():
        for function in module.functions() if module.nodes(ast.ImportFrom) else ():
            uses = Counter(node.id for node in walk(function) if isinstance(node, ast.Name))
            _clear_block(function.body, uses, False)
            module.changed()


def _clear_block(body: list[ast.stmt], uses: Counter[str], is_in_loop: bool) -> None:
    imported: set[str | None] = set()
    for statement in body[:]:
        match statement:
            case ast.ImportFrom(names=names) if is_in_loop:
                imported.update(alias.asname for alias in names)
            case ast.Expr() | ast.Assign() if imported:
                for name in _names_used_at_once(statement):
                    if name in imported and uses[name] == 1:
                        target = ast.Name(name, ast.Store())
                        clearing = ast.Assign([target], ast.Constant(None), lineno=0)
                        body.insert(body.index(statement) + 1, clearing)
            case _ if not isinstance(statement, Function | ast.ClassDef):
                for inner in bodies(statement):
                    _clear_block(inner, uses, is_in_loop or _repeats(statement))


def _repeats(statement: ast.stmt) -> bool:
    """inline.py also makes loops that run once, so that `break` can stand for `return`."""
    return isinstance(statement, ast.For | ast.While) and not getattr(statement, "is_once", False)


def _names_used_at_once(statement: ast.stmt) -> list[str]:
    """Empty if a part of the statement may run later."""
    nodes = walk(statement)
    if any(isinstance(node, ast.Lambda | ast.GeneratorExp) for node in nodes):
        return []
    return [node.id for node in nodes if isinstance(node, ast.Name)]
