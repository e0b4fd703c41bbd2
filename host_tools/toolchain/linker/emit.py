"""Writes a program's pieces, each as the source of one module."""

import ast

from host_tools.toolchain.linker.passes.constants import one_by_one
from host_tools.toolchain.linker.passes.mangle import Names
from host_tools.toolchain.linker.program import Program
from host_tools.toolchain.linker.scopes import Function
from host_tools.toolchain.linker.traversal import Transformer


def write(program: Program, names: Names) -> dict[str, str]:
    """Module -> its source."""
    sources = {}
    for number, piece in enumerate(program.pieces):
        if any(program.modules[module].tree.body for module in piece.modules) or not piece.is_lazy:
            sources[piece.name] = _written(program, names, number)
    return sources


def _written(program: Program, names: Names, number: int) -> str:
    piece = program.pieces[number]
    body = program.statements(piece)
    imports = _imports(program, names, number)
    renamer = _Renamer(program, names)
    body = renamer.visit(ast.Module(body, [])).body
    program.changed(piece.modules)
    return ast.unparse(ast.Module(imports + body, [])) + "\n"


def _imports(program: Program, names: Names, number: int) -> list[ast.stmt]:
    """Of all that that piece needs and others have."""
    others: dict[str, set[str]] = {}
    for own in program.pieces[number].modules:
        for inner in program.modules[own].nodes(ast.Name):
            if ":" in inner.id:
                symbol = program.symbol(inner.id)
                module, _, name = symbol.rpartition(":")
                if not module:
                    module, _, name = symbol[1:].rpartition(".")
                elif program.home[module] == number:
                    continue
                else:
                    module, name = program.pieces[program.home[module]].name, names.of(symbol)
                others.setdefault(module, set()).add(name)
    made: list[ast.stmt] = [ast.Import([ast.alias(name)]) for name in sorted(others.pop("", ()))]
    for module, wanted in sorted(others.items()):
        made.append(ast.ImportFrom(module, [ast.alias(name) for name in sorted(wanted)], 0))
    return made


class _Renamer(Transformer):
    def __init__(self, program: Program, names: Names) -> None:
        self._program = program
        self._names = names

    def visit_Name(self, node: ast.Name) -> ast.AST:
        node.id = self._names.of(node.id)
        return node

    def visit_Attribute(self, node: ast.Attribute) -> ast.AST:
        node.attr = self._names.attributes[node.attr]
        return self.generic_visit(node)

    def visit_arg(self, node: ast.arg) -> ast.AST:
        node.arg = self._names.of(node.arg)
        return node

    def visit_ClassDef(self, node: ast.ClassDef) -> ast.AST:
        self._named(node)
        # Their places in its table are for its own.
        given = [ast.Name(name, ast.Del()) for name in ("__module__", "__qualname__")]
        node.body.insert(0, ast.Delete(list(given)))
        return node

    def _named(self, node: Function | ast.ClassDef) -> ast.AST:
        node.name = self._names.of(node.name)
        return self.generic_visit(node)

    visit_FunctionDef = visit_AsyncFunctionDef = _named

    def visit_Global(self, node: ast.Global | ast.Nonlocal) -> ast.AST:
        node.names = [self._names.of(name) for name in node.names]
        return node

    visit_Nonlocal = visit_Global

    def visit_ExceptHandler(self, node: ast.ExceptHandler) -> ast.AST:
        node.name = node.name and self._names.of(node.name)
        return self.generic_visit(node)

    def visit_alias(self, node: ast.alias) -> ast.AST:
        if node.asname:
            node.asname = self._names.of(node.asname)
        return node

    def visit_ImportFrom(self, node: ast.ImportFrom) -> ast.AST:
        """Of a piece that is loaded when a function asks for it."""
        for alias in node.names:
            if ":" in alias.name:
                module = self._program.symbol(alias.name).partition(":")[0]
                node.module = self._program.pieces[self._program.home[module]].name
                alias.name = self._names.of(alias.name)
        return self.generic_visit(node)

    def visit_Assign(self, node: ast.Assign) -> ast.AST | list[ast.stmt]:
        self.generic_visit(node)
        if len(parts := one_by_one(node)) > 1:  # or the module would keep a tuple of the constants
            return parts
        # `a, b = c, d` without brackets: MicroPython then makes no tuple (py/compile.c).
        if isinstance(node.targets[0], ast.Tuple) and isinstance(node.value, ast.Tuple):
            if not any(isinstance(part, ast.Starred) for part in node.value.elts):
                node.value = ast.Name(", ".join(ast.unparse(part) for part in node.value.elts))
        return node
