"""Replaces an attribute by its value if the program only ever gives it one constant.

Such attributes are defaults that only a feature changes which this link lacks. The branches for
that feature go with them. An attribute that gets only constants and is never read goes too.
"""

import ast
from collections import defaultdict
from collections.abc import Container, Iterator, Mapping
from typing import get_args

from host_tools.toolchain.linker import parser
from host_tools.toolchain.linker.program import Module, Program
from host_tools.toolchain.linker.scopes import Function
from host_tools.toolchain.linker.traversal import Transformer, clone, walk


def replace(program: Program, kept: Container[str]) -> bool:
    """Returns whether it found any. kept: the names that others may use, or other objects have."""
    fixed = _fixed(program, kept)
    for module in program.modules.values():
        if not fixed.keys().isdisjoint(program.fact(_members, module).values()):
            _Replacer(fixed).visit(module.tree)
            module.changed()
    return bool(fixed)


def _fixed(program: Program, kept: Container[str]) -> dict[str, ast.expr]:
    """The value of each such attribute."""
    given = dict(_assigned_constants(program))
    values: defaultdict[str, list[ast.expr]] = defaultdict(list)
    read: set[str] = set()
    others = {*_of_modules(program), *_in_generators(program)}
    for module in program.modules.values():
        for node, name in program.fact(_members, module).items():
            if not _is_plain(node):
                others.add(name)
            elif node in given:
                values[name].append(given[node])
            elif isinstance(getattr(node, "ctx", None), ast.Load):
                read.add(name)
            else:
                others.add(name)
    return {
        name: found[0]
        for name, found in values.items()
        if name not in kept and name not in others and not name.startswith("__")
        if name not in read or len(set(map(ast.dump, found))) == 1
    }


def _of_modules(program: Program) -> Iterator[str]:
    """The globals of a module that is used as an object are attributes too."""
    for module in program.objects & program.modules.keys():
        for node in program.modules[module].nodes(ast.AST):
            name = getattr(node, "id", None) or getattr(node, "name", None) or ""
            yield name.partition(":")[2]


def _in_generators(program: Program) -> Iterator[str]:
    """A function would be no generator any more if its last `yield` were in a dead branch."""
    for module in program.modules.values():
        yields = {*module.nodes(ast.Yield), *module.nodes(ast.YieldFrom)}
        for function in module.nodes(ast.FunctionDef) if yields else ():
            if not yields.isdisjoint(nodes := walk(function)):
                yield from map(_member, nodes)


def _assigned_constants(program: Program) -> Iterator[tuple[ast.AST, ast.expr]]:
    """Targets and their values. Other texts aren't worth it, since each copy may take heap."""
    for node in program.nodes(ast.Assign):
        match node.value:
            case ast.Constant(None | int() | "") | ast.Tuple([]):
                yield from ((target, node.value) for target in node.targets)


def _members(program: Program, module: Module) -> dict[ast.AST, str]:
    """The nodes that use or define an attribute, and its name."""
    classes = get_args(ast.Attribute | ast.Name | Function | ast.ClassDef)
    return {node: name for cls in classes for node in module.nodes(cls) if (name := _member(node))}


def _member(node: ast.AST) -> str:
    """The attribute that the node uses or defines, or else an empty string."""
    if isinstance(node, ast.Attribute):
        return node.attr
    name = node.name if isinstance(node, Function | ast.ClassDef) else getattr(node, "id", "")
    return name[1:] if name.startswith(".") else ""


def _is_plain(node: ast.AST) -> bool:
    """Whether evaluating its receiver has no effect."""
    while isinstance(node, ast.Attribute):
        node = node.value
    return isinstance(node, ast.Name)


class _Replacer(Transformer):
    def __init__(self, fixed: Mapping[str, ast.expr]) -> None:
        self._fixed = fixed
        self._count = 0  # of the reads that it has replaced

    def visit_FunctionDef(self, node: Function) -> ast.AST:
        before = self._count
        self.generic_visit(node)
        if self._count > before:
            parser.drop_dead_branches(node)
        return node

    visit_AsyncFunctionDef = visit_FunctionDef

    def visit_Assign(self, node: ast.Assign) -> ast.AST:
        node.targets = [target for target in node.targets if _member(target) not in self._fixed]
        return self.generic_visit(node) if node.targets else ast.Pass()

    def visit_Attribute(self, node: ast.Attribute | ast.Name) -> ast.AST:
        if _member(node) not in self._fixed:
            return self.generic_visit(node)
        self._count += 1
        return clone(self._fixed[_member(node)])

    visit_Name = visit_Attribute
