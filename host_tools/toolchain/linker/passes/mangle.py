"""Gives names that the firmware has in its ROM to what has no need of a name of its own.

A name that MicroPython meets first in a program takes some 16 bytes of heap, and the tables of
such names double in size now and then. Those of the firmware cost nothing.
"""

import ast
import builtins
import keyword
from collections import Counter
from collections.abc import Collection, Container, Iterable, Iterator, Mapping
from functools import partial

from host_tools.toolchain.linker import origins
from host_tools.toolchain.linker.candidates import called_by_position
from host_tools.toolchain.linker.passes import private_names
from host_tools.toolchain.linker.passes.dead_code import ASKING, CHANGING, asked_by_text, texts
from host_tools.toolchain.linker.program import Piece, Program
from host_tools.toolchain.linker.scopes import Function
from host_tools.toolchain.linker.traversal import walk

ARGUMENTS = 16  # names for arguments, which all functions share
BUILTINS = frozenset(
    (
        "Exception", "MemoryError", "OSError", "RuntimeError", "ValueError", "abs", "bool",
        "bytearray", "getattr", "hasattr", "int", "isinstance", "len", "max", "memoryview", "min",
        "sorted", "str", "type",
    )
)  # fmt: skip

# What MicroPython itself asks objects of any class for (py/runtime.c, py/stream.c, extmod/asyncio)
ASKED_FOR = frozenset(
    (
        "append", "args", "close", "errno", "ioctl", "pend_throw", "read", "readinto", "readline",
        "send", "throw", "value", "write",
    )
)  # fmt: skip


class Names:
    """New names. rom: those of the firmware. public: globals ("module:name") that keep theirs.
    asked, keywords, reserved: see `externals.Outside`. owners: see `shared_names.owners`.

    attributes: old -> new; globals: "module:name" -> new; arguments: by their place, those that
    are never given by name.
    """

    def __init__(
        self,
        program: Program,
        rom: Iterable[str],
        public: Container[str],
        asked: Collection[str],
        keywords: Collection[str],
        reserved: Collection[str],
        owners: Mapping[str, set[str]],
    ) -> None:
        self._program = program
        found = _Found(program)
        rom = set(rom)
        taken = found.all() | set(dir(builtins)) | ASKED_FOR | {*asked, *keywords, *reserved}
        free = _free(rom, taken | {"const"})  # MicroPython's parser evaluates `x = const(...)`
        self.keywords = found.keywords | set(keywords)
        self._in_classes = found.in_classes
        self.attributes: dict[str, str] = {}
        kept = rom | kept_attributes(program, public) | set(asked)
        for name, _ in found.attributes.most_common():
            is_own = (
                name in found.own or private_names.APART in name
            )  # of a class that was left out
            if name in kept or not is_own or name.startswith("__"):
                self.attributes[name] = name
        # The globals of a module that is used as an object are attributes too.
        parts = (symbol.partition(":") for symbol in found.globals)
        of_modules = {name for module, _, name in parts if module in program.objects}
        owners = {name: owners[name] for name in owners.keys() - of_modules}
        waiting = [
            name for name, _ in found.attributes.most_common() if name not in self.attributes
        ]
        numbers = _numbered(waiting, owners)
        # Behind those that arguments get too come names of builtins that the code has in any case.
        used = {*found.attributes, *found.in_classes, *kept_attributes(program, public), *asked}
        borrowed = sorted(BUILTINS & rom & found.variables() - used - set(reserved))
        new: dict[int, str] = {}
        are_globals = {numbers[name] for name in of_modules & numbers.keys()}
        for number in sorted(set(numbers.values())):
            may_borrow = borrowed and number >= ARGUMENTS and number not in are_globals
            new[number] = borrowed.pop() if may_borrow else next(filter(may_name_attribute, free))
        self.attributes |= {name: new[number] for name, number in numbers.items()}
        # Attributes, arguments and globals are looked for in different places: what isn't read in
        # the body of a class may be called like an attribute.
        self.globals: dict[str, str] = {}
        shared = [name for name in new.values() if name not in BUILTINS]
        self.arguments, shared = shared[:ARGUMENTS], shared[ARGUMENTS:]
        unusable = found.variables() | self.keywords | {*dir(builtins), *reserved, "const"}
        usable = {*shared, *(name for name in rom - unusable if name.islower() and name[0] != "_")}
        told = exceptions(program)  # which people read
        for symbol, _ in found.globals.most_common():
            module, _, name = symbol.partition(":")
            if symbol in public or symbol in told:
                self.globals[symbol] = name
            elif module in program.objects:
                self.globals[symbol] = self.attributes.get(name) or next(free)
            elif symbol in found.in_classes:
                self.globals[symbol] = next(free)
        self._name_globals(found, usable - set(self.arguments), free)

    def _name_globals(self, found: "_Found", usable: set[str], free: Iterator[str]) -> None:
        """Name the remaining globals like the attributes that their pieces use most.

        Such a name takes no further place in a piece's table, and often one byte instead of two.
        Two globals may have one name unless a piece has both among its own globals.
        """
        pieces = [_Piece(self._program, piece, self.attributes) for piece in self._program.pieces]
        for piece in pieces:
            piece.taken = {self.globals[symbol] for symbol in piece.bound & self.globals.keys()}
        resident = sum((piece.globals for piece in pieces if not piece.is_lazy), Counter[str]())
        waiting = [symbol for symbol in found.globals if symbol not in self.globals]
        for symbol in sorted(waiting, key=lambda one: (-resident[one], -found.globals[one])):
            users = [piece for piece in pieces if symbol in piece.globals]
            owners = [piece for piece in users if symbol in piece.bound]
            names = usable & set().union(*(piece.uses for piece in users))
            names = names.difference(*(piece.taken for piece in owners))
            name = max(sorted(names), key=partial(_worth, users), default="") or next(free)
            self.globals[symbol] = name
            usable.add(name)
            for piece in users:
                piece.uses[name] += piece.globals[symbol]
            for piece in owners:
                piece.taken.add(name)

    def _argument(self, place: int) -> str:
        """Of more arguments than `ARGUMENTS` in functions within functions, each has a new one."""
        return self.arguments[place] if place < len(self.arguments) else f"argument{place}__"

    def of(self, name: str) -> str:
        """The new name for one that `binding` has written."""
        if name.startswith("%"):
            _, place, own = name.split("%")
            if own in self.keywords:
                return own
            return f"argument{place}__" if name in self._in_classes else self._argument(int(place))
        if name.startswith("."):
            return self.attributes[name[1:]]
        if name.startswith(":"):
            return name.rpartition(".")[2].lstrip(":")
        if ":" in name:
            symbol = self._program.symbol(name)
            return self.of(symbol) if symbol.startswith(":") else self.globals[symbol]
        return name


