"""Finds an app's settings in its sources: the calls of `node.setting`."""

# mypy: allow-untyped-calls

import ast
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from host_tools.raftlib import node_parameters, setting_form
from host_tools.toolchain.analysis.outputs import Declared, NodeCall
from host_tools.toolchain.analysis.running import called_methods

PARAMETERS = node_parameters("setting")
POSITIONAL = 2
SETTING_BYTES = 180  # of heap, with its name and its declaration; measured on a virtual board


def heap_bytes(sources: Mapping[str, Path]) -> int:
    """What the settings in those files take when they are made. A constant loop is unrolled."""
    return SETTING_BYTES * list(called_methods(sources)).count("setting")


def rows(app: Declared) -> Iterator[tuple[Any, ...]]:
    """The declarations that are valid, and have no computed argument."""
    for call in app.node_calls("setting"):
        with suppress(ValueError):
            if row := _row(call):
                yield row


def errors(app: Declared) -> Iterator[str]:
    """What would make the app fail at its start. Each has its line."""
    for call in app.node_calls("setting"):
        try:
            _row(call)
        except ValueError as e:
            yield f"{call.place(call.tree)}: {e}"


def _row(call: NodeCall) -> tuple[Any, ...] | None:
    """None if the app computes an argument. Raises ValueError."""
    trees = dict(zip(PARAMETERS, call.tree.args, strict=False))
    trees |= {keyword.arg or "": keyword.value for keyword in call.tree.keywords}
    if "" in trees or any(isinstance(tree, ast.Starred) for tree in call.tree.args):
        return None
    is_complete = set(PARAMETERS[:POSITIONAL]) <= trees.keys() <= set(PARAMETERS)
    if not is_complete or len(call.tree.args) > POSITIONAL:
        keywords = ", ".join(f"{name}=" for name in PARAMETERS[POSITIONAL:])
        raise ValueError(f"node.setting() takes a name and a default, and then {keywords}")
    values = dict(zip(PARAMETERS, call.arguments, strict=False)) | call.values
    if any(values[name] is None and ast.unparse(tree) != "None" for name, tree in trees.items()):
        return None
    return tuple(setting_form.row_of(*map(values.get, PARAMETERS)))
