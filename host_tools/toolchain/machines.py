"""The state machines that an app adds to its node, as far as its source shows them."""

import ast
from contextlib import suppress
from pathlib import Path

from host_tools.toolchain import building
from host_tools.toolchain.apps import app_folder
from host_tools.toolchain.apps.app_folder import APPS


def of_app(app: str, board: frozenset[str], project: Path) -> set[str]:
    """Their names. One that is computed counts as that app's alone. Raises BuildError.

    app: its name; empty for none. board: the keys of its configuration.
    """
    names: set[str] = set()
    for path in building.build(app, board, project).memory.modules if app else ():
        file = building.main_file(app, project).parent / path.removeprefix(f"{APPS}/")
        if file.is_file():  # and no module that came compiled
            with suppress(SyntaxError):  # of what MicroPython alone takes
                names |= _in_source(ast.parse(app_folder.source(file)), app)
    return names


def _in_source(tree: ast.Module, app: str) -> set[str]:
    names = set()
    for call in (node for node in ast.walk(tree) if isinstance(node, ast.Call)):
        arguments = [*call.args, *(keyword.value for keyword in call.keywords)]
        called = ast.unparse(call.func)
        if called.endswith(".machine") and len(arguments) == 2:
            texts = [part.value for part in arguments if isinstance(part, ast.Constant)]
            names.add(repr(texts[0]) if texts else f"with a computed name in {app}")
        elif called.rpartition(".")[2] == "Node" and len(arguments) > 1:
            names.add(f"that replaces the store in {app}")
    return names
