"""Gives an app's functions, variables and attributes names that a board has in its ROM.

Each name of its own takes a board some 20 bytes of heap. This is for an app that doesn't fit as it
is written, and only where nothing in it can observe the change. It exchanges entries in the tables
of the compiled modules: code, texts and line numbers stay.
"""

import re
from collections.abc import Collection
from dataclasses import replace

from host_tools.toolchain import linker
from host_tools.toolchain.apps import usage
from host_tools.toolchain.apps.app import App
from host_tools.toolchain.apps.usage import Usage
from host_tools.toolchain.linker.origins import Origin
from host_tools.toolchain.mpy.bytecode import Module
from host_tools.toolchain.mpy.compiler import names_of
from host_tools.toolchain.symbols import Functions

# These turn names into values, or values into names.
OBSERVERS = {
    "__dict__", "__getattr__", "__import__", "__name__", "__qualname__", "__setattr__", "compile",
    "delattr", "dir", "eval", "exec", "execfile", "getattr", "globals", "hasattr", "help", "locals",
    "print_exception", "setattr", "vars",
}  # fmt: skip


def observer(app: App) -> str:
    """What could observe that the app's names are others; empty if nothing is found."""
    used = _whole(app)
    named = used.loaded - {"__name__"} | used.read | used.own | used.functions
    if found := named & OBSERVERS:
        return f"it uses {min(found)}"
    if used.opaque:
        return "it has machine code"
    if app.missing:
        return f"it imports {min(app.missing)} from the board"
    return ""


def shortened(app: App, kept: Collection[str]) -> tuple[App, Functions]:
    """The app with short names, and by these the functions that have them.

    kept: the names that the firmware knows. For an app without an `observer`.
    """
    modules = {path: Module(data) for path, data in app.files.items() if path.endswith(".mpy")}
    tables = {path: names_of(module) for path, module in modules.items()}
    taken = {name for table in tables.values() for name in table}
    # Constants of the firmware's modules: no class that an app can derive from relies on them.
    free = sorted(name for name in linker.firmware_names() - taken if _is_constant(name))
    names = sorted(_private(_whole(app)) - set(kept), key=lambda name: (-len(name), name))
    new = dict(zip(names, free, strict=False))
    files, functions = dict(app.files), {}
    for path, module in modules.items():
        table = tables[path]
        files[path] = module.with_names({i: new[n] for i, n in enumerate(table) if n in new})
        own = {table[function.place] for function in module.functions} & new.keys()
        functions[table[0]] = {new[name]: [Origin(table[0], name)] for name in sorted(own)}
    return replace(app, files=files), functions


def _whole(app: App) -> Usage:
    code = [data for path, data in app.files.items() if path.endswith(".mpy")]
    return usage.joined(usage.of(Module(data)) for data in code)


def _private(used: Usage) -> set[str]:
    """The names that the app defines, and that neither a text nor other code refers to."""
    names = used.defined | used.own | used.functions
    if not used.unpacks:  # else the keys of any dict may be names of arguments
        names |= used.arguments
    # Texts include keywords, the names of classes, and the fields of a namedtuple or a format.
    seen = {word for text in used.texts for word in re.findall(r"\w+", text)}
    seen |= used.arguments if used.unpacks else set()
    seen |= used.generators  # events name tasks
    seen |= used.stored | used.read - used.functions  # they may be those of any object
    seen |= {part for found in used.imports for part in (*found.module.split("."), *found.names)}
    names -= seen | linker.firmware_names()
    return {name for name in names if name.isidentifier() and not name.startswith("__")}


def _is_constant(name: str) -> bool:
    return name.isupper() and name.isidentifier()
