"""Walks, visits and copies syntax trees, several times faster than `ast` and `copy` do.

Operators and contexts (Load, Store and Del) don't count as nodes here.
"""

import ast
import sys
from collections.abc import Mapping
from typing import Any, TypeVar, cast

Node = TypeVar("Node", bound=ast.AST)
Fields = Mapping[type, tuple[str, ...]]  # The fields to follow, for each class of nodes

_PLAIN = {
    "arg", "asname", "attr", "conversion", "ctx", "id", "is_async", "kwd_attrs", "level", "module",
    "name", "op", "ops", "rest", "simple", "type_comment",
}  # fmt: skip
_LEAVES = ast.Constant, ast.Global, ast.MatchSingleton, ast.Nonlocal
_BLOCKS = "body", "cases", "finalbody", "handlers", "orelse"
_CLASSES = [c for c in vars(ast).values() if isinstance(c, type) and issubclass(c, ast.AST)]
_VISITS = {c: sys.intern(f"visit_{c.__name__}") for c in _CLASSES}

ALL: Fields = {
    c: tuple(f for f in c._fields if f not in _PLAIN and c not in _LEAVES) for c in _CLASSES
}
STATEMENTS: Fields = {c: tuple(f for f in c._fields if f in _BLOCKS) for c in _CLASSES}


def _add_children(nodes: list[ast.AST], fields: Fields, found: list[ast.AST]) -> list[ast.AST]:
    for node in nodes:
        for field in fields[type(node)]:
            if value := getattr(node, field, None):
                if type(value) is list:
                    found += value if all(value) else filter(None, value)
                else:
                    found.append(value)
    return found


def children(node: ast.AST, fields: Fields = ALL) -> list[ast.AST]:
    """Those right below it, in the order of `ast.iter_child_nodes`."""
    return _add_children([node], fields, [])


def walk(node: ast.AST, fields: Fields = ALL) -> list[ast.AST]:
    """The node and all below it, in the order of `ast.walk`."""
    found = [node]
    return _add_children(found, fields, found)


def clone(node: Node, replaced: Mapping[Any, Any] | None = None) -> Node:
    """Return a deep copy. replaced: maps nodes to those that take their places in the copy."""
    if replaced and node in replaced:
        return cast(Node, replaced[node])
    new = ast.AST.__new__(type(node))
    new.__dict__ = own = node.__dict__.copy()
    for field in ALL[type(node)]:
        if type(value := own.get(field)) is list:
            own[field] = [inner and clone(inner, replaced) for inner in value]
        elif value:
            own[field] = clone(value, replaced)
    return new


class Visitor:
    """Works like `ast.NodeVisitor`."""

    fields = ALL

    def visit(self, node: ast.AST) -> Any:
        method = getattr(self, _VISITS[type(node)], None)
        return method(node) if method else self.generic_visit(node)

    def generic_visit(self, node: ast.AST) -> Any:
        for child in children(node, self.fields):
            self.visit(child)


class Transformer(Visitor):
    """Works like `ast.NodeTransformer`."""

    def generic_visit(self, node: ast.AST) -> ast.AST:
        for field in self.fields[type(node)]:
            if old := getattr(node, field, None):
                if type(old) is list:
                    old[:] = self.visit_all(old)
                else:
                    setattr(node, field, self.visit(old))
        return node

    def visit_all(self, nodes: list[Any]) -> list[Any]:
        """A visit removes a node by returning None, and replaces it by several with a list."""
        visited = []
        for node in nodes:
            if type(new := node and self.visit(node)) is list:
                visited += new
            elif new or not node:
                visited.append(new)
        return visited
