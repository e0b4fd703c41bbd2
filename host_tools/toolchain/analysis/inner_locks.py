"""Finds the jobs that always take an output's lock in their functions, which a computer can't run.

A job that is listed wrongly may run nowhere, so any doubt leaves it out. The computer then gives
it up when it comes to the lock (local/runtime/spectator.py).
"""

import ast
from collections import Counter
from collections.abc import Iterator

from host_tools.toolchain.analysis.description import Call, Description

STRAIGHT = ast.Expr, ast.Assign, ast.AugAssign, ast.AnnAssign, ast.Global, ast.Pass


def jobs(declared: Description) -> list[str]:
    """Their names, unless the app computes those."""
    guarded = {output.lock for output in declared.outputs if output.lock}
    locks = declared.node_calls("lock")
    takings = {call.tree for call in locks} - {c.tree for c in locks if c.name not in guarded}

    def takes_lock(call: Call) -> bool:
        source = _Source(declared.trees[call.path])
        for context in source.entered(source.decorated_by(call.tree)):
            if context is None or context in takings:
                return context is not None
        return False

    calls = declared.node_calls("schedule", "exclusive")
    doubtful = {call.name for call in calls if not takes_lock(call)}
    return sorted({name for call in calls if (name := call.name) and name not in doubtful})


class _Source:
    """One file. A name is followed only if the file binds it exactly once."""

    def __init__(self, tree: ast.AST) -> None:
        self._parts = list(ast.walk(tree))
        bindings = Counter(map(_bound_name, self._parts))
        meanings: dict[str, ast.AST] = {}
        for part in self._parts:
            match part:
                case ast.AsyncFunctionDef(name=name):
                    meanings[name] = part
                case ast.Assign(targets=[ast.Name(id=name)], value=value):
                    meanings[name] = value
        self._meanings = {name: one for name, one in meanings.items() if bindings[name] == 1}

    def decorated_by(self, call: ast.Call | None) -> ast.AST | None:
        """Also the function in `node.schedule(...)(function)`."""
        for part in self._parts:
            if call in getattr(part, "decorator_list", [])[-1:]:
                return part
            if isinstance(part, ast.Call) and part.func is call and part.args:
                return self._meaning(part.args[0])
        return None

    def entered(self, part: ast.AST | None, *outer: ast.AST) -> Iterator[ast.AST | None]:
        """What each `async with` enters, in order. Whatever follows a None is uncertain."""
        if part is None or part in outer:
            yield None
            return
        match part:
            case ast.Expr(value=ast.Await(value=ast.Call(func=ast.Name() as function))):
                yield from self.entered(self._meaning(function), part, *outer)
            case ast.AsyncWith(items=items):
                yield from (self._meaning(item.context_expr) for item in items)
            case ast.Try() | ast.While(test=ast.Constant(value=True)):
                pass
            case ast.AsyncFunctionDef() if not outer or isinstance(outer[0], ast.Expr):
                pass  # It is called here, and not just defined.
            case _ if not isinstance(part, STRAIGHT):
                yield None
                return
        for statement in getattr(part, "body", ()):
            yield from self.entered(statement, part, *outer)
        if isinstance(part, ast.Try | ast.While):
            yield None

    def _meaning(self, part: ast.expr) -> ast.AST | None:
        return self._meanings.get(part.id) if isinstance(part, ast.Name) else part


def _bound_name(part: ast.AST) -> str | None:
    if isinstance(part, ast.Name):
        return None if isinstance(part.ctx, ast.Load) else part.id
    if isinstance(part, ast.arg):
        return part.arg
    return getattr(part, "asname", None) or getattr(part, "name", None)