class _Piece:
    """globals: how often it names each. bound: those that it doesn't only import into a variable.

    uses: how often it has each new name. taken: the new names of `bound`.
    """

    def __init__(self, program: Program, piece: Piece, attributes: Mapping[str, str]) -> None:
        found = _Found(program, piece.modules)
        self.is_lazy = piece.is_lazy
        self.globals = found.globals
        self.bound = set(found.globals - found.imported)
        self.taken: set[str] = set()
        self.uses: Counter[str] = Counter()
        for name, count in found.attributes.items():
            self.uses[attributes[name]] += count


def _worth(pieces: Iterable[_Piece], name: str) -> tuple[int, int, int, int]:
    """Of giving that name to a global of these pieces. Those that stay in the heap count first."""
    resident = [piece.uses[name] for piece in pieces if not piece.is_lazy]
    lazy = [piece.uses[name] for piece in pieces if piece.is_lazy]
    return sum(map(bool, resident)), min(resident, default=0), sum(map(bool, lazy)), sum(lazy)


class _Found:
    """What a program names, and how often. modules: only these."""

    def __init__(self, program: Program, modules: Collection[str] = ()) -> None:
        self._program = program
        self.attributes: Counter[str] = Counter()
        self.own: set[str] = set()  # of these, what its own objects have
        self.globals: Counter[str] = Counter()
        self.imported: Counter[str] = Counter()  # of these, under another name
        self.keywords: set[str] = set()
        self.in_classes: set[str] = set()  # globals and arguments that a class body reads
        self._others: set[str] = set()
        self._texts: set[str] = set()
        self._hands_on_words = False
        for module in modules or program.modules:
            for node in program.modules[module].nodes(ast.AST):
                self._look_at(node)
        if self._hands_on_words:
            self.keywords |= self._texts  # one of them may be given by `**`

    def _look_at(self, node: ast.AST) -> None:
        if isinstance(node, ast.Name):
            self._name(node.id)
        elif isinstance(node, ast.Attribute):
            self.attributes[node.attr] += 1
            if isinstance(node.ctx, ast.Store):
                self.own.add(node.attr)
        elif isinstance(node, ast.keyword) and node.arg:
            self.keywords.add(node.arg)
        elif isinstance(node, ast.keyword):
            self._hands_on_words = True
        elif isinstance(node, (Function, ast.ClassDef, ast.alias)):
            self._name(node.name)
            if isinstance(node, ast.alias) and node.asname:
                self._name(node.asname)
                if ":" in node.name:
                    self.imported[self._program.symbol(node.name)] += 1
        elif isinstance(node, ast.ExceptHandler) and node.name:
            self._name(node.name)
        elif isinstance(node, ast.Constant) and isinstance(node.value, str):
            self._texts.add(node.value)
        if isinstance(node, ast.ClassDef):
            for statement in node.body:
                parts = [
                    *statement.decorator_list, *statement.args.defaults,
                    *filter(None, statement.args.kw_defaults),
                ] if isinstance(statement, Function) else [statement]  # fmt: skip
                for part in parts:
                    for inner in walk(part):
                        if isinstance(inner, ast.Name):
                            self.in_classes.add(self._program.symbol(inner.id))

    def _name(self, name: str) -> None:
        if name.startswith("."):
            self.attributes[name[1:]] += 1
            self.own.add(name[1:])
        elif ":" in name and not (symbol := self._program.symbol(name)).startswith(":"):
            self.globals[symbol] += 1
        else:
            self._others.add(name.rpartition(".")[2].lstrip(":"))

    def variables(self) -> set[str]:
        return {symbol.partition(":")[2] for symbol in self.globals} | self._others

    def all(self) -> set[str]:
        return self.variables() | set(self.attributes) | self.keywords | self._texts


