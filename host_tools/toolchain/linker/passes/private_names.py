"""Tells attributes of one name apart that only the methods of their classes use, and by `self`.

Objects of unrelated classes never meet in such a look-up, so each class's `_begin` is an attribute
of its own, which can be inlined or renamed by itself.
"""

import ast
import builtins
from collections import Counter
from collections.abc import Collection, Iterator

from host_tools.toolchain.linker.program import Program
from host_tools.toolchain.linker.scopes import Function
from host_tools.toolchain.linker.traversal import children, walk

APART = "@"  # between such a name and its family
Definition = Function | ast.ClassDef


def tell_apart(program: Program, kept: set[str]) -> None:
    """Add its class to such a name: `_begin@raft.wire.seal.Seal`. kept: names that stay."""
    related = families(program)
    alone = _alone(program) - kept
    for node in classes(program):
        family = related[node.name]
        rename(node, {name: apart(name, family) for name in alone if not name.startswith("__")})


def apart(name: str, family: str) -> str:
    """What such a name becomes."""
    return f"{name}{APART}{family.replace(':', '.')}"


def _alone(program: Program) -> set[str]:
    """The names that nobody asks for but methods, by `self`."""
    own = Counter(name for node in classes(program) for name in named(node))
    everywhere = Counter(name for module in program.modules.values() for name in _all(module.tree))
    return {name for name, times in own.items() if times == everywhere[name]}


def classes(program: Program) -> list[ast.ClassDef]:
    nodes = (node for module in program.modules.values() for node in walk(module.tree))
    return [node for node in nodes if isinstance(node, ast.ClassDef)]


def families(program: Program) -> dict[str, str]:
    """Class -> one that stands for all to which it is related."""
    nodes = classes(program)
    family = {node.name: node.name for node in nodes}

    def head(name: str) -> str:
        return name if family[name] == name else head(family[name])

    for node in nodes:
        for base in node.bases:
            for related in _possible(program, base, family):
                family[head(node.name)] = head(related)
    return {name: head(name) for name in family}


def _possible(program: Program, base: ast.expr, classes: Collection[str]) -> Collection[str]:
    """Of these classes, those that a base may be: all, if only the running program knows."""
    if isinstance(base, ast.Attribute):
        base = base.value
    name = program.symbol(base.id) if isinstance(base, ast.Name) else ""
    if name in classes:
        return (name,)
    return () if name.startswith(":") or hasattr(builtins, name) else classes


def members(node: ast.ClassDef) -> Iterator[ast.AST]:
    """What in a class names something that it has itself."""
    for statement in node.body:
        own = _first_argument(statement)
        waiting: list[ast.AST] = [statement]
        while waiting:
            inner = waiting.pop()
            if (
                isinstance(inner, Definition)
                and inner.name.startswith(".")
                or isinstance(inner, ast.Name)
                and inner.id.startswith(".")
            ):
                yield inner
            elif isinstance(inner, ast.Attribute) and isinstance(inner.value, ast.Name):
                if inner.value.id == own:
                    yield inner
            if not isinstance(inner, ast.ClassDef):  # which has members of its own
                waiting += children(inner)


def _first_argument(statement: ast.stmt) -> str:
    """The name by which a method knows its object."""
    if not isinstance(statement, Function) or not statement.args.args:
        return ""
    is_static = any(getattr(d, "id", "") == "staticmethod" for d in statement.decorator_list)
    return "" if is_static else statement.args.args[0].arg


def name_of(node: ast.AST) -> str:
    if isinstance(node, Function | ast.ClassDef):
        return node.name[1:]
    if isinstance(node, ast.Name):
        return node.id[1:]
    assert isinstance(node, ast.Attribute)
    return node.attr


def named(node: ast.ClassDef) -> Iterator[str]:
    """The attributes that it names as its own, each time that it does."""
    return map(name_of, members(node))


def _all(tree: ast.AST) -> Iterator[str]:
    for node in walk(tree):
        if isinstance(node, ast.Attribute):
            yield node.attr
        elif isinstance(node, ast.Name) and node.id.startswith("."):
            yield node.id[1:]
        elif isinstance(node, Definition) and node.name.startswith("."):
            yield node.name[1:]
        elif isinstance(node, ast.Constant) and isinstance(node.value, str):
            yield node.value  # it may be asked for by `getattr`


def rename(node: ast.ClassDef, new: dict[str, str]) -> None:
    """Give what a class names as its own these names."""
    for member in list(members(node)):
        name = new.get(name_of(member))
        if name is None:
            continue
        if isinstance(member, Function | ast.ClassDef):
            member.name = "." + name
        elif isinstance(member, ast.Name):
            member.id = "." + name
        elif isinstance(member, ast.Attribute):
            member.attr = name
