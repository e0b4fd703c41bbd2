"""Finds the jobs that take an output's lock inside their functions, which a computer can't run.

Definitions are followed by their names alone, so a job may be listed for another's namesake.
"""

import ast

from host_tools.toolchain.analysis.outputs import Declared, NodeCall


def jobs(declared: Declared) -> list[str]:
    """Their names, unless the app computes those."""
    guarded = {output.lock for output in declared.outputs}
    takings: set[ast.AST] = {
        call.tree
        for call in declared.node_calls("lock")
        if guarded and (None in guarded or _name(call) in {None, *guarded})
    }
    parts = [part for tree in declared.trees.values() for part in ast.walk(tree)]
    names: set[str] = set()  # of the functions and variables that lead to such a taking

    def takes_lock(part: ast.AST) -> bool:
        return any(one in takings or _identifier(one) in names for one in ast.walk(part))

    while more := {name for part in parts for name in _defined(part) - names if takes_lock(part)}:
        names |= more
    decorators = {one for part in parts for one in _decorators(part) if takes_lock(part)}
    calls = declared.node_calls("schedule", "exclusive")
    return sorted({name for call in calls if call.tree in decorators and (name := _name(call))})


def _name(call: NodeCall) -> str | None:
    name = call.arguments[0] if call.arguments else call.values.get("name")
    return name if isinstance(name, str) else None


def _identifier(part: ast.AST) -> str:
    return str(getattr(part, "id", "") or getattr(part, "attr", ""))


def _defined(part: ast.AST) -> set[str]:
    if isinstance(part, ast.FunctionDef | ast.AsyncFunctionDef):
        return {part.name}
    return set(map(_identifier, part.targets)) - {""} if isinstance(part, ast.Assign) else set()


def _decorators(part: ast.AST) -> list[ast.expr]:
    """Also the one in `node.schedule(...)(function)`."""
    return [part.func] if isinstance(part, ast.Call) else getattr(part, "decorator_list", [])
