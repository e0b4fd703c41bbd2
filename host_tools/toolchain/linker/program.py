"""A program of several modules, and which of them are loaded together."""

import ast
from collections import defaultdict
from collections.abc import Callable, Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache
from itertools import chain, count
from pathlib import Path
from typing import Any, TypeVar, cast

from host_tools.toolchain.linker import freeing, origins, parser
from host_tools.toolchain.linker.parser import LinkError
from host_tools.toolchain.linker.scopes import Binder, Function, Imports
from host_tools.toolchain.linker.traversal import STATEMENTS, Node, walk

Fact = TypeVar("Fact")


@dataclass
class Module:
    """One module of the program. tree: bound (scopes.py)."""

    name: str
    tree: ast.Module
    binder: Binder
    _index: defaultdict[type, list[Any]] = field(default_factory=lambda: defaultdict(list))
    _facts: dict[object, object] = field(default_factory=dict)

    def nodes(self, cls: type[Node]) -> Sequence[Node]:
        """Its nodes of exactly that class, or all for `ast.AST`, in the order of `walk`."""
        index = self._index
        if not index:
            index[ast.AST] = walk(self.tree)
            for node in index[ast.AST]:
                index[type(node)].append(node)
        return index[cls]

    def changed(self) -> None:
        """A pass must call this after it adds, moves or removes a node."""
        self._index.clear()
        self._facts.clear()

    def functions(self) -> list[Function]:
        return [node for node in walk(self.tree, STATEMENTS) if isinstance(node, Function)]


@dataclass
class Piece:
    """Modules that become one, of that name. is_lazy: loaded when a function asks for it."""

    name: str
    modules: list[str] = field(default_factory=list)
    is_lazy: bool = False


