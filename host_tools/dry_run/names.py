"""Says which names and attributes a board would lack too."""

import ast
import copy
import inspect
from functools import cache
from types import MethodType, ModuleType

from pyflakes import checker, messages

from host_tools.dry_run import stock
from host_tools.dry_run.app_code import AppCode, Place
from host_tools.dry_run.values import is_of_firmware
from host_tools.testing.findings import APP_FOLDER
from host_tools.toolchain.analysis.expressions import last_name
from host_tools.virtual.hardware.chip import Peripheral
from host_tools.virtual.library.views import Hash

BUILT_IN = "const", "execfile", "micropython"  # MicroPython knows these without an import.


class Names:
    def __init__(self, code: AppCode) -> None:
        self._code = code
        self._classes = {one.name for one in code.everything if isinstance(one, ast.ClassDef)}
        self.undefined = cache(self._undefined)

    def _undefined(self, path: str) -> dict[Place, str]:
        """The names that this file reads although nothing can have defined them."""
        code = self._code
        constants = [  # MicroPython replaces these everywhere, even if a class defines them.
            last_name(target)
            for node in code.nodes.get(path, ())
            if isinstance(node, ast.Assign)
            and last_name(getattr(node.value, "func", node)) == "const"
            for target in node.targets
        ]
        tree = _AsCompiled().visit(copy.deepcopy(code.trees.get(path, ast.Module([], []))))
        return {
            Place(path, one.lineno): one.message_args[0]
            for one in checker.Checker(tree, builtins=[*BUILT_IN, *constants]).messages
            if isinstance(one, messages.UndefinedName | messages.UndefinedLocal)
        }

    def lacks(self, owner: object, name: str) -> bool:
        """Whether that object lacks this attribute here, and on a board too."""
        if name.startswith("_") or name in self._code.stored or _has(owner, name):
            return False
        if is_of_firmware(owner) or isinstance(owner, MethodType | Hash):
            return True
        if isinstance(owner, ModuleType):
            if str(vars(owner).get("__file__")).startswith(APP_FOLDER):
                return not self._code.defines(name)
            if owner.__name__.partition(".")[0] == "raft":
                return True
            return owner.__name__ not in self._code.brought and stock.lacks(owner.__name__, name)
        cls = owner if isinstance(owner, type) else type(owner)
        if cls is not object and {one.__name__ for one in cls.__mro__[:-1]} <= self._classes:
            return not (self._code.defines(name) or hasattr(cls, "__getattr__"))
        return is_hardware(owner) and stock.lacks(cls.__name__, name)


def is_hardware(value: object) -> bool:
    """Whether it is an imitated class or its instance, and no subclass of the app's."""
    cls = value if isinstance(value, type) else type(value)
    return issubclass(cls, Peripheral) and "chip" in vars(cls)


def _has(owner: object, name: str) -> bool:
    """Unlike `hasattr`, this runs none of the app's code."""
    is_view = isinstance(owner, ModuleType) and not str(vars(owner).get("__file__")).startswith(
        APP_FOLDER
    )
    return hasattr(owner, name) if is_view else inspect.getattr_static(owner, name, ...) is not ...


class _AsCompiled(ast.NodeTransformer):
    """MicroPython ignores annotations, and has other names in viper and assembler code."""

    def generic_visit(self, node: ast.AST) -> ast.AST:
        if isinstance(node, ast.arg | ast.AnnAssign):
            node.annotation = ast.copy_location(ast.Constant(None), node)
        elif isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
            node.returns = None
            if any(last_name(one).startswith(("viper", "asm_")) for one in node.decorator_list):
                node.body = [ast.copy_location(ast.Pass(), node)]
        return super().generic_visit(node)
