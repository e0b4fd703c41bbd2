"""Decides which classes' members an expression such as `thing.name` may refer to.

It may refer to the member `name` of every class, unless the code or a declaration rules that out.
"""

import ast
from collections.abc import Collection, Mapping
from typing import NamedTuple

from host_tools.toolchain.linker.passes import private_names
from host_tools.toolchain.linker.program import Program

# By "module:Class.member", the receivers on which that name means something else. A receiver is
# the last name before the dot, such as `core` in `node._core.members`. As "module:receiver" it
# holds only in that module.
Namesakes = Mapping[str, Collection[str]]
NOT_AWAITED = "()"  # This receiver stands for every call whose result isn't awaited at once.
OUTSIDE = "<outside>"  # This receiver stands for all code that isn't linked.
ASSIGNED = "="  # This receiver stands for every assignment.
FOREIGN = "<foreign>"  # This is the family of a module that isn't linked, such as `time`.


class Reference(NamedTuple):
    """One use of a member's name. family: that of the receiver's class, if the code shows it."""

    receivers: tuple[str, ...] = ()
    family: str = ""


class References:
    """The references of a program as it is now."""

    def __init__(self, program: Program, namesakes: Namesakes) -> None:
        self._program = program
        self._namesakes = namesakes
        self._families = private_names.families(program)
        self._own = {
            member: self._families[node.name]
            for node, members in private_names.all_members(program).items()
            for member in members
        }
        modules = program.modules.values()
        self._modules = {node: m.name for m in modules for node in m.nodes(ast.Attribute)}
        awaited = {node.value for node in program.nodes(ast.Await)}
        awaited |= {node.value for node in program.nodes(ast.YieldFrom)}
        self._uses: dict[ast.AST, tuple[str, ...]]
        self._uses = {c.func: (NOT_AWAITED,) for c in program.nodes(ast.Call) if c not in awaited}
        self._uses |= {t: (ASSIGNED,) for node in program.nodes(ast.Assign) for t in node.targets}

    def of(self, node: ast.Attribute | ast.Name) -> Reference:
        """node: an attribute, or a name in the body of a class."""
        receivers = self._uses.get(node, ())
        if isinstance(node, ast.Attribute):
            if self._program.symbol(getattr(node.value, "id", "")).startswith(":"):
                return Reference(family=FOREIGN)
            name = last_name(node.value)
            receivers += (name, f"{self._modules[node]}:{name}")
        return Reference(receivers, self._own.get(node, ""))

    def may_mean(self, reference: Reference, owner: str, name: str) -> bool:
        """Whether it may refer to that member of the class `owner` ("module:Class")."""
        if reference.family not in ("", self._families[owner]):
            return False
        return not any(self.is_declared(receiver, owner, name) for receiver in reference.receivers)

    def is_declared(self, receiver: str, owner: str, name: str) -> bool:
        """Whether the namesakes list that receiver for the member, or for "module:Class.*"."""
        return any(receiver in self._namesakes.get(f"{owner}.{key}", ()) for key in (name, "*"))


def last_name(node: ast.expr) -> str:
    """The name with which an expression ends, without underscores and the marks of scopes.py."""
    if isinstance(node, ast.Call):
        return last_name(node.func)
    if isinstance(node, ast.Attribute):
        return node.attr.strip("_")
    name: str = getattr(node, "id", "")
    return name.rpartition("%")[2].rpartition(":")[2].strip("_")