class Program:
    """What is reached from some modules that lie in these folders.

    heads: of each piece that is loaded at the start, in that order, its name, and modules that it
    has beside what they import. Whatever is only imported within functions is a piece of its own.
    known: see `parser.read`. exports: see `scopes.Imports`. imported: modules that others import.
    joining: modules that become part of the first lazy piece that imports them.
    freed: the tables of freeing.py. on_demand: modules that may not call what those list.
    Raises LinkError.
    """

    def __init__(
        self,
        folders: Sequence[Path],
        heads: Mapping[str, Sequence[str]],
        known: Mapping[str, object],
        exports: dict[tuple[str, str], str],
        imported: Iterable[str],
        joining: Container[str] = (),
        freed: Mapping[str, str] | None = None,
        on_demand: Iterable[str] = (),
    ) -> None:
        self.symbol = cache(self._symbol)
        self._path = cache(self._find)
        self._joining = joining
        self._folders = folders
        self._known = known
        self._exports = exports
        self._trees: dict[str, ast.Module] = {}
        self._found_numbers: dict[str, set[str]] = {}
        self._asked_for_numbers: list[str] = []
        self.objects: set[str] = set()  # modules that are used as such
        self.numbers = count()  # for the names of globals that passes add
        self.pieces: list[Piece] = []
        self.home: dict[str, int] = {}  # module -> its piece
        self._reserved = {module: name for name, modules in heads.items() for module in modules}
        for name, modules in heads.items():
            self._add_piece(Piece(name), modules)
        for module in sorted(imported):
            self._take_alone(module)
        self._add_lazy()
        if freed:
            self._free(freed, on_demand)
        self.modules = {name: self._bound(name) for piece in self.pieces for name in piece.modules}
        # Nested functions assign to these local variables.
        self.shared = {name for node in self.nodes(ast.Nonlocal) for name in node.names}

    def nodes(self, cls: type[Node]) -> Iterator[Node]:
        """`Module.nodes` of all modules."""
        return chain.from_iterable(module.nodes(cls) for module in self.modules.values())

    def changed(self, modules: Iterable[str]) -> None:
        """See `Module.changed`."""
        for name in modules:
            self.modules[name].changed()

    def renamed(self) -> None:
        """A pass must call this after it renames anything in an unchanged module."""
        for module in self.modules.values():
            module._facts.clear()

    def fact(self, find: Callable[["Program", Module], Fact], module: Module) -> Fact:
        """The result of `find`, which is kept until the module changes or anything is renamed."""
        if find not in module._facts:
            module._facts[find] = find(self, module)
        return cast(Fact, module._facts[find])

    def add_lazy_module(self, name: str) -> Module:
        """An empty module, as a piece of its own that functions import."""
        self._trees[name] = ast.Module([], [])
        self._add_piece(Piece(name, is_lazy=True), [name])
        self.modules[name] = self._bound(name)
        return self.modules[name]

    def _free(self, tables: Mapping[str, str], on_demand: Iterable[str]) -> None:
        pieces = {name: p.name for p in self.pieces if not p.is_lazy for name in p.modules}
        freed: set[str] = set()
        for module in self.home:
            expander = freeing.Expander(tables, module, pieces)
            expander.visit(self._tree(module))
            freed |= expander.freed
        for module in sorted(self.home.keys() & on_demand):
            freeing.refuse_calls(module, self._tree(module), freed)

    def is_ours(self, module: str) -> bool:
        return self._path(module) is not None

    def _find(self, module: str) -> Path | None:
        for folder in self._folders:
            path = folder.joinpath(*module.split("."))
            for file in (path.with_suffix(".py"), path / "__init__.py"):
                if module and file.is_file():
                    return file
        return None

    def _read(self, path: Path, module: str) -> ast.Module:
        tree = parser.read(path, module, self._known)
        place = module.replace(".", "/") + "/__init__" * (path.stem == "__init__")
        origins.note(tree, f"{place}.py")
        return tree

    def _tree(self, module: str) -> ast.Module:
        if module not in self._trees:
            path = self._path(module)
            if path is None:
                raise LinkError(f"there is no module {module} in {self._folders}")
            self._trees[module] = self._read(path, module)
        return self._trees[module]

    # Which modules are loaded together

    def _add_piece(self, piece: Piece, modules: Sequence[str]) -> None:
        self.pieces.append(piece)
        for module in modules:
            self._take(module, piece)

    def _take(self, module: str, piece: Piece) -> None:
        """Add a module to a piece, behind all that it imports and no other piece has."""
        if module in self.home or self._reserved.get(module, piece.name) != piece.name:
            return
        self.home[module] = self.pieces.index(piece)
        for wanted in self._wanted(self._tree(module).body):
            self._take(wanted, piece)
        piece.modules.append(module)

    def _add_lazy(self) -> None:
        """Pieces for what is imported within functions alone, until nothing new is found."""
        done: set[str] = set()
        while waiting := [module for module in self.home if module not in done]:
            for module in waiting:
                done.add(module)
                for wanted in self._wanted(walk(self._tree(module), STATEMENTS)):
                    if wanted not in self.home:
                        self._take_alone(wanted)
            for module in self._asked_for_numbers:
                self._take_alone(module)

    def _take_alone(self, module: str) -> None:
        if module in self.home:
            return
        # What it imports gets pieces of their own: another lazy one may want the same.
        for wanted in self._wanted(self._tree(module).body):
            if wanted not in self.home and wanted not in self._joining:
                self._take_alone(wanted)
        if module not in self.home:
            self._add_piece(Piece(module, is_lazy=True), [module])

    def _wanted(self, nodes: Sequence[ast.AST]) -> Iterator[str]:
        """The modules of the program that these statements import."""
        for node in nodes:
            if not isinstance(node, ast.ImportFrom) or not self.is_ours(node.module or ""):
                continue
            for alias in node.names:
                inner = f"{node.module}.{alias.name}"
                exported = self._exports.get((node.module or "", alias.name))
                if alias.name in self._numbers(node.module or ""):
                    self._asked_for_numbers.append(node.module or "")
                    continue  # its value will stand there
                if exported:
                    yield exported.partition(":")[0]
                else:
                    yield inner if self.is_ours(inner) else node.module or ""

    def _numbers(self, module: str) -> set[str]:
        """The globals of a module that are numbers, as far as can be seen there."""
        if module not in self._found_numbers:
            self._found_numbers[module] = {
                target.id
                for node in self._tree(module).body
                if isinstance(node, ast.Assign) and _is_number(node.value)
                for target in node.targets
                if isinstance(target, ast.Name)
            }
        return self._found_numbers[module]

    def is_there(self, module: str, other: str) -> bool:
        """Whether the one has been loaded whenever the other runs."""
        home, own = self.home[module], self.home[other]
        return home == own or home < own and not self.pieces[home].is_lazy

    def _bound(self, name: str) -> Module:
        def is_there(module: str) -> bool:
            return self.is_there(module, name)

        imports = Imports(self.is_ours, self._exports, is_there, self.objects)
        binder = Binder(name, imports)
        tree = self._tree(name)
        binder.bind(tree)
        return Module(name, tree, binder)

    def statements(self, piece: Piece) -> list[ast.stmt]:
        return [node for module in piece.modules for node in self.modules[module].tree.body]

    def _symbol(self, text: str) -> str:
        """The "module:name" that defines what another module has imported under that one."""
        while not text.startswith(":"):
            module, _, name = text.partition(":")
            other = (
                self.modules[module].binder.aliases.get(name) if module in self.modules else None
            )
            if not isinstance(other, str):
                break
            text = other
        return text


def _is_number(node: ast.expr) -> bool:
    parts = ast.BinOp | ast.UnaryOp | ast.operator | ast.unaryop
    return all(
        isinstance(part, parts) or isinstance(part, ast.Constant) and isinstance(part.value, int)
        for part in walk(node)
    )
