"""Makes a MicroPython program of many modules small: a linker.

    linked = link(folder, {"main": ["main"]})
    linked.sources["main"]    # what goes to mpy-cross

Modules become one, constants their values; what nobody asks for is left out, and what needs no
name of its own gets one that the firmware has anyway. The program does the same, in less of a
board's heap. What is asked for by a text (`getattr`) keeps its name.
"""

from collections.abc import Collection, Container, Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from host_tools.toolchain.linker import emit, lost_members, origins, verify
from host_tools.toolchain.linker.origins import Origin
from host_tools.toolchain.linker.parser import LinkError
from host_tools.toolchain.linker.passes import (
    comprehensions,
    constants,
    dead_code,
    defaults,
    devirtualize,
    direct_imports,
    error_codes,
    flatten,
    inline,
    inline_expr,
    inline_small,
    loop_imports,
    private_names,
    relocate,
    shared_names,
    slots,
    tail_calls,
)
from host_tools.toolchain.linker.passes.externals import Outside, export
from host_tools.toolchain.linker.passes.mangle import Names, kept_attributes, without_keywords
from host_tools.toolchain.linker.passes.references import Namesakes
from host_tools.toolchain.linker.program import Program

__all__ = ["LinkError", "Linked", "Outside", "firmware_names", "link"]

MICROPYTHON = {
    "sys.implementation.name": "micropython",
    "IS_CPYTHON": False,
    "IS_CLIENT": False,
    "CHECKS_DRIVER": False,
    "TYPE_CHECKING": False,
}


@dataclass(frozen=True)
class Linked:
    """sources: of each piece, by its name. texts: of errors, by their numbers; raised:
    the exception ("module:name") that has said it first. origins: of the functions and classes of
    each piece, in the order of `origins.definitions`. positional: the functions that are never
    called with a keyword."""

    sources: Mapping[str, str]
    texts: Sequence[str]
    raised: Sequence[str]
    origins: Mapping[str, Sequence[Origin]]
    positional: frozenset[Origin]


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
    namesakes: Namesakes | None = None,
    told: Container[str] = (),
    exports: Mapping[tuple[str, str], str] | None = None,
    known: Mapping[str, object] = MICROPYTHON,
    names: Iterable[str] | None = None,
    seldom: Container[str] = (),
    outside: Outside | None = None,
    joining: Container[str] = (),
    at_start: Container[str] = (),
    freed: Mapping[str, str] | None = None,
    on_demand: Iterable[str] = (),
) -> Linked:
    """Link the program whose modules lie in these folders.

    heads, exports, known, joining: see `program.Program`. roots: globals ("module:name") that
    others ask for; public: those that keep their names where they are needed. namesakes: see
    references.py. told: modules whose errors keep their texts. names: in the firmware's ROM.
    seldom: modules, and methods ("Class.name"), whose calls may take a piece of heap.
    outside: what code that isn't linked uses of it. at_start: see `relocate.relocate`.
    freed, on_demand: see `program.Program`. Raises LinkError.
    """
    outside = outside or Outside()
    program = Program(
        folders, heads, known, dict(exports or {}), outside.imports, joining, freed, on_demand
    )
    roots = {*roots, *map(program.symbol, outside.roots)}
    asked = outside.attributes
    error_codes.keep(program, told)
    constants.inline(program)
    rom = firmware_names() if names is None else frozenset(names)
    namesakes = namesakes or {}
    lost_members.check_namesakes(program, namesakes)
    dead_code.drop(program, roots, namesakes, asked)
    flatten.merge(program, roots)
    kept = kept_attributes(program, public) | asked
    private_names.tell_apart(program, kept)
    devirtualize.tell_apart(program, kept, rom | asked)
    owners = shared_names.owners(program, rom | asked)
    staying = rom | roots | kept
    methods = lost_members.methods(program)
    tail_calls.shorten(program, staying, only_wrappers=True)
    inline_expr.shorten(program, staying)
    # Twice: inlining frees places in the pieces' tables, and gives functions other callers.
    for _ in range(2):
        relocate.relocate(program, staying, at_start)
        inline.inline(program, staying, seldom)
    comprehensions.unroll(program)
    direct_imports.shorten(program)
    inline_small.inline(program, staying, seldom)
    relocate.relocate(program, staying, at_start)
    dead_code.drop(program, roots, {}, asked)  # Inlining has renamed the namesakes' receivers.
    lost_members.check_methods(program, methods)
    defaults.move_to_calls(program, staying)
    errors, raised = error_codes.take_out(program)
    loop_imports.clear(program)
    slots.share(program)
    tail_calls.shorten(program, staying)
    reserved = outside.reserved.union(*outside.imports.values())
    found = Names(program, rom, public, asked, outside.keywords, reserved, owners)
    seen = {*kept, *reserved, *(root.rpartition(":")[2] for root in roots), "__init__", "__call__"}
    positional = frozenset(without_keywords(program, found, seen))
    sources = emit.write(program, found)
    export(outside, program, found, sources)
    verify.check(sources)
    found_origins: dict[str, list[Origin]] = {name: [] for name in sources}
    for piece in program.pieces:
        found_origins[piece.name] = origins.of(program.statements(piece))
    return Linked(sources, errors, raised, found_origins, positional)