def may_name_attribute(name: str) -> bool:
    """Whether an attribute may be renamed to that. Apps hardly ever assign such attributes."""
    return name.isupper() or name in BUILTINS or name.startswith("_")


def kept_attributes(program: Program, public: Container[str]) -> set[str]:
    """Names that stay: what a text asks for, and what classes have that are public with all of
    that ("module:Class.*"), and don't mark as their own by a "_".

    A computed name may be any text or keyword. In `delattr` it is taken for a module's attribute.
    """
    found = set(ASKED_FOR)
    words = texts(program) | {node.arg for node in program.nodes(ast.keyword) if node.arg}
    for call in program.nodes(ast.Call):
        deletes = isinstance(call.func, ast.Name) and call.func.id == "delattr"
        found.update(asked_by_text(call, () if deletes else words, ASKING + CHANGING))
    for node in program.nodes(ast.ClassDef):
        if f"{node.name}.*" in public:
            own = private_names.named(node)
            found |= {name for name in own if name[0] != "_" and private_names.APART not in name}
    return found


def without_keywords(
    program: Program, names: Names, seen: Container[str]
) -> Iterator[origins.Origin]:
    """The functions that are never called with a keyword, and so need no names of arguments.

    seen: the names of functions that code outside of the program calls, perhaps wrongly. Nested
    functions are left out for the same reason.
    """
    by_position = called_by_position(program)
    for module in program.modules.values():
        for top in module.tree.body:
            for node in top.body if isinstance(top, ast.ClassDef) else [top]:
                if not isinstance(node, Function) or node.args.kwarg or node.args.kwonlyargs:
                    continue
                origin = origins.of([node])[0]
                is_named = any(names.of(arg.arg) in names.keywords for arg in node.args.args)
                if origin.name.rpartition(".")[2] not in seen:
                    if not is_named or node.name.lstrip(".") in by_position:
                        yield origin


def exceptions(program: Program) -> set[str]:
    """The classes of exceptions, whose names are in tracebacks."""
    nodes = [node for module in program.modules.values() for node in module.tree.body]
    bases = {
        node.name: [program.symbol(base.id) for base in node.bases if isinstance(base, ast.Name)]
        for node in nodes
        if isinstance(node, ast.ClassDef)
    }

    def is_one(name: str) -> bool:
        return is_exception(name) or any(map(is_one, bases.get(name, ())))

    return set(filter(is_one, bases))


def is_exception(name: str) -> bool:
    """Whether that is a builtin one."""
    builtin = getattr(builtins, name, None)
    return isinstance(builtin, type) and issubclass(builtin, BaseException)


def _numbered(names: Iterable[str], owned: Mapping[str, set[str]]) -> dict[str, int]:
    """A number for each name: the lowest that none of its families uses for an earlier one."""
    users: list[set[str]] = []  # by number; empty if it can't be shared
    found = {}
    for name in names:
        families = owned.get(name, set())
        free = (i for i, used in enumerate(users) if families and used and not families & used)
        found[name] = next(free, len(users))
        if found[name] == len(users):
            users.append(set())
        users[found[name]] |= families
    return found


def _free(rom: set[str], taken: Container[str]) -> Iterator[str]:
    """Names for anything: those of the ROM that a program would hardly use first."""
    usable = [
        name
        for name in rom
        if name.isidentifier() and not keyword.iskeyword(name) and name not in taken
        and not name.startswith("_")
    ]  # fmt: skip
    yield from sorted(usable, key=lambda name: (not name.isupper(), name))
    number = 0
    while True:
        number += 1
        yield f"_{number:x}"
