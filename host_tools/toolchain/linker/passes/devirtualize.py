"""Tells methods of one name apart that different classes have, where it is known who is asked.

`core.due_ms()` asks a Raft and `leading.due_ms()` a Leading: then each is a function with a name of
its own, which can be put where it is called (inline.py).
"""

import ast
from collections import defaultdict
from collections.abc import Container, Sequence

from host_tools.toolchain.linker.passes import private_names
from host_tools.toolchain.linker.passes.points_to import OTHER, Flow
from host_tools.toolchain.linker.program import Program


def tell_apart(program: Program, kept: Container[str], others: Container[str]) -> None:
    """Give such methods the names of their classes: `due_ms@raft.consensus.raft.Raft`.

    kept: names that stay. others: those that objects of other classes may have. This comes behind
    `private_names.tell_apart`, which knows what is private.
    """
    flow = Flow(program, others)
    found = flow.solve()
    families = private_names.families(program)
    classes = private_names.all_members(program)
    owners: defaultdict[str, set[str]] = defaultdict(set)  # attribute -> families that have it
    unknown: set[str] = set()  # attributes of classes that only a function knows
    for node, members in classes.items():
        for name in map(private_names.name_of, members):
            owners[name].add(families[node.name])
            if node.name not in flow.classes:
                unknown.add(name)
    asked: defaultdict[str, list[tuple[ast.Attribute, set[str]]]] = defaultdict(list)
    for attribute in program.nodes(ast.Attribute):
        places = flow.asked.get(attribute, ())
        has = {families.get(symbol, OTHER) for place in places for symbol in found[place]}
        asked[attribute.attr].append((attribute, has))
        if isinstance(attribute.ctx, ast.Store):
            owners[attribute.attr] |= has - {OTHER}  # some are only given it by others
    for name, all_asked in asked.items():
        if (
            name not in flow.methods
            or name in kept
            or name in unknown
            or private_names.APART in name
        ):
            continue
        if name.startswith("__") or name in others and any(OTHER in has for _, has in all_asked):
            continue
        all_asked = [(attribute, has & owners[name]) for attribute, has in all_asked]
        groups = _groups(owners[name], [has for _, has in all_asked])
        if len(set(groups.values())) < 2:
            continue
        new = {own: private_names.apart(name, group) for own, group in groups.items()}
        for attribute, has in all_asked:
            attribute.attr = new[min(has)]
        for node, members in classes.items():
            if families[node.name] in new:
                private_names.rename(members, {name: new[families[node.name]]})
    program.renamed()


def _groups(owners: set[str], asked: Sequence[set[str]]) -> dict[str, str]:
    """Owner -> one that stands for all that may be asked in one place; none if that isn't known."""
    group = {owner: owner for owner in owners}
    for together in asked:
        if not together:
            return {}
        first = min(group[owner] for owner in together)
        joined = {group[owner] for owner in together}
        group = {owner: first if old in joined else old for owner, old in group.items()}
    return group
