"""Finds the keys of [app] that an app reads: its uses of `node.settings`."""

import ast
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import NamedTuple

from host_tools.toolchain.analysis.conflicts import parsed
from host_tools.toolchain.analysis.expressions import last_name

# With these names and texts, an app can reach its settings in ways that can't be followed.
OPAQUE_NAMES = {
    "getattr", "eval", "exec", "execfile", "globals", "locals", "__dict__", "__import__",
}  # fmt: skip
OPAQUE_TEXTS = "app", "raft-node.json", "/raft-node.json"
# Syntax whose parts are all evaluated
UNCONDITIONAL = (
    ast.Module, ast.Assign, ast.Expr, ast.Call, ast.keyword, ast.BinOp, ast.UnaryOp, ast.Tuple,
    ast.List, ast.Dict, ast.Attribute, ast.Subscript,
)  # fmt: skip


class Keys(NamedTuple):
    """read: all that the app may read. required: those without which it fails at its start."""

    read: frozenset[str]
    required: frozenset[str]


def find(sources: Mapping[str, Path], main: str) -> Keys | None:
    """None if the app may read any key, or changes them. main: a key of `sources`."""
    trees = {path: parsed(file) for path, file in sources.items() if path.endswith(".py")}
    if any(_is_unreadable(file, trees.get(path)) for path, file in sources.items()):
        return None
    nodes = [node for tree in trees.values() for node in ast.walk(tree)]
    parents = {child: node for node in nodes for child in ast.iter_child_nodes(node)}
    copies = [n for n in nodes if isinstance(n, ast.Assign) and _is_settings(n.value)]
    aliases = {last_name(target) for copy in copies for target in copy.targets}
    if "" in aliases or any(_is_opaque(node, aliases) for node in nodes):
        return None
    read = set()
    for node in nodes:
        is_loaded = isinstance(getattr(node, "ctx", None), ast.Load)
        if is_loaded and (_is_settings(node) or last_name(node) in aliases):
            if key := _key(parents[node], parents):
                read.add(key)
            elif parents[node] not in copies:
                return None
    return Keys(frozenset(read), frozenset(_required(trees[main])))


def _is_unreadable(file: Path, tree: ast.Module | None) -> bool:
    return tree is None or not tree.body and b"settings" in file.read_bytes()


def _is_settings(node: ast.AST) -> bool:
    return isinstance(node, ast.Attribute) and node.attr == "settings"


def _is_opaque(node: ast.AST, aliases: set[str]) -> bool:
    if isinstance(node, ast.alias):
        return bool(node.asname) and node.name in aliases
    if isinstance(node, ast.Constant):
        return node.value in OPAQUE_TEXTS
    return last_name(node) in OPAQUE_NAMES or _is_settings(node) and _is_stored(node)


def _is_stored(node: ast.AST) -> bool:
    return isinstance(getattr(node, "ctx", None), ast.Store)


def _key(use: ast.AST, parents: Mapping[ast.AST, ast.AST]) -> str:
    """The key of `settings["a"]`, `settings.get("a")` or `"a" in settings`; otherwise empty."""
    match use, parents.get(use):
        case (
            (ast.Subscript(slice=ast.Constant(str(key)), ctx=ast.Load()), _)
            | (ast.Attribute(attr="get"), ast.Call(args=[ast.Constant(str(key)), *_]))
            | (ast.Compare(left=ast.Constant(str(key)), ops=[ast.In() | ast.NotIn()]), _)
        ):
            return key
    return ""


def _required(node: ast.AST) -> Iterator[str]:
    """The keys of each `node.settings["a"]` outside of functions, branches and `try`."""
    if isinstance(node, ast.Subscript) and ast.unparse(node.value) == "node.settings":
        yield _key(node, {})
    elif isinstance(node, UNCONDITIONAL):
        for child in ast.iter_child_nodes(node):
            yield from _required(child)
