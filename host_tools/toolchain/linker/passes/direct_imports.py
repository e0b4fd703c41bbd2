"""Imports a built-in module's function by its own name where resident code calls it often.

`pack(...)` takes two bytes and one slot of the stack less than `struct.pack(...)`.
"""

import ast
from collections import defaultdict

from host_tools.toolchain.linker.program import Program
from host_tools.toolchain.linker.traversal import walk

MODULES = (":struct",)  # whose functions every MicroPython has, and no program replaces
MIN_CALLS = 5  # that pay for one more global


def shorten(program: Program) -> None:
    for piece in program.pieces:
        calls: defaultdict[str, list[ast.Call]] = defaultdict(list)
        for node in walk(ast.Module([] if piece.is_lazy else program.statements(piece), [])):
            match node:
                case ast.Call(ast.Attribute(ast.Name(module), name)) if module in MODULES:
                    calls[f"{module}.{name}"].append(node)
        for symbol, found in calls.items():
            for call in found if len(found) >= MIN_CALLS else ():
                call.func = ast.Name(symbol, ast.Load())
                program.changed(piece.modules)
