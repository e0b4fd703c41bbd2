"""What code that isn't linked, such as an app, may use of the program: it stays, under its name."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field

from host_tools.toolchain.linker.passes.mangle import Names
from host_tools.toolchain.linker.program import Program


@dataclass(frozen=True)
class Outside:
    """imports: the globals that it imports, by module. attributes: that it reads, calls or defines
    for the program to call. keywords: arguments that it may pass by name. reserved: names that it
    uses for attributes of its own on the program's objects."""

    imports: Mapping[str, Collection[str]] = field(default_factory=dict)
    attributes: frozenset[str] = frozenset()
    keywords: frozenset[str] = frozenset()
    reserved: frozenset[str] = frozenset()

    @property
    def roots(self) -> set[str]:
        return {f"{module}:{name}" for module, names in self.imports.items() for name in names}


def export(outside: Outside, program: Program, names: Names, sources: dict[str, str]) -> None:
    """Let each imported module have the imported names.

    A module that has become part of another piece gets a small source that imports them from there.
    """
    for module, wanted in sorted(outside.imports.items()):
        lines = []
        for name in sorted(wanted):
            symbol = program.symbol(f"{module}:{name}")
            home, new = symbol.partition(":")[0], names.of(symbol)
            piece = program.pieces[program.home[home]].name
            if piece != module:
                lines.append(f"from {piece} import {new} as {name}\n")
            elif new != name:
                lines.append(f"{name} = {new}\n")
        sources[module] = sources.get(module, "") + "".join(lines)
