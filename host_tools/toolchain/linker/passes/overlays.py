"""Moves the methods of a table into modules that are loaded on demand, and that have no source.

Such a method imports its module, and calls its own body there. relocate.py then moves everything
along that only those bodies call.
"""

import ast
from collections.abc import Mapping

from host_tools.toolchain.linker import origins
from host_tools.toolchain.linker.parser import LinkError
from host_tools.toolchain.linker.program import Module, Program
from host_tools.toolchain.linker.traversal import clone

# What a call tells the loader: more calls will follow, this is the last one, or nothing.
KEEP, RELEASE, ONCE = True, False, None

# The methods of each new module, as "module:Class.method", with one of those three values
Table = Mapping[str, Mapping[str, bool | None]]


def split(program: Program, table: Table, keep: str) -> None:
    """keep: the loader's function, as "module:name". Raises LinkError."""
    methods = {origins.of([node])[0]: node for node in program.nodes(ast.FunctionDef)}
    for name, entries in table.items():
        present = [entry for entry in entries if entry.partition(":")[0] in program.modules]
        if present:
            overlay = program.add_lazy_module(name)
        for entry in present:
            module, _, path = entry.partition(":")
            method = methods.get(origins.Origin(module.replace(".", "/") + ".py", path))
            if method is None:
                raise LinkError(f"{name} is to have {entry}, which doesn't exist or is async")
            if method.decorator_list:
                raise LinkError(f"{name} can't have {entry}, which has a decorator")
            moved = _move(program, method, overlay)
            if entries[entry] is not ONCE and keep.partition(":")[0] in program.modules:
                told = [ast.Name("__name__", ast.Load()), ast.Constant(entries[entry])]
                moved.body.insert(0, ast.Expr(ast.Call(ast.Name(keep, ast.Load()), told, [])))
    program.changed(program.modules)


def _move(program: Program, method: ast.FunctionDef, overlay: Module) -> ast.FunctionDef:
    moved = clone(method)
    number = next(program.numbers)
    moved.name, local = f"{overlay.name}:entry_{number}", f"entry_{number}__"
    overlay.tree.body.append(moved)
    # The method keeps its signature, and hands all that it has got to its body by position.
    own = method.args
    names = [one.arg for one in (*own.args, own.vararg, *own.kwonlyargs, own.kwarg) if one]
    moved.args = ast.arguments([], [ast.arg(name) for name in names], None, [], [], None, [])
    arguments: list[ast.expr] = [ast.Name(name, ast.Load()) for name in names]
    method.body = [
        ast.ImportFrom(overlay.name, [ast.alias(moved.name, local)], 0),
        ast.Return(ast.Call(ast.Name(local, ast.Load()), arguments, [])),
    ]
    return moved
