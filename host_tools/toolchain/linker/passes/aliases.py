"""Replaces each other name of an attribute by the attribute's own.

    _INDEX = alias("index")      # a property that reads and writes `index`

    class Message:
        granted = _INDEX

Every `x.granted` in the program becomes `x.index`, so no other object may have that name.
To make sure of that, only the class's own package may assign to it.
"""

import ast

from host_tools.toolchain.linker.parser import LinkError
from host_tools.toolchain.linker.passes import private_names
from host_tools.toolchain.linker.program import Program


def resolve(program: Program, alias: str) -> None:
    """alias: the function that makes such a property, as "module:name". Raises LinkError."""
    module = program.modules.get(alias.partition(":")[0])
    if module is None:
        return
    properties: dict[str, str] = {}  # the attribute, by the global that has its property
    for node in list(module.tree.body):
        match node:
            case ast.Assign([ast.Name(name)], ast.Call(ast.Name(maker), [ast.Constant(str(own))])):
                if maker == alias:
                    properties[name] = own
                    module.tree.body.remove(node)
    attributes: dict[str, str] = {}  # the attribute, by its other name
    for owner in module.nodes(ast.ClassDef):
        for node in list(owner.body):
            match node:
                case ast.Assign([ast.Name(name)], ast.Name(value)) if value in properties:
                    attributes[name[1:]] = properties[value]
                    owner.body.remove(node)
    module.changed()
    package = module.name.rpartition(".")[0] + "."
    for user in program.modules.values():
        taken = {name for owner in user.nodes(ast.ClassDef) for name in private_names.named(owner)}
        if not user.name.startswith(package):
            taken |= {
                node.attr for node in user.nodes(ast.Attribute) if type(node.ctx) is ast.Store
            }
        for name in sorted(taken & attributes.keys()):
            raise LinkError(
                f"{user.name} has `{name}`, an alias in {module.name}, and so reserved in all "
                "classes: rename it"
            )
        for attribute in user.nodes(ast.Attribute):
            attribute.attr = attributes.get(attribute.attr, attribute.attr)
