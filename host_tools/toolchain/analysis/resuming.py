"""Warns of functions with `resume=True` that a takeover would cut, or would make do too much."""

import ast
from collections.abc import Iterator

from host_tools.toolchain.analysis import measuring, steps
from host_tools.toolchain.analysis.outputs import Declared
from host_tools.toolchain.analysis.switching import Function
from host_tools.toolchain.apps.app_folder import APPS

USUAL_TTL_S = 10
MAX_WAYS = 32  # through one function
MEASURES = (
    "this loop measures on one board, so after a takeover it starts again from zero: keep its "
    "count in the store (`raftctl manual outputs a-loop-that-measures`), or remove resume=True"
)


def warnings(app: Declared) -> list[str]:
    return [*dict.fromkeys([*cuts(app), *measuring_loops(app)])]


def cuts(app: Declared) -> Iterator[str]:
    functions, objects = _functions(app), steps.Objects(app.trees, {"settings": app.settings})
    for path, function, ttl_s in _resumed(app, functions):
        ways = 1
        for choices in range(MAX_WAYS):
            if choices < ways:
                walk = steps.Walk(objects, functions, ttl_s, choices)
                walk.call(path, function, [steps.RUN], {})
                ways = max(ways, 1 << len(walk.open_conditions))
                yield from (_at(*place, text) for text, place in walk.warnings.items())


def measuring_loops(app: Declared) -> Iterator[str]:
    functions, declarations = _functions(app), [call.tree for call in app.node_calls("setting")]
    settings = [
        ast.unparse(node.targets[0])
        for tree in app.trees.values()
        for node in ast.walk(tree)
        if isinstance(node, ast.Assign) and node.value in declarations
    ]
    loops = measuring.Loops(functions, settings)
    for path, function, _ in _resumed(app, functions):
        yield from (_at(*place, MEASURES) for place in loops.measuring(path, function))


def _at(path: str, line: int, text: str) -> str:
    return f"{APPS}/{path}, line {line}: {text}"


def _functions(app: Declared) -> steps.Functions:
    nodes = ((path, node) for path, tree in app.trees.items() for node in ast.walk(tree))
    return {node.name: (path, node) for path, node in nodes if isinstance(node, Function)}


def _resumed(app: Declared, functions: steps.Functions) -> Iterator[tuple[str, Function, int]]:
    """Each with its path and its `ttl_s`."""
    for call in app.node_calls("schedule"):
        ttl_s = call.values.get("ttl_s")
        ttl_s = ttl_s if isinstance(ttl_s, int) else USUAL_TTL_S
        for node in ast.walk(app.trees[call.path]) if call.values.get("resume") else ():
            match node:
                case ast.AsyncFunctionDef() if call.tree in node.decorator_list:
                    yield call.path, node, ttl_s
                case ast.Call(call.tree, [ast.Name(name) | ast.Attribute(_, name)]):
                    if name in functions:
                        yield *functions[name], ttl_s
