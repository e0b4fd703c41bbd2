"""The warnings about an app that hold on a board, in the simulator and on a desk alike."""

import ast
from collections.abc import Container, Iterator

from host_tools.toolchain.analysis import cpython_only
from host_tools.toolchain.analysis.description import Call, Description
from host_tools.toolchain.analysis.expressions import last_name
from host_tools.toolchain.apps.app_folder import APPS

INVERTED = (
    "with safe=1, off() closes an active-low relay and on() opens it: use `active_low=True` in "
    "its place, with which on() means on; or write value(0) and value(1) if you mean the levels"
)
STOPS_OTHER = (
    "a second overrun of this output stops its job, and so the output of {other} too, despite its "
    "`stop_on_overrun=False`: pass that here too, or give this output a lock and a job of its own"
)


def find(app: Description, is_for_board: bool = True) -> list[str]:
    """An app that isn't for a board may use all of CPython."""
    inverted = [f"{call.place}: {INVERTED}" for call in _high(app) if _may_be_switched(app, call)]
    uses = cpython_only.find(app.trees) if is_for_board else []
    lacking = [f"{APPS}/{use.path}, line {use.number}: {use.advice}" for use in uses]
    return [*dict.fromkeys(inverted), *_stopping(app), *lacking]


def mistakes(app: Description) -> list[str]:
    """Those of the warnings that are certain, and would harm a load."""
    inverted = [f"{call.place}: {INVERTED}" for call in _high(app) if _is_switched(app, call)]
    # Of the schedules that share a lock, an overrun stops only the one that has switched it on.
    locks = [call.get("lock") for call in app.node_calls("schedule")]
    return [*inverted, *_stopping(app, [lock for lock in locks if locks.count(lock) > 1])]


def _stopping(app: Description, skipped_locks: Container[object] = ()) -> list[str]:
    """A line for each output whose overruns can stop one that must never be stopped."""
    calls = [call for call in app.node_calls("output") if isinstance(call.get("lock"), str)]
    vital = {call.get("lock"): call for call in calls if not call.get("stop_on_overrun", True)}
    return [
        f"{call.place}: {STOPS_OTHER.format(other=vital[lock].place)}"
        for call in calls
        if (lock := call.get("lock")) in vital and lock not in skipped_locks
        if call.get("max_on_s") and call.get("stop_on_overrun", True) == 1
    ]


def _high(app: Description) -> list[Call]:
    """The outputs whose safe level is high, though nothing is inverted."""
    calls = app.node_calls("output")
    return [call for call in calls if call.get("safe") == 1 and not call.get("active_low")]


def _is_switched(app: Description, call: Call) -> bool:
    """Whether on() or off() reaches that output. An app that uses value() means the levels."""
    is_named = bool(_uses_of(app, call) & {"on", "off"})
    return is_named or app.recording.switched.get(call.get("pin"), False)


def _may_be_switched(app: Description, call: Call) -> bool:
    is_passed_on = "" in _uses_of(app, call) and (app.names("on") or app.names("off"))
    return _is_switched(app, call) or is_passed_on and call.get("pin") not in app.recording.switched


def _uses_of(app: Description, call: Call) -> set[str]:
    name = _variable_of(app, call)
    return {use for tree in app.trees.values() for use in _uses(tree, name)} if name else {""}


def _variable_of(app: Description, call: Call) -> str:
    """The name that the call's result is assigned to, if any."""
    for node in ast.walk(app.trees.get(call.path, ast.Pass())):
        if isinstance(node, ast.Assign) and node.lineno == call.line:
            sides = (getattr(side, "elts", [side]) for side in (node.targets[0], node.value))
            for target, value in zip(*sides, strict=False):
                if isinstance(value, ast.Call) and last_name(value.func) == call.method:
                    return last_name(target)
    return ""


def _uses(parent: ast.AST, name: str) -> Iterator[str]:
    """The attribute of each use of that variable; empty where it is passed on."""
    parameters = getattr(getattr(parent, "args", None), "args", ())
    for node in () if name in (one.arg for one in parameters) else ast.iter_child_nodes(parent):
        if last_name(node) == name and isinstance(getattr(node, "ctx", None), ast.Load):
            yield "value" if getattr(parent, "func", None) is node else last_name(parent)
        yield from _uses(node, name)
