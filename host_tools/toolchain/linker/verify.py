"""Checks what was linked for names that a board would miss, or find hidden, only when it runs."""

import ast
import builtins
import symtable
from collections.abc import Iterator, Mapping

from host_tools import syntax
from host_tools.toolchain.linker.parser import LinkError
from host_tools.toolchain.linker.traversal import STATEMENTS, walk

BUILTINS = frozenset(dir(builtins)) | {"__file__", "__name__", "__path__"}


def check(sources: Mapping[str, str]) -> None:
    """Raises LinkError."""
    tables = {name: symtable.symtable(text, name, "exec") for name, text in sources.items()}
    defined = {name: set(_defined(table)) for name, table in tables.items()}
    for name, table in tables.items():
        for function, symbol in _globals(table):
            if symbol not in defined[name] and symbol not in BUILTINS:
                raise LinkError(f"{name}: {function} asks for {symbol}, which nobody defines")
        for node in walk(syntax.parse(sources[name]), STATEMENTS):
            if isinstance(node, ast.ImportFrom) and node.module in defined:
                for alias in node.names:
                    if alias.name not in defined[node.module]:
                        raise LinkError(f"{name}: {node.module} has no {alias.name}")
        hidden = (defined[name] & BUILTINS) - {"__path__"}
        if hidden:
            raise LinkError(f"{name}: its own {sorted(hidden)[0]} hides the builtin")


def _defined(table: symtable.SymbolTable) -> Iterator[str]:
    """The globals that a module has, or gets when its functions run."""
    is_module = table.get_type() == "module"
    for symbol in table.get_symbols():
        if symbol.is_assigned() or symbol.is_imported() or symbol.is_namespace():
            if is_module or symbol.is_declared_global():
                yield symbol.get_name()
    for child in table.get_children():
        yield from _defined(child)


def _globals(table: symtable.SymbolTable) -> Iterator[tuple[str, str]]:
    """(function, name) of all that is looked for among a module's globals."""
    for symbol in table.get_symbols():
        is_global = symbol.is_global() or table.get_type() == "module"
        if symbol.is_referenced() and is_global:
            yield table.get_name(), symbol.get_name()
    for child in table.get_children():
        yield from _globals(child)
