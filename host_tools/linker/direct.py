"""Imports by its name what a program often has a module for: `pack(...)`, not `struct.pack(...)`.

That takes two bytes less wherever it stands, and no look into the module.
"""

import ast
from collections import Counter

from host_tools.linker.program import Program
from host_tools.linker.walking import walk

STEADY = (":struct",)  # modules whose functions nobody exchanges
FEW = 5  # uses in a piece, up to which a name of its own would take as much
BUILTINS = ("bytes", "len", "max", "min")  # that nobody exchanges either
OFTEN = 15  # uses of one in a piece, from which on it is worth a place among the globals


def ask(program: Program) -> None:
    for piece in program.pieces:
        modules = [program.modules[name] for name in piece.modules]
        uses = Counter(name for module in modules for name in map(_name, walk(module.tree)))
        for module in modules:
            _Asker(uses).visit(module.tree)


def with_builtins(source: str) -> str:
    """The same piece, which imports the builtins that it often uses.

    MicroPython looks for them among its globals first, and in a table that is nearly full it takes
    long to find that something isn't there.
    """
    uses = Counter(node.id for node in walk(ast.parse(source)) if isinstance(node, ast.Name))
    often = [name for name in BUILTINS if uses[name] >= OFTEN]
    return f"from builtins import {', '.join(often)}\n{source}" if often else source


def _name(node: ast.AST) -> str:
    """`:struct.pack` of `struct.pack`; empty if it is something else."""
    if isinstance(node, ast.Attribute) and isinstance(node.value, ast.Name):
        if node.value.id in STEADY:
            return f"{node.value.id}.{node.attr}"
    return ""


class _Asker(ast.NodeTransformer):
    def __init__(self, uses: Counter[str]) -> None:
        self._uses = uses

    def visit_Attribute(self, node: ast.Attribute) -> ast.AST:
        name = _name(node)
        if name and self._uses[name] > FEW:
            return ast.Name(name, node.ctx)
        return self.generic_visit(node)
