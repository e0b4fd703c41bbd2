"""Gives each start of a board its own modules, as if it had an interpreter to itself."""

import __future__

import ast
import builtins
import compileall
import importlib
import importlib.util
import marshal
import os
import sys
from collections.abc import Callable, Container, Hashable, Mapping, Sequence
from functools import cache
from importlib.machinery import SourceFileLoader
from pathlib import Path
from types import CodeType, ModuleType
from typing import Any

from host_tools import syntax
from host_tools.folders import FIRMWARE
from host_tools.simulation import instrument
from host_tools.virtual.hardware.modules import MISSING_MODULES, missing_module

FIRMWARE_PACKAGES = ("raft", "board")
TURN = instrument.TURN


class Importer:
    """Loads the firmware and the board's own files; other modules are the host's.

    stand_ins: by name, what makes a module in place of the host's. locate: gives the host's
    file for a path on the board. firmware: the folder of the sources, by the entry of `sys.path`
    that a board would find them in. edit: may change the text of a module before it is compiled.
    on_load: gets each module that was loaded from a file. owner: see `_copy`.
    modules, path, builtins: the board's `sys.modules`, `sys.path` and built-in names.
    """

    def __init__(
        self,
        stand_ins: Mapping[str, Callable[[], Any]],
        locate: Callable[[str], Path],
        firmware: Mapping[str, Path],
        edit: Callable[[str, str], str],
        on_load: Callable[[ModuleType], None],
        owner: Hashable,
    ) -> None:
        self.modules: dict[str, Any] = {}
        self.path = ["", "/lib"]
        self.builtins = {**vars(builtins), "__import__": self.import_}
        self.main = ""  # the module that runs as `__main__`
        self.on_main: Callable[[], None] | None = None  # called before it does
        self.fakes: list[Path] = []  # folders of the host, which go before the board's own
        self.has_probes = False  # whether the app calls the functions of instrument.py
        self.files_with_values: Container[str] = ()  # Only these call its VALUE.
        self.ignores_annotations = False  # in the app, as MicroPython does
        self._stand_ins = stand_ins
        self._locate = locate
        self._firmware = firmware
        self._edit = edit
        self._on_load = on_load
        self._owner = owner

    def import_(
        self,
        name: str,
        globals: Mapping[str, Any] | None = None,
        locals: object = None,
        fromlist: Sequence[str] | None = (),
        level: int = 0,
    ) -> Any:
        """As `__import__`."""
        if level:
            package = (globals or {}).get("__package__")
            name = importlib.util.resolve_name("." * level + name, package)
        module = self._module(name)
        if not fromlist:
            return self._module(name.partition(".")[0])
        for inner in fromlist:
            if inner not in vars(module) and self._find(f"{name}.{inner}", module):
                self._module(f"{name}.{inner}")
        return module

    def module(self, name: str) -> Any:
        """For the host, which names the firmware's modules as its own version has them."""
        return self._module(self.in_this_version(name))

    def in_this_version(self, name: str) -> str:
        """A board may run another version, which has the same file of raft/ in another folder."""
        if not name.startswith("raft."):
            return name
        return _names_by_file(self._module("raft").__path__).get(name.rpartition(".")[2], name)

    def _module(self, name: str) -> Any:
        if name not in self.modules:
            self._load(name)
        return self.modules[name]

    def run(self, file: Path, name: str, variables: dict[str, Any]) -> None:
        """Run the file with those globals. name: of its module."""
        variables["__builtins__"] = self.builtins
        is_firmware = name.partition(".")[0] in FIRMWARE_PACKAGES
        text = _firmware_text(file) if is_firmware else file.read_text("utf-8-sig", "replace")
        shown = str(file) if is_firmware else variables.get("__file__", file.name)
        is_app = not is_firmware and shown.startswith("/apps/")
        flags = __future__.annotations.compiler_flag * (is_app and self.ignores_annotations)
        text = self._edit(name, text)
        probes = self.has_probes and is_app, shown in self.files_with_values
        code = _compiled(text, shown, not is_firmware, *probes, flags)
        exec(_copy(self._owner, shown, code) if is_firmware else code, variables)

    def is_of_host(self, name: str) -> bool:
        """Whether only the host can have the top-level module of that name."""
        names = {name, name.removeprefix("u")}
        return not (names & {*self._stand_ins, *MISSING_MODULES} or self._find(name, None))

    def _load(self, name: str) -> None:
        package, _, own = name.rpartition(".")
        parent = self._module(package) if package else None
        if name in self.modules:  # the package has imported it
            return
        if name in self._stand_ins:
            self.modules[name] = self._stand_ins[name]()
        elif found := self._find(name, parent):
            module = self._execute(name, *found)
            if parent:
                setattr(parent, own, module)
        elif name[0] == "u" and not package and _is_aliased(name[1:], self._stand_ins):
            self.modules[name] = self._module(name[1:])
        elif name.partition(".")[0] in (*FIRMWARE_PACKAGES, "apps"):
            raise ModuleNotFoundError(f"no module named {name!r}", name=name)
        elif name in MISSING_MODULES:
            raise missing_module(name)
        else:
            self.modules[name] = importlib.import_module(name)

    def _find(self, name: str, parent: Any) -> tuple[Path, str | Path] | None:
        """The host's path without ".py", and the same as `__path__` has it: a text on the board."""
        own = name.rpartition(".")[2]
        folders: list[str | Path]
        if parent:
            inside = vars(parent).get("__path__")
            folders = [inside] if isinstance(inside, str | Path) else []
        elif own in FIRMWARE_PACKAGES:
            folders = [self._firmware[entry] for entry in self.path if entry in self._firmware]
        else:
            folders = [*self.fakes, *self.path]
        look_in = _in_firmware if name.partition(".")[0] in FIRMWARE_PACKAGES else _in_folder
        for folder in folders:
            if isinstance(folder, Path):
                if found := look_in(folder, own):
                    return found, found
            elif _is_module(found := self._locate(f"{folder or '.'}/{own}")):
                return found, "/" + found.relative_to(self._locate("/")).as_posix()
        return None

    def _execute(self, name: str, stem: Path, shown: str | Path) -> ModuleType:
        module = self.modules[name] = ModuleType(name)
        variables = vars(module)
        is_firmware = name.partition(".")[0] in FIRMWARE_PACKAGES
        is_package, file = (_firmware_file if is_firmware else _file)(stem)
        variables["__package__"] = name if is_package else name.rpartition(".")[0]
        variables["__file__"] = f"{shown}/__init__.py" if is_package else f"{shown}.py"
        if is_package:
            variables["__path__"] = shown
        if name == self.main:
            variables["__name__"] = "__main__"
        try:
            if name == self.main and self.on_main:
                self.on_main()
            if file:
                self.run(file, name, variables)
        except BaseException:
            self.modules.pop(name, None)
            raise
        self._on_load(module)
        return module


