"""Finds an app's settings in its sources: the calls of `node.setting`, and `node.reading`."""

# mypy: allow-untyped-calls

import ast
from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import Any

from host_tools.raftlib import node_parameters, reading_form, setting_form
from host_tools.toolchain.analysis.outputs import Declared, NodeCall

# By method: its positional arguments, and what checks them all
FORMS: dict[str, tuple[tuple[str, ...], Callable[..., Any]]] = {
    "setting": (("a name", "a default"), setting_form.row_of),
    "reading": (("a name",), reading_form.checked_row),
}
DEFAULTS = {"max_age_s": reading_form.MAX_AGE_S}  # Any valid one does for the check.


def rows(app: Declared) -> Iterator[tuple[Any, ...]]:
    """The declarations that are valid, and have no computed argument."""
    for call in app.node_calls("setting"):
        with suppress(ValueError):
            if row := _row(call, "setting"):
                yield row


def errors(app: Declared) -> Iterator[str]:
    """What would make the app fail at its start. Each has its line."""
    for method in FORMS:
        for call in app.node_calls(method):
            try:
                _row(call, method)
            except ValueError as e:
                yield f"{call.place(call.tree)}: {e}"


def _row(call: NodeCall, method: str) -> tuple[Any, ...] | None:
    """None if the app computes an argument. Raises ValueError."""
    (positional, check), parameters = FORMS[method], node_parameters(method)
    trees = dict(zip(parameters, call.tree.args, strict=False))
    trees |= {keyword.arg or "": keyword.value for keyword in call.tree.keywords}
    if "" in trees or any(isinstance(tree, ast.Starred) for tree in call.tree.args):
        return None
    is_complete = set(parameters[: len(positional)]) <= trees.keys() <= set(parameters)
    if not is_complete or len(call.tree.args) > len(positional):
        keywords = ", ".join(f"{name}=" for name in parameters[len(positional) :])
        raise ValueError(f"node.{method}() takes {' and '.join(positional)}, and then {keywords}")
    values = dict(zip(parameters, call.arguments, strict=False)) | call.values
    trees.pop("measure", None)  # It is a function, and no part of the declaration.
    values.pop("measure", None)
    if any(values[name] is None and ast.unparse(tree) != "None" for name, tree in trees.items()):
        return None
    return tuple(check(*map((DEFAULTS | values).get, parameters)))
