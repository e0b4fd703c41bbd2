"""Keeps in mind where each function and class of a program comes from, whatever becomes of it."""

import ast
from collections.abc import Iterable
from typing import NamedTuple

from host_tools.toolchain.linker.scopes import Function
from host_tools.toolchain.linker.traversal import STATEMENTS, children, walk

Definition = Function | ast.ClassDef


class Origin(NamedTuple):
    """Such as `raft/consensus/raft.py` and `Raft._campaign`."""

    file: str
    name: str


def note(node: ast.AST, file: str, around: str = "") -> None:
    """Of all that is defined below `node`, as it was read; around: "Raft." within that class."""
    for inner in children(node, STATEMENTS):
        if isinstance(inner, Definition):
            name = around + inner.name
            inner.origin = Origin(file, name)  # type: ignore[union-attr]
            note(inner, file, name + ".")
        else:
            note(inner, file, around)


def of(statements: Iterable[ast.stmt]) -> list[Origin]:
    """Where the definitions of these come from, in their order (`definitions`)."""
    tree = ast.Module(list(statements), [])
    return [node.origin for node in definitions(tree)]  # type: ignore[union-attr]


def definitions(tree: ast.Module) -> list[Definition]:
    return [node for node in walk(tree, STATEMENTS) if isinstance(node, Definition)]
