"""Saves heap on the error messages that keep their texts (see error_codes.py).

A built-in exception that resident code raises reports a caller's mistake, which a working program
doesn't make. Its message therefore moves to a module that is only loaded for the `raise`. The other
messages, such as those of an outage, stay in the heap as slices of one text. So does a message that
has a global name: give it one if stored data can make a working program raise it again and again.
"""

import ast
from collections.abc import Callable, Container
from typing import TypeGuard

from host_tools.toolchain.linker.passes.error_codes import SHORTEST
from host_tools.toolchain.linker.program import Program
from host_tools.toolchain.linker.scopes import Function
from host_tools.toolchain.linker.traversal import STATEMENTS, Transformer, walk

MISTAKES = "AttributeError", "KeyError", "RuntimeError", "TypeError", "ValueError"
LOCAL = "texts__"


def named(program: Program) -> set[object]:
    """The constants that have global names. Call this before they are inlined."""
    statements = (node for module in program.modules.values() for node in module.tree.body)
    values = (node.value for node in statements if isinstance(node, ast.Assign))
    return {value.value for value in values if isinstance(value, ast.Constant)}


def shrink(program: Program, module: str, resident: Container[object]) -> None:
    """Make a module of that name for the mistakes, unless it is empty. resident: see `named`."""
    mover = _Mover(module, resident)
    for piece in program.pieces:
        if piece.is_lazy:
            continue  # Its texts leave the heap with it, and its constants have to be short.
        nodes = (node for top in program.statements(piece) for node in walk(top, STATEMENTS))
        functions = [node for node in nodes if isinstance(node, Function)]
        for function in functions if module else ():
            mover.visit(function)
        _join(functions)
    if mover.texts:
        texts = ast.Tuple([ast.Constant(text) for text in mover.texts], ast.Load())
        table = ast.Assign([ast.Name(mover.symbol, ast.Store())], texts, lineno=0)
        program.add_lazy_module(module).tree.body.append(table)
    program.changed(program.modules)


def _is_message(node: ast.AST) -> TypeGuard[ast.Constant]:
    if not isinstance(node, ast.Constant) or not isinstance(node.value, str):
        return False
    return hasattr(node, "stays") and len(node.value) >= SHORTEST and " " in node.value


class _Replacer(Transformer):
    """Replaces each message by the expression that a function returns for it."""

    def __init__(self, replacement: Callable[[str], ast.expr]) -> None:
        self._replacement = replacement

    def visit_Constant(self, node: ast.Constant) -> ast.AST:
        return self._replacement(str(node.value)) if _is_message(node) else node

    def visit_JoinedStr(self, node: ast.JoinedStr) -> ast.AST:
        return node


class _Mover(Transformer):
    """texts: the messages that it has moved, in the order of the table with the name `symbol`."""

    fields = STATEMENTS

    def __init__(self, module: str, resident: Container[object]) -> None:
        self._module = module
        self._resident = resident
        self.symbol = f"{module}:TEXTS"
        self.texts: list[str] = []

    def visit_Raise(self, node: ast.Raise) -> ast.AST | list[ast.stmt]:
        messages = [inner.value for inner in walk(node) if _is_message(inner)]
        if not messages or any(message in self._resident for message in messages):
            return node
        match node.exc:
            case ast.Call(ast.Name(name)) if name in MISTAKES:
                load = ast.ImportFrom(self._module, [ast.alias(self.symbol, LOCAL)], 0)
                return [load, _Replacer(self._item).visit(node)]
        return node

    def _item(self, text: str) -> ast.expr:
        if text not in self.texts:
            self.texts.append(text)
        index = ast.Constant(self.texts.index(text))
        return ast.Subscript(ast.Name(LOCAL, ast.Load()), index, ast.Load())


def _join(functions: list[Function]) -> None:
    """Beside its characters, each text takes a board about 28 bytes, and a slice takes 9."""
    nodes = (node for function in functions for node in walk(function))
    messages = {str(node.value) for node in nodes if _is_message(node)}
    joined = "".join(sorted(messages))

    def slice_of(text: str) -> ast.expr:
        start = joined.index(text)
        part = ast.Slice(ast.Constant(start), ast.Constant(start + len(text)))
        return ast.Subscript(ast.Constant(joined), part, ast.Load())

    for function in functions if len(messages) > 1 else ():
        function.body = [_Replacer(slice_of).visit(statement) for statement in function.body]
