"""Takes the texts of errors out of a program, which then says their numbers.

`raise Full("sector %d is full" % 5)` says `~7|5~` then, and `read` makes the text of that.
error_texts.py deals with the messages that have to stay.
"""

import ast
import builtins
import re
from collections.abc import Container, Sequence

from host_tools.toolchain.linker.passes.mangle import exceptions, is_exception
from host_tools.toolchain.linker.program import Program
from host_tools.toolchain.linker.traversal import Transformer

SHORTEST = 20  # characters; a number takes half of that
CONVERSION = re.compile(r"%[-#0 +]*\d*(?:\.\d+)?[a-zA-Z]")
TOLD = re.compile(r"~(\d+)((?:\|[^~|]*)*)~")


def keep(program: Program, modules: Container[str]) -> None:
    """Mark the texts of these modules, which stay wherever later passes move their functions."""
    for module in program.modules.values():
        if module.name in modules:
            for node in module.nodes(ast.Constant):
                node.stays = True  # type: ignore[attr-defined]


def take_out(program: Program) -> tuple[list[str], list[str]]:
    """The texts, by their numbers, and whose they are."""
    taker = _Taker(program)
    for module in program.modules.values():
        taker.visit(module.tree)
    program.changed(program.modules)
    return taker.texts, taker.raised


def read(text: str, texts: Sequence[str]) -> str:
    """The same with texts for numbers."""

    def told(match: re.Match[str]) -> str:
        number, values = int(match[1]), iter(match[2].split("|")[1:])
        if number >= len(texts):
            return match[0]
        return CONVERSION.sub(lambda conversion: next(values, conversion[0]), texts[number])

    return TOLD.sub(told, text)


class _Taker(Transformer):
    def __init__(self, program: Program) -> None:
        self.texts: list[str] = []
        self._program = program
        self.raised: list[str] = []
        self._exceptions = exceptions(program) | set(filter(is_exception, dir(builtins)))

    def visit_Call(self, node: ast.Call) -> ast.AST:
        self.generic_visit(node)
        name = self._program.symbol(node.func.id) if isinstance(node.func, ast.Name) else ""
        if name in self._exceptions:
            node.args = [self._taken(argument, name) for argument in node.args]
        return node

    def _taken(self, node: ast.expr, raised: str) -> ast.expr:
        if isinstance(node, ast.IfExp):
            node.body, node.orelse = (
                self._taken(node.body, raised),
                self._taken(node.orelse, raised),
            )
            return node
        is_formatted = isinstance(node, ast.BinOp) and isinstance(node.op, ast.Mod)
        text = node.left if is_formatted else node  # type: ignore[attr-defined]
        if not isinstance(text, ast.Constant) or not isinstance(text.value, str):
            return node
        if len(text.value) < SHORTEST or "%%" in text.value or hasattr(text, "stays"):
            return node
        if text.value not in self.texts:
            self.texts.append(text.value)
            self.raised.append(raised)
        conversions = ["%d"]
        values: list[ast.expr] = [ast.Constant(self.texts.index(text.value))]
        if is_formatted:
            found, given = CONVERSION.findall(text.value), node.right  # type: ignore[attr-defined]
            if len(found) > 1 and not isinstance(given, ast.Tuple):  # a variable has the tuple
                text.value = f"~{'|'.join([str(self.texts.index(text.value)), *found])}~"
                return node
            conversions += found
            values += given.elts if isinstance(given, ast.Tuple) else [given]
        # The number as a value: then there are few texts, and each takes a name's place in RAM.
        made = ast.Constant(f"~{'|'.join(conversions)}~")
        return ast.BinOp(made, ast.Mod(), ast.Tuple(values) if len(values) > 1 else values[0])
