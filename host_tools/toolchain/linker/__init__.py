"""Makes a MicroPython program of many modules small: a linker.

    linked = link(folder, {"main": ["main"]})
    linked.sources["main"]    # what goes to mpy-cross

Modules become one, constants their values; what nobody asks for is left out, and what needs no
name of its own gets one that the firmware has anyway. The program does the same, in less of a
board's heap. What is asked for by a text (`getattr`) keeps its name.

A method stays if any remaining code reads an attribute of its name. That doesn't include
`self.name` in an unrelated class, attributes of built-in modules, or what firmware/namesakes.py
declares. Built-in modules get the prefix `u`, or each import would search the file system.

Rules for firmware code:

- File names must be distinct within raft/ and within board/, because their subpackages would cost
  heap and are dropped. A new module of raft/ goes into firmware/package.json. When you move one,
  also search the tables of raft/loader.py and toolchain/firmware/ for its name.
- Import types under `if TYPE_CHECKING:` and quote them; the linker drops both. Shared aliases are
  in raft/_hints.pyi, and the protocols of nodes in each package's `__init__.py`.
- MicroPython runs scheduled callbacks at jumps. After mpy/peephole.py has shortened the bytecode,
  one may therefore run between any two instructions.
- Import firmware modules with `from`, and don't assign to their attributes.
- Define a flag that the linker is to know in `raft/interpreter.py`. The linker evaluates `and`,
  `or` and `not` on such flags, and drops the branches that can't run.
- An attribute that only ever gets one constant is replaced by it. So a flag before the only other
  assignment also drops the branches that test the attribute.
- A module imported only inside functions stays separate, and the loader can unload it. Its
  functions are never inlined into resident code, and what only such modules call is copied into
  each. That needs a method name that neither another class nor the ROM has.
- Such a module must load in pieces of at most 256 bytes: short functions, at most 27 globals, and
  about 110 names (2 bytes each, and 4 for each constant).
  `tests/boards/on_boards/test_fragmented.py` checks that.
- The core's parts are merged into their owners, so use one only as `owner.part.member`. The names
  of the parts and of the aliases of `Message` must be no other class's attributes. Which of the
  core's methods are loaded on demand stands in toolchain/firmware/core_layout.py.
- A module that loads another one, and is then imported again, calls `keep` first, or there would be
  two copies of it.
- `getattr` with a computed name preserves every attribute named by any string or keyword in the
  firmware. Use `delattr` with a computed name only on modules: it preserves nothing.
- To free a method after the start, list it in `raft/loader.py`. The linker replaces `free_code` by
  assignments of `None`, and refuses an on-demand module that calls a freed function or constructor.
  Any other late call fails in the simulator, which frees the same code.
- Call a constructor again as `Class.__init__(thing)`. `thing.__init__()` may reach any class, so
  fewer methods are inlined.
- Use `getattr` with a literal name for an attribute of a module that isn't linked.
- Ask for an attribute that an object may lack with `hasattr` or `getattr`. Attributes of different
  classes share names, so reading a missing one may not raise `AttributeError`.
- Await the API's `get`, `set`, `add` and `update` where you call them, and iterate over a shared
  dict without `keys`, `values` or `items`. Other calls of these names count as those of built-in
  types.
- Add each new API method to `PARTS` in `host_tools/toolchain/firmware/features.py`, and to the
  types in `raft/__init__.pyi` or `raft/_types.pyi`.
"""

from collections.abc import Collection, Container, Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from host_tools.toolchain.linker import emit, lost_members, origins, verify
from host_tools.toolchain.linker.origins import Origin
from host_tools.toolchain.linker.parser import LinkError
from host_tools.toolchain.linker.passes import (
    aliases,
    comprehensions,
    constants,
    dead_code,
    devirtualize,
    direct_imports,
    embed,
    error_codes,
    error_texts,
    fixed_attributes,
    flatten,
    loop_imports,
    overlays,
    private_names,
    shared_names,
    slots,
)
from host_tools.toolchain.linker.passes.calls import (
    defaults,
    inline,
    inline_expr,
    inline_small,
    relocate,
    tail_calls,
)
from host_tools.toolchain.linker.passes.externals import Outside, export
from host_tools.toolchain.linker.passes.mangle import Names, kept_attributes, without_keywords
from host_tools.toolchain.linker.passes.references import Namesakes
from host_tools.toolchain.linker.program import Program

__all__ = ["Layout", "LinkError", "Linked", "Outside", "firmware_names", "link"]

MICROPYTHON = {
    "sys.implementation.name": "micropython",
    "IS_CPYTHON": False,
    "IS_CLIENT": False,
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


@dataclass(frozen=True)
class Layout:
    """How code that is written for its readers is laid out for a small heap.

    alias: see aliases.py. owners: see embed.py. overlays, keep: see overlays.py.
    """

    alias: str
    owners: Collection[str]
    overlays: overlays.Table
    keep: str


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
    layout: Layout | None = None,
    mistakes: str = "",
    own_names: Iterable[str] = (),
) -> Linked:
    """Link the program whose modules lie in these folders.

    heads, exports, known, joining: see `program.Program`. roots: globals ("module:name") that
    others ask for; public: those that keep their names where they are needed. namesakes: see
    references.py. told: modules whose errors keep their texts. names: in the firmware's ROM.
    seldom: modules, and methods ("Class.name"), whose calls may take a piece of heap.
    outside: what code that isn't linked uses of it. at_start: see `relocate.relocate`.
    freed, on_demand: see `program.Program`. mistakes: see error_texts.py.
    own_names: attributes in the ROM that the program reads only of its own objects.
    Raises LinkError.
    """
    outside = outside or Outside()
    program = Program(
        folders, heads, known, dict(exports or {}), outside.imports, joining, freed, on_demand
    )
    roots = {*roots, *map(program.symbol, outside.roots)}
    asked = outside.attributes
    if layout:
        aliases.resolve(program, layout.alias)
        embed.embed(program, layout.owners)
        overlays.split(program, layout.overlays, layout.keep)
    error_codes.keep(program, told)
    named_texts = error_texts.named(program)
    constants.inline(program)
    rom = firmware_names() if names is None else frozenset(names)
    namesakes = namesakes or {}
    lost_members.check_namesakes(program, namesakes)
    dead_code.drop(program, roots, namesakes, asked)
    foreign = rom.difference(own_names) | asked
    while fixed_attributes.replace(program, foreign | kept_attributes(program, public)):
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
    error_texts.shrink(program, mistakes, named_texts)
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
