"""Finds whether an app uses `on` or `off` of the object that a call returns.

It follows the object through variables, attributes, containers and the app's own functions. Globals
and attributes go by name alone, which is enough for a warning.
"""

import ast
from collections.abc import Iterable, Iterator

Variable = tuple[ast.AST | None, str]  # the function of which it is a local, and its name
Function = ast.FunctionDef | ast.AsyncFunctionDef

WRAPPERS = ("enumerate", "zip", "list", "tuple", "dict", "reversed", "sorted")
ACCESSORS = ("get", "items", "values", "pop")


def is_switched(call: ast.Call, trees: Iterable[ast.Module]) -> bool:
    nodes = [node for tree in trees for node in ast.walk(tree)]
    variables = _variables(nodes)
    holders: set[Variable] = set()

    def holds(node: ast.AST) -> bool:
        return node is call or variables.get(node) in holders or any(map(holds, _parts(node)))

    flows = [
        (variables[name], value)
        for target, value in _assignments(nodes)
        for name in _targets(target)
        if name in variables
    ]
    while more := {name for name, value in flows if name not in holders and holds(value)}:
        holders.update(more)
    uses = (node for node in nodes if isinstance(node, ast.Attribute))
    return any(use.attr in ("on", "off") and holds(use.value) for use in uses)


def _name(node: ast.AST) -> str:
    return next((getattr(node, key) for key in ("id", "attr", "arg") if hasattr(node, key)), "")


def _variables(nodes: list[ast.AST]) -> dict[ast.AST, Variable]:
    """A function's name stands for its result."""
    variables: dict[ast.AST, Variable] = {n: (None, _name(n)) for n in nodes if _name(n)}
    for function in (node for node in nodes if isinstance(node, Function)):  # the outer ones first
        variables[function] = None, function.name
        inner = list(ast.walk(function))
        names = [node for node in inner if isinstance(node, ast.Name | ast.arg)]
        own = {_name(n) for n in names if isinstance(n, ast.arg) or isinstance(n.ctx, ast.Store)}
        own -= {name for node in inner if isinstance(node, ast.Global) for name in node.names}
        variables.update({node: (function, _name(node)) for node in names if _name(node) in own})
    return variables


def _assignments(nodes: list[ast.AST]) -> Iterator[tuple[ast.AST, ast.AST]]:
    """(target, value)"""
    functions = {node.name: node for node in nodes if isinstance(node, Function)}
    for owner in (node for node in nodes if isinstance(node, ast.ClassDef)):
        for method in owner.body:
            if isinstance(method, Function) and method.name == "__init__":
                functions[owner.name] = method
    for node in nodes:
        match node:
            case ast.Assign([ast.Tuple(targets)], ast.Tuple(values)):
                yield from zip(targets, values, strict=False)
            case ast.Assign():
                yield from ((target, node.value) for target in node.targets)
            case ast.AnnAssign() if node.value:
                yield node.target, node.value
            case ast.For() | ast.comprehension():
                yield node.target, node.iter
            case ast.FunctionDef():
                returns = (one for one in ast.walk(node) if isinstance(one, ast.Return))
                yield from ((node, one.value) for one in returns if one.value)
            case ast.Call(ast.Attribute(container, "append"), [value]):
                yield container, value
            case ast.Call() if function := functions.get(_name(node.func)):
                parameters = [one for one in function.args.args if one.arg != "self"]
                yield from zip(parameters, node.args, strict=False)
                yield from (
                    (p, k.value) for p in parameters for k in node.keywords if k.arg == p.arg
                )


def _targets(node: ast.AST) -> list[ast.AST]:
    return [name for part in _parts(node) for name in _targets(part)] or [node]


def _parts(node: ast.AST) -> list[ast.expr]:
    """The expressions whose objects it contains, or is taken from."""
    match node:
        case ast.Tuple(items) | ast.List(items) | ast.Dict(_, items):
            return items
        case ast.Subscript(one) | ast.ListComp(one) | ast.GeneratorExp(one) | ast.DictComp(_, one):
            return [one]
        case ast.IfExp():
            return [node.body, node.orelse]
        case ast.Call(ast.Attribute(container, method)) if method in ACCESSORS:
            return [container]
        case ast.Call():
            return node.args if _name(node.func) in WRAPPERS else [node.func]
    return []
