"""Replaces each call of `free_code(TABLE)` by assignments of None to the functions in that table.

A table names them as "module:Class.method" or "module:function". It can't be used at run time,
because the linker renames them.
"""

import ast
from collections.abc import Container, Mapping

from host_tools import syntax
from host_tools.toolchain.linker.parser import LinkError
from host_tools.toolchain.linker.traversal import STATEMENTS, Transformer, walk


class Expander(Transformer):
    """tables: by their names. module: the one that is visited. pieces: of each module that is
    loaded at the start. Entries of other modules are skipped. freed: the other entries."""

    fields = STATEMENTS

    def __init__(self, tables: Mapping[str, str], module: str, pieces: Mapping[str, str]) -> None:
        self._tables, self._module, self._pieces = tables, module, pieces
        self.freed: set[str] = set()

    def visit_FunctionDef(self, node: ast.FunctionDef | ast.AsyncFunctionDef) -> ast.AST:
        self.generic_visit(node)
        # A function may call what it then frees, and `global` has to precede every use.
        node.body.sort(key=lambda statement: not isinstance(statement, ast.Global))
        return node

    visit_AsyncFunctionDef = visit_FunctionDef

    def visit_Expr(self, node: ast.Expr) -> ast.AST | list[ast.stmt]:
        match node.value:
            case ast.Call(ast.Name("free_code"), [ast.Name(table)]):
                return syntax.parse(self._source(self._tables[table])).body
        return node

    def _source(self, table: str) -> str:
        order = list(self._pieces.values())
        own = order.index(self._pieces[self._module]) if self._module in self._pieces else 0
        blocks: dict[str, list[str]] = {"": []}
        for entry in table.split():
            module, _, name = entry.partition(":")
            if piece := self._pieces.get(module):
                self.freed.add(entry)
                # A later piece may not be loaded, as when a board starts without its app.
                lines = blocks.setdefault(piece if order.index(piece) > own else "", [])
                if "." not in name and module != self._module:
                    raise LinkError(f"{self._module} can't free {entry}: only {module} can")
                if "." not in name:
                    lines.append(f"global {name}")
                elif module != self._module:
                    lines.append(f"from {module} import {name.partition('.')[0]}")
                lines.append(f"{name} = None")
        return "\n".join(
            f"if {piece!r} in __import__('usys').modules: " * bool(piece)
            + ("; ".join(dict.fromkeys(lines)) or "pass")
            for piece, lines in blocks.items()
        )


def refuse_calls(module: str, tree: ast.Module, freed: Container[str]) -> None:
    """Raise LinkError if the module imports a freed function or constructor, and calls it."""
    called = {getattr(node.func, "id", "") for node in walk(tree) if isinstance(node, ast.Call)}
    for node in walk(tree, STATEMENTS):
        if isinstance(node, ast.ImportFrom):
            for alias in node.names:
                name = f"{node.module}:{alias.name}"
                is_freed = name in freed or f"{name}.__init__" in freed
                if is_freed and (alias.asname or alias.name) in called:
                    raise LinkError(f"{module} calls {name} after the start has freed its code")
