"""Merges an object's parts into it. A class, an instance and each step between them cost heap.

A part is an object that its owner's constructor makes, and that points back to its owner:

    class Raft:                                 class Recovery:
        def __init__(self):                         def __init__(self, core):
            self.recovery = Recovery(self)              self.core = core

The owner gets the part's members under names of their own. `x.recovery.is_new` then becomes
`x.is_new@recovery`, and the part's `self.core` becomes `self`. The part no longer exists as an
object, so a program that uses it in any other way is refused.
"""

import ast
from collections.abc import Collection, Mapping

from host_tools.toolchain.linker.parser import LinkError
from host_tools.toolchain.linker.passes import private_names
from host_tools.toolchain.linker.passes.calls.inline import Replacer
from host_tools.toolchain.linker.passes.slots import variables
from host_tools.toolchain.linker.program import Program
from host_tools.toolchain.linker.traversal import Transformer, walk


def embed(program: Program, owners: Collection[str]) -> None:
    """owners: the classes, as "module:Class", whose parts are merged. Raises LinkError."""
    classes = {node.name: node for node in program.nodes(ast.ClassDef)}
    members: dict[str, set[str]] = {}  # of each part, by its owner's attribute
    for owner in (classes[name] for name in owners if name in classes):
        constructor = _constructor(owner)
        own = constructor.args.args[0].arg
        for node in list(constructor.body):
            match node:
                case ast.Assign(
                    [ast.Attribute(ast.Name(target), slot)],
                    ast.Call(ast.Name(made), [ast.Name(given)])
                ) if target == given == own and program.symbol(made) in classes:  # fmt: skip
                    part = classes[program.symbol(made)]
                    members[slot] = _members(part)
                    at = constructor.body.index(node)
                    constructor.body[at : at + 1] = _dissolve(part, slot, own)
                    owner.body += part.body
                    program.modules[part.name.partition(":")[0]].tree.body.remove(part)
    program.changed(program.modules)
    for module in program.modules.values():
        if any(node.attr in members for node in module.nodes(ast.Attribute)):
            _Shortener(module.name, members).visit(module.tree)
            module.changed()


def _constructor(node: ast.ClassDef) -> ast.FunctionDef:
    for method in node.body:
        if isinstance(method, ast.FunctionDef) and method.name == ".__init__":
            return method
    raise LinkError(f"{node.name} needs a constructor to be a part or to have any")


def _back_pointer(part: ast.ClassDef) -> str:
    """The attribute in which the part keeps its owner."""
    constructor = _constructor(part)
    match constructor.body[0], [node for node in walk(constructor.args) if type(node) is ast.arg]:
        case ast.Assign([ast.Attribute(attr=back)], ast.Name(value)), [_, owner]:
            if value == owner.arg and owner in constructor.args.args:
                return back
    raise LinkError(f"the constructor of {part.name} must take only its owner, and store it first")


def _members(part: ast.ClassDef) -> set[str]:
    return set(private_names.named(part)) - {_back_pointer(part), "__init__"}


def _dissolve(part: ast.ClassDef, slot: str, own: str) -> list[ast.stmt]:
    """Make the part's members fit for its owner. Returns the statements of its constructor.

    own: what the owner's constructor calls its object.
    """
    constructor, back = _constructor(part), _back_pointer(part)
    part_self, owner = (argument.arg for argument in constructor.args.args)
    if part.bases or any(isinstance(node, ast.Return) for node in walk(constructor)):
        raise LinkError(f"{part.name} can't be a part: it has a base, or its constructor returns")
    uses = [node for node in walk(part) if isinstance(node, ast.Name) and node.id == part_self]
    if len(uses) != sum(isinstance(m, ast.Attribute) for m in private_names.members(part)):
        raise LinkError(f"{part.name} is a part, so it can't pass `self` on")

    new = {name: private_names.apart(name, slot) for name in _members(part)}
    private_names.rename(private_names.members(part), new)
    del constructor.body[0]
    _ToOwner(part_self, back).visit(part)
    part.body.remove(constructor)
    renamed = {name: f"{slot}_{name}" for name in variables(constructor)}
    Replacer({**renamed, part_self: own, owner: own}).visit(constructor)
    return constructor.body


class _ToOwner(Transformer):
    """Replaces `self.back` by `self`."""

    def __init__(self, own: str, back: str) -> None:
        self._own, self._back = own, back

    def visit_Attribute(self, node: ast.Attribute) -> ast.AST:
        if node.attr == self._back and getattr(node.value, "id", "") == self._own:
            return node.value
        return self.generic_visit(node)


class _Shortener(Transformer):
    """Replaces `x.part.member` by `x.member@part`."""

    def __init__(self, module: str, members: Mapping[str, set[str]]) -> None:
        self._module, self._members = module, members

    def visit_Attribute(self, node: ast.Attribute) -> ast.AST:
        if node.attr in self._members:
            raise LinkError(
                f"{self._module}, line {node.lineno}: `{node.attr}` is the name of a part, and so "
                "reserved in all classes. Use the part as `owner.part.member`, or rename this"
            )
        part = node.value
        if isinstance(part, ast.Attribute) and node.attr in self._members.get(part.attr, ()):
            node.value, node.attr = part.value, private_names.apart(node.attr, part.attr)
        return self.generic_visit(node)