def write_bytecode() -> None:
    """Update the firmware's bytecode files, for a process that won't be allowed to write them."""
    if not sys.dont_write_bytecode and os.access(FIRMWARE, os.W_OK):
        for package in FIRMWARE_PACKAGES:
            compileall.compile_dir(FIRMWARE / package, quiet=2)


def _is_module(stem: Path) -> bool:
    """Capitals count, as on a board: Windows and macOS would take node.py for `raft.Node`."""
    found = stem if stem.is_dir() else stem.with_name(f"{stem.name}.py")
    return found.exists() and found.name in os.listdir(found.parent)


def _is_aliased(name: str, stand_ins: Mapping[str, object]) -> bool:
    """Whether MicroPython also has that module with a `u` before its name."""
    others = "array binascii collections errno hashlib heapq io json re struct"
    return name in stand_ins or name in others.split()


def _in_folder(folder: Path, name: str) -> Path | None:
    return folder / name if _is_module(folder / name) else None


def _file(stem: Path) -> tuple[bool, Path | None]:
    """Whether that module is a package, and its source; a package may have none."""
    if not stem.is_dir():
        return False, stem.with_name(f"{stem.name}.py")
    return True, file if (file := stem / "__init__.py").exists() else None


_in_firmware, _firmware_file = cache(_in_folder), cache(_file)


@cache
def _names_by_file(package: Path) -> dict[str, str]:
    files = [file.relative_to(package.parent) for file in package.rglob("*.py")]
    return {file.stem: ".".join(file.with_suffix("").parts) for file in files}


@cache
def _firmware_text(file: Path) -> str:
    return file.read_text("utf-8")


@cache
def _copy(owner: Hashable, file: str, code: CodeType) -> CodeType:
    """That owner's own copy of a file's code, so that boards which run side by side share no code.

    CPython specializes each instruction for the class and the globals that it meets, and each board
    has its own. Shared code would lose those specializations whenever another board runs it.
    """
    copy: CodeType = marshal.loads(marshal.dumps(code))
    return copy


@cache
def _compiled(
    text: str, file: str, counts_turns: bool, has_probes: bool, has_values: bool, flags: int
) -> CodeType:
    if not counts_turns:
        is_shipped = Path(file).is_relative_to(FIRMWARE) and text == _firmware_text(Path(file))
        cached = SourceFileLoader(file, file).get_code(file) if is_shipped else None
        return cached or compile(text, file, "exec")
    tree = syntax.parse(text, file)
    if has_probes:
        instrument.add_probes(tree, file, has_values)
    instrument.add_turns(tree)
    code: CodeType = compile(ast.fix_missing_locations(tree), file, "exec", flags)
    return code
