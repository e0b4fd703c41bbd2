"""Refuses a program that still uses a method or an attribute which the linker removes."""

import ast
import builtins
from collections.abc import Container, Iterator, Mapping

from host_tools.toolchain.linker.parser import LinkError
from host_tools.toolchain.linker.passes import private_names
from host_tools.toolchain.linker.passes.references import Namesakes, References, last_name
from host_tools.toolchain.linker.program import Module, Program
from host_tools.toolchain.linker.scopes import Function

Members = Mapping[str, set[str]]  # The keys are classes, as "module:Class".


def methods(program: Program) -> Members:
    """The names of each class's methods."""
    return {
        node.name: {inner.name[1:] for inner in node.body if isinstance(inner, Function)}
        for node in program.nodes(ast.ClassDef)
    }


def check_namesakes(program: Program, namesakes: Namesakes) -> None:
    """Raise LinkError if the code shows that a supposed namesake is the member itself.

    It does if the receiver is named like the class, as in `node.client().get(key)`, or if its
    module assigns it from such an expression. Only a declaration for that module overrides this.
    Unused code is checked too, so that the mistake doesn't wait for an app that reaches it.
    """
    references, classes = References(program, namesakes), methods(program)
    for module, read in _reads(program, {member.rpartition(".")[2] for member in namesakes}):
        receiver = last_name(read.value)
        for owner in classes:
            declared = namesakes.get(f"{owner}.{read.attr}")
            if not declared or f"{module}:{receiver}" in declared:
                continue
            values = read.value, *_assigned(program.modules[module], receiver)
            is_kept = references.may_mean(references.of(read), owner, read.attr)
            if not is_kept and any(_is_named_like(value, owner) for value in values):
                raise _error(module, owner, read.attr)


def _assigned(module: Module, name: str) -> Iterator[ast.expr]:
    """The values that a module assigns to variables and attributes of that name."""
    for node in module.nodes(ast.Assign):
        if name and name in map(last_name, node.targets):
            yield node.value


def _is_named_like(value: ast.expr, owner: str) -> bool:
    if isinstance(value, ast.Call) and hasattr(builtins, getattr(value.func, "id", "")):
        return False
    return last_name(value).lower() == owner.rpartition(":")[2].lower()


def check_methods(program: Program, before: Members) -> None:
    """Raise LinkError if a read may refer to a method that a pass has removed since `before`."""
    lost = {owner: before.get(owner, set()) - names for owner, names in methods(program).items()}
    references = References(program, {})
    for module, read in _reads(program, set().union(*lost.values())):
        for owner, names in lost.items():
            if read.attr in names and references.may_mean(references.of(read), owner, read.attr):
                raise _error(module, owner, read.attr)


def _reads(program: Program, names: Container[str]) -> Iterator[tuple[str, ast.Attribute]]:
    for module in program.modules.values():
        for node in module.nodes(ast.Attribute):
            if node.attr in names and isinstance(node.ctx, ast.Load):
                yield module.name, node


def _error(module: str, owner: str, name: str) -> LinkError:
    member = f"{owner}.{name.partition(private_names.APART)[0]}"
    return LinkError(f"{module} uses {member}, which the linker would remove")
