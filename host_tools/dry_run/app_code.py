"""An app's sources, and the way from a running frame to a place in them."""

import ast
import sys
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from types import FrameType
from typing import NamedTuple

from host_tools.testing.findings import APP_FOLDER
from host_tools.toolchain.analysis.description import Description
from host_tools.toolchain.analysis.expressions import Evaluator, last_name
from host_tools.toolchain.apps.app_folder import APPS, FIXED, LIB

# With these, code can define names that its source doesn't show.
DYNAMIC = {"builtins", "exec", "execfile", "globals", "locals", "setattr", "__dict__"}


class Place(NamedTuple):
    path: str  # in the app's folder
    line: int

    def __str__(self) -> str:
        return f"{APPS}/{self.path}, line {self.line}"


def path_of(frame: FrameType) -> str:
    """Empty unless the frame is the app's."""
    file = frame.f_code.co_filename
    return file.removeprefix(APP_FOLDER) if file.startswith(APP_FOLDER) else ""


def callers() -> Iterator[Place]:
    """The app's lines that have led to this call, from the innermost."""
    frame: FrameType | None = sys._getframe(1)
    while frame:
        if path := path_of(frame):
            yield Place(path, frame.f_lineno)
        frame = frame.f_back


def definition_of(function: object) -> Place | None:
    """None unless that is a function of the app."""
    code = getattr(getattr(function, "__wrapped__", function), "__code__", None)
    if code and code.co_filename.startswith(APP_FOLDER):
        return Place(code.co_filename.removeprefix(APP_FOLDER), code.co_firstlineno)
    return None


def is_library(path: str) -> bool:
    return path.startswith(f"{LIB}/")


class AppCode:
    def __init__(self, description: Description, folder: Path) -> None:
        self.trees = description.trees
        self.main = next(iter(self.trees))
        self.evaluator = Evaluator(self.trees, {"settings": description.settings})
        self.nodes = {path: [*ast.walk(tree)] for path, tree in self.trees.items()}
        self.everything = everything = [node for nodes in self.nodes.values() for node in nodes]
        self.parents = {child: node for node in everything for child in ast.iter_child_nodes(node)}
        self.mentioned = {*map(last_name, everything)}
        self.bound = {path: Counter(map(_bound_name, nodes)) for path, nodes in self.nodes.items()}
        self.stored = {
            node.attr
            for node in everything
            if isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Store)
        } | {name for node in everything if isinstance(node, ast.Global) for name in node.names}
        self.is_dynamic = bool(DYNAMIC & self.mentioned)
        # Other files may be public drivers, whose flaws the owner has lived with.
        self.own = {self.main} | {one.path for one in description.calls if not is_library(one.path)}
        # In MicroPython a coroutine is a generator, and an app may use one as the other.
        written = (node for path in self.own for node in self.nodes.get(path, ()))
        self.has_generators = any(isinstance(node, ast.Yield | ast.YieldFrom) for node in written)
        # By a module's name, the package in which the app brings a file for it
        self.brought = {
            file.stem: package
            for package, place in ((f"{APPS}.{LIB}", folder / LIB), (APPS, folder))
            for file in place.glob("*")
            if file.stem not in FIXED and (file.is_dir() or _is_module(file))
        }

    def around(self, place: Place) -> list[ast.stmt]:
        """The statements that contain that line, from the outermost."""
        statements = (one for one in self.nodes.get(place.path, ()) if isinstance(one, ast.stmt))
        return [
            one for one in statements if _first_line(one) <= place.line <= (one.end_lineno or 0)
        ]

    def following(self, statement: ast.AST) -> list[ast.stmt]:
        """The rest of its block."""
        for _, block in ast.iter_fields(self.parents[statement]):
            if isinstance(block, list) and statement in block:
                return block[block.index(statement) + 1 :]
        return []

    def defines(self, name: str) -> bool:
        """Whether any file may bind that name."""
        return self.is_dynamic or any(names[name] or names["*"] for names in self.bound.values())


def _first_line(statement: ast.stmt) -> int:
    return min(one.lineno for one in (statement, *getattr(statement, "decorator_list", ())))


def _is_module(file: Path) -> bool:
    """Another app may be called like the module that it shows, and isn't deployed."""
    return file.suffix in (".py", ".mpy") and b"from_config" not in file.read_bytes()


def _bound_name(node: ast.AST) -> str | None:
    if isinstance(node, ast.Name):
        return None if isinstance(node.ctx, ast.Load) else node.id
    if isinstance(node, ast.arg):
        return node.arg
    return getattr(node, "asname", None) or getattr(node, "name", None)
