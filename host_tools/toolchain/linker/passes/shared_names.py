"""Finds attributes that can share a name, because no object ever has both.

A module's first 128 names take one byte wherever they are used, and the others two. So the fewer
names there are, the shorter is the code. A program behaves the same unless it reads an attribute
that an object lacks: it may then get another one in place of an AttributeError.
"""

import ast
from collections import defaultdict
from collections.abc import Container

from host_tools.toolchain.linker.passes import private_names
from host_tools.toolchain.linker.passes.points_to import OTHER, Flow
from host_tools.toolchain.linker.program import Program


def owners(program: Program, others: Container[str]) -> dict[str, set[str]]:
    """By attribute, the families of classes whose objects may have it.

    An attribute is left out if it is stored in an object whose class isn't known. others: see
    `points_to.Flow`. This comes before inlining, which makes the analysis less exact.
    """
    flow = Flow(program, others)
    classes_at = flow.solve()
    families = private_names.families(program)
    found: defaultdict[str, set[str]] = defaultdict(set)
    for node in program.nodes(ast.ClassDef):
        for name in private_names.named(node):
            found[name].add(families[node.name] if node.name in flow.classes else OTHER)
    for attribute in program.nodes(ast.Attribute):
        if isinstance(attribute.ctx, ast.Store):
            symbols = {s for place in flow.asked.get(attribute, ()) for s in classes_at[place]}
            found[attribute.attr] |= {families.get(s, OTHER) for s in symbols} or {OTHER}
    return {name: has for name, has in found.items() if OTHER not in has}
