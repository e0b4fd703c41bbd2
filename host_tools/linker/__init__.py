"""Makes a MicroPython program of many modules small: a linker.

    linked = link(folder, {"main": ["main"]})
    linked.sources["main"]    # what goes to mpy-cross

Modules become one, constants their values; what nobody asks for is left out, and what needs no
name of its own gets one that the firmware has anyway. The program does the same, in less of a
board's heap. What is asked for by a text (`getattr`) keeps its name.
"""

import ast
from collections.abc import Collection, Container, Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from types import MappingProxyType

from host_tools.linker import (
    checking,
    constants,
    direct,
    inlining,
    layers,
    members,
    origins,
    places,
    receivers,
    shortening,
    texts,
    unrolling,
    unused,
    writing,
)
from host_tools.linker.beside import Beside
from host_tools.linker.naming import Names, kept_attributes
from host_tools.linker.origins import Origin
from host_tools.linker.parsing import LinkError
from host_tools.linker.program import Program

__all__ = ["LinkError", "Linked", "firmware_names", "link"]

MICROPYTHON = {
    "sys.implementation.name": "micropython",
    "IS_CPYTHON": False,
    "TYPE_CHECKING": False,
}


@dataclass(frozen=True)
class Linked:
    """sources: of each piece, by its name. texts: of errors, by their numbers (texts.py); raised:
    the exception ("module:name") that has said it first. origins: of the functions and classes of
    each piece, in the order of `origins.definitions`. beside: the sources of these modules."""

    sources: Mapping[str, str]
    texts: Sequence[str]
    raised: Sequence[str]
    origins: Mapping[str, Sequence[Origin]]
    beside: Mapping[str, str]


@cache
def firmware_names() -> frozenset[str]:
    """Those that stock firmware for the ESP32 has in its ROM."""
    lines = Path(__file__).with_name("names.txt").read_text(encoding="utf-8").splitlines()
    return frozenset(line for line in lines if line and line[0] != "#")


def link(
    folders: Sequence[Path],
    heads: Mapping[str, Sequence[str]],
    roots: Collection[str],
    public: Container[str] = (),
    circles: Mapping[str, Container[str]] | None = None,
    told: Container[str] = (),
    exports: Mapping[tuple[str, str], str] | None = None,
    known: Mapping[str, object] = MICROPYTHON,
    names: Iterable[str] | None = None,
    seldom: Container[str] = (),
    others: Mapping[str, ast.Module] = MappingProxyType({}),
    files: Mapping[str, Path] = MappingProxyType({}),
) -> Linked:
    """Link the program whose modules lie in these folders.

    heads, exports, known, files: see `program.Program`. roots: globals ("module:name") that others
    ask for; public: those that keep their names where they are needed. circles: see
    `unused.drop`; told: see `texts.take_out`. names: in the firmware's ROM. seldom:
    modules whose functions are called so seldom that a call may take a piece of heap. others:
    modules that run beside the program, and aren't linked (beside.py); of one that nobody has, what
    is asked of it. Raises LinkError.
    """
    given = dict(exports or {})
    program = Program(folders, heads, known, given, others, files)
    beside = Beside(program, others, given)
    roots = {*roots, *beside.roots}
    constants.inline(program)
    unused.drop(program, roots, circles, beside.asked)
    direct.ask(program)
    layers.merge(program, roots)
    rom = firmware_names() if names is None else frozenset(names)
    kept = kept_attributes(program, public) | beside.names
    members.tell_apart(program, kept)
    receivers.tell_apart(program, kept, rom | beside.names)
    shortening.shorten(program, rom | roots | beside.names)
    inlining.inline(program, rom | roots | beside.names, seldom)
    unrolling.unroll(program)
    unused.drop(program, roots, circles, beside.asked)
    errors, raised = texts.take_out(program, told)
    members.share(program)
    places.share(program)
    found = Names(program, rom, public, beside.names)
    sources = writing.write(program, found)
    checking.check(sources)
    sources = {name: direct.with_builtins(source) for name, source in sources.items()}
    found_origins = {
        piece.name: origins.of(program.statements(piece))
        for piece in program.pieces
        if piece.name in sources
    }
    return Linked(sources, errors, raised, found_origins, beside.written(found))
