"""Tells attributes of one name apart that only the methods of their classes use, and by `self`.

Objects of unrelated classes never meet in such a look-up, so each class's `_begin` is an attribute
of its own, which can be inlined or renamed by itself.
"""

import ast
import builtins
from collections import Counter
from collections.abc import Collection, Iterable, Iterator
from typing import get_args

from host_tools.toolchain.linker.program import Module, Program
from host_tools.toolchain.linker.scopes import Function
from host_tools.toolchain.linker.traversal import ALL, walk

APART = "@"  # between such a name and its family
Definition = Function | ast.ClassDef
_IN_ONE_CLASS = {**ALL, ast.ClassDef: ()}  # A nested class has members of its own.


def tell_apart(program: Program, kept: set[str]) -> None:
    """Add its class to such a name: `_begin@raft.wire.seal.Seal`. kept: names that stay."""
    related = families(program)
    alone = {name for name in _alone(program) - kept if not name.startswith("__")}
    for node, own in all_members(program).items():
        names = alone.intersection(map(name_of, own))
        rename(own, {name: apart(name, related[node.name]) for name in names})
    program.renamed()


def apart(name: str, family: str) -> str:
    """What such a name becomes."""
    return f"{name}{APART}{family.replace(':', '.')}"


def _alone(program: Program) -> set[str]:
    """The names that nobody asks for but methods, by `self`."""
    own = Counter(name_of(member) for own in all_members(program).values() for member in own)
    everywhere = Counter(_all(program))
    return {name for name, times in own.items() if times == everywhere[name]}


def families(program: Program) -> dict[str, str]:
    """Class -> one that stands for all to which it is related."""
    nodes = list(program.nodes(ast.ClassDef))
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
        for inner in walk(statement, _IN_ONE_CLASS):
            if type(inner) is ast.Attribute:
                if type(inner.value) is ast.Name and inner.value.id == own:
                    yield inner
            elif type(inner) is ast.Name:
                if inner.id[0] == ".":
                    yield inner
            elif isinstance(inner, Definition) and inner.name[0] == ".":
                yield inner


def all_members(program: Program) -> dict[ast.ClassDef, list[ast.AST]]:
    """The `members` of each class."""
    found = (program.fact(_members_by_class, module) for module in program.modules.values())
    return {node: own for by_class in found for node, own in by_class.items()}


def _members_by_class(program: Program, module: Module) -> dict[ast.ClassDef, list[ast.AST]]:
    return {node: list(members(node)) for node in module.nodes(ast.ClassDef)}


def _first_argument(statement: ast.stmt) -> str:
    """The name by which a method knows its object."""
    if not isinstance(statement, Function) or not statement.args.args:
        return ""
    is_static = any(getattr(d, "id", "") == "staticmethod" for d in statement.decorator_list)
    return "" if is_static else statement.args.args[0].arg


def name_of(node: ast.AST) -> str:
    if isinstance(node, Definition):
        return node.name[1:]
    if isinstance(node, ast.Name):
        return node.id[1:]
    assert isinstance(node, ast.Attribute)
    return node.attr


def named(node: ast.ClassDef) -> Iterator[str]:
    """The attributes that it names as its own, each time that it does."""
    return map(name_of, members(node))


def _all(program: Program) -> Iterator[object]:
    names = [node.id for node in program.nodes(ast.Name)]
    names += [node.name for cls in get_args(Definition) for node in program.nodes(cls)]
    yield from (name[1:] for name in names if name.startswith("."))
    yield from (node.attr for node in program.nodes(ast.Attribute))
    yield from (node.value for node in program.nodes(ast.Constant))  # for `getattr`


def rename(own: Iterable[ast.AST], new: dict[str, str]) -> None:
    """Give the `members` of a class these names."""
    for member in list(own):
        name = new.get(name_of(member))
        if name is None:
            continue
        if isinstance(member, Definition):
            member.name = "." + name
        elif isinstance(member, ast.Name):
            member.id = "." + name
        elif isinstance(member, ast.Attribute):
            member.attr = name
