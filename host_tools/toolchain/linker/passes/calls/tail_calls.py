"""Lets a function whose result no caller uses return the result of its last call.

That takes two bytes less than dropping the result and returning None.
"""

import ast
from collections.abc import Container

from host_tools.toolchain.linker.candidates import candidates
from host_tools.toolchain.linker.program import Program


def shorten(program: Program, kept: Container[str], only_wrappers: bool = False) -> None:
    """kept: as in `inline.inline`. only_wrappers: functions of one call, for inline_expr.py."""
    unused = {node.value for node in program.nodes(ast.Expr)}
    for found in candidates(program, kept, lambda one: unused.issuperset(one.calls)).values():
        if only_wrappers and [type(node) for node in found.function.body] != [ast.Expr]:
            continue
        if not found.is_async:
            _return_calls(found.function.body, True)
            program.changed([found.module])


def _return_calls(body: list[ast.stmt], ends: bool) -> None:
    """ends: whether the function does, behind these statements."""
    for at, node in enumerate(body):
        after = body[at + 1] if at + 1 < len(body) else None
        is_last = isinstance(after, ast.Return) and not after.value if after else ends
        if isinstance(node, ast.If):
            _return_calls(node.body, is_last)
            _return_calls(node.orelse, is_last)
        elif is_last and isinstance(node, ast.Expr) and isinstance(node.value, ast.Call):
            body[at] = ast.Return(node.value)
