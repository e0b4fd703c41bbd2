"""Follows an app's imports through its folder, in the order in which a board looks for modules."""

from collections.abc import Iterable, Mapping
from functools import cache
from pathlib import Path
from typing import NamedTuple

from host_tools.folders import FIRMWARE
from host_tools.toolchain.apps import app_folder, usage
from host_tools.toolchain.apps.app_folder import APPS, CODE, FIXED, LIB, NODE_IMPORTS, PROJECT
from host_tools.toolchain.apps.libraries import BUILT_IN
from host_tools.toolchain.apps.usage import Import, Need, Usage
from host_tools.toolchain.errors import BuildError
from host_tools.toolchain.mpy import compiler
from host_tools.toolchain.mpy.bytecode import Module

PROCESSORS = {9: "xtensa", 10: "xtensawin", 11: "rv32imc"}  # by their numbers in a .mpy file
# The firmware's modules that apps may import (manual/apps.md)
IMPORTABLE = (
    *PROJECT, "raft.config", "raft.interpreter", "raft.lock", "raft.members", "raft.refusals",
    "raft.requests",
)  # fmt: skip


class Importer(NamedTuple):
    """The file that imports a module, and how surely it needs that."""

    file: str
    need: Need


class Modules:
    """The modules among an app's files, by their paths in its folder. Raises BuildError.

    paths: all that a board may get. compiled, usages: of those that were compiled. loaded: those
    that the main file imports, directly or not. followed: all whose imports were followed.
    firmware, missing, notes: see `app.App`.
    """

    def __init__(self, files: Mapping[str, Path], main: str, machine_code: str) -> None:
        self.compiled: dict[str, bytes] = {}
        self.usages: dict[str, Usage] = {}
        self.followed: dict[str, Need] = {}
        self.firmware: dict[str, set[str]] = {}
        self.missing: dict[str, Importer] = {}
        self.notes: list[str] = []
        self._files = files
        self._main = main
        self._machine_code = machine_code
        self._broken: set[str] = set()
        self._hidden: dict[str, str] = {}  # a module name that the node has -> the app's own file
        code = [path for path in files if path.endswith(CODE)]
        self._folders = _folders(code)
        self.paths = list(filter(self._is_usable, code))
        self._folders = _folders(self.paths)
        self._follow(main, f"{APPS}.{main.removesuffix('.py')}", Need.CERTAIN)
        self.loaded = list(self.followed)
        self.paths = [path for path in self.paths if path not in self._broken]

    def add(self, paths: Iterable[str], may_be_imported: bool) -> None:
        """Compile modules that no import names. may_be_imported: by a name that is computed."""
        for path in paths:
            try:
                self._compile(path)
            except BuildError as e:
                self.notes.append(f"left out, and no import names it: {e}")
                continue
            if may_be_imported and not self._is_app(path):
                name = path.removeprefix(f"{LIB}/").rpartition(".")[0].replace("/", ".")
                self._follow(path, name.removesuffix(".__init__"), Need.OPTIONAL)
            elif not may_be_imported and self._is_app(path):
                del self.compiled[path]

    def _is_app(self, path: str) -> bool:
        return "/" not in path and "from_config" in self.usages[path].read

    def _is_usable(self, path: str) -> bool:
        """Whether a board would import that file; if not, a note says why."""
        if path == self._main:
            return True
        stem = path.rpartition(".")[0]
        top = stem.removeprefix(f"{LIB}/").partition("/")[0]
        why = ""
        if path.endswith(".mpy") and f"{stem}.py" in self._files or stem == "__init__":
            return False  # its source goes first; `apps` itself is the node's package
        if not path.isprintable():
            why = "its name isn't printable"
        elif stem == "boot":
            why = "the node starts the board; rename it, and import it from the app"
            self._hidden[stem] = path
        elif top in FIXED or top in NODE_IMPORTS and not self._extends(top):
            why = f"`import {top}` gives {'the node' if top in PROJECT else 'MicroPython'}'s own"
            path = path[: path.index(top) + len(top) + 1] if f"{top}/" in path else path
            if top == "board":
                self._hidden[top] = path
        elif stem in BUILT_IN and self._can_compile(path) and self._is_app(path):
            return False  # another app, called like the driver that it shows
        elif stem in self._folders:
            why = f"`import` finds the folder {stem}/ first"
        if why:
            self._note(f"{APPS}/{path} is left out: {why}")
        return not why

    def _note(self, note: str) -> None:
        if note not in self.notes:
            self.notes.append(note)

    def _extends(self, name: str) -> bool:
        stems = [f"{folder}{name}{rest}" for folder in ("", "lib/") for rest in ("", "/__init__")]
        paths = [stem + end for stem in stems for end in CODE if stem + end in self._files]
        return any(
            found.module == f"u{name}"
            for path in filter(self._can_compile, paths[:1])
            for found in self.usages[path].imports
        )

    def _can_compile(self, path: str) -> bool:
        """Whether it compiles; then its usage is known."""
        try:
            self.usages[path] = usage.of(self._read(path)[1])
        except BuildError:
            return False
        return True

    def _compile(self, path: str) -> None:
        if path not in self.compiled:
            self.compiled[path], module = self._read(path)
            self.usages[path] = usage.of(module)

    def _read(self, path: str) -> tuple[bytes, Module]:
        name = f"{APPS}/{path}"
        if path.endswith(".py"):
            options = [f"-march={self._machine_code}"] if self._machine_code else []
            data = compiler.as_written(name, app_folder.source(self._files[path]), *options)
            return data, Module(data)
        data = app_folder.read(self._files[path])
        remedy = "put its source there, or compile it again with mpy-cross"
        if data[:2] != _signature():
            raise BuildError(f"{name} isn't of the .mpy format {_signature()[1]}: {remedy}")
        try:
            module = Module(data)
            module.check()
        except (IndexError, ValueError) as e:
            raise BuildError(f"{name} is damaged: {remedy}") from e
        if module.has_machine_code and PROCESSORS.get(data[2] >> 2 & 15) != self._machine_code:
            raise BuildError(
                f"{name} has machine code of another chip: {remedy} -march={self._machine_code}"
            )
        return data, module

    def _follow(self, path: str, name: str, need: Need) -> None:
        """Take that file, which is imported by that name, and all that it imports."""
        if self.followed.get(path, -1) >= need:
            return
        try:
            self._compile(path)
        except BuildError as e:
            if need == Need.CERTAIN:
                raise
            self._note(f"left out, so its import will fail: {e}")
            self._broken.add(path)
            return
        self.followed[path] = need
        package = name.split(".") if "__init__." in path else name.split(".")[:-1]
        for found in self.usages[path].imports:
            around = package[: len(package) + 1 - found.level] if found.level else []
            module = ".".join([*around, *filter(None, [found.module])])
            self._import(module, found, Importer(f"{APPS}/{path}", min(need, found.need)))

    def _import(self, module: str, found: Import, by: Importer) -> None:
        parts = module.split(".")
        own = self._hidden.get(module.removeprefix(f"{APPS}.").partition(".")[0])
        if own and (parts[0] in PROJECT or by.need == Need.CERTAIN):
            raise BuildError(
                f"{by.file} imports {module}, which is the node's: rename {APPS}/{own}"
            )
        if parts[0] in PROJECT:
            if not found.names:  # `import raft.lock` gives the package
                self._import_firmware(parts[0], (), by)
            return self._import_firmware(module, found.names, by)
        for end in range(1, len(parts) + 1):
            name = ".".join(parts[:end])
            if not self._take(name, by):
                if not _is_built_in(parts[0]):
                    self._miss(name, by)
                return
        for name in found.names:
            # `apps` has modules alone; another package may define the name itself.
            if not self._take(f"{module}.{name}", by) and module == APPS:
                self._miss(f"{module}.{name}", by)

    def _take(self, name: str, by: Importer) -> bool:
        """Follow that module if the folder has it; whether it has."""
        if name == APPS:
            return True
        place = name.replace(".", "/")
        in_apps = place.removeprefix(f"{APPS}/")
        for stem in (in_apps,) if in_apps != place else (place, f"{LIB}/{place}"):
            is_package = stem in self._folders
            for path in (stem + "/__init__" * is_package + end for end in CODE):
                is_renamed = path == self._main and name in BUILT_IN
                if path in self.paths and not is_renamed:
                    self._follow(path, name, by.need)
                    return True
            if is_package:
                return True
        return False

    def _import_firmware(self, module: str, names: Iterable[str], by: Importer) -> None:
        if module not in IMPORTABLE:
            if not _is_firmware(module):
                return self._miss(module, by)
            raise BuildError(
                f"{by.file} imports {module}, which is internal to the node: see "
                "`raftctl manual apps` for what apps can import"
            )
        wanted = self.firmware.setdefault(module, set())
        for name in names or ("*",):
            if module not in PROJECT or name in ("Node", "*"):
                wanted.add(name)
            else:
                self._import_firmware(f"{module}.{name}", (), by)

    def _miss(self, module: str, by: Importer) -> None:
        if by.need > self.missing.get(module, Importer("", Need.OPTIONAL)).need:
            self.missing[module] = by


def _folders(paths: Iterable[str]) -> set[str]:
    return {path[:at] for path in paths for at, letter in enumerate(path) if letter == "/"}


def _is_built_in(name: str) -> bool:
    return name in BUILT_IN or name[:1] == "u" and name[1:] in BUILT_IN


def _is_firmware(module: str) -> bool:
    path = FIRMWARE.joinpath(*module.split(".")[:2])
    return path.is_dir() or path.with_suffix(".py").is_file()


@cache
def _signature() -> bytes:
    """What a .mpy file begins with: an M, and its format."""
    return compiler.compiled("", "")[:2]
