"""Makes loops of comprehensions: MicroPython has a function for each, which takes some 40 bytes.

Only of those that a statement evaluates first, and where no call becomes dearer (slots.py).
"""

import ast
import copy
from collections.abc import Iterator

from host_tools.toolchain.linker.eval_order import first
from host_tools.toolchain.linker.passes.calls.inline import Replacer
from host_tools.toolchain.linker.passes.slots import new_names, replace
from host_tools.toolchain.linker.program import Program
from host_tools.toolchain.linker.returns import bodies
from host_tools.toolchain.linker.scopes import Function
from host_tools.toolchain.linker.traversal import clone, walk

# What takes all that a generator gives before it does anything else
TAKE_ALL = ("all", "any", "list", "max", "min", "set", "sorted", "sum", "tuple")


def unroll(program: Program) -> None:
    """Of all functions of the program."""
    new = new_names(program)
    for module in program.modules.values():
        if len(module.nodes(ast.ListComp)) + len(module.nodes(ast.GeneratorExp)):
            for function in module.functions():
                _go_through(function, function.body, new)
            module.changed()


def _go_through(function: Function, body: list[ast.stmt], new: Iterator[str]) -> None:
    for node in list(body):
        for inner in bodies(node):
            _go_through(function, inner, new)
        if loop := _loop(node, new):
            at = next(i for i, other in enumerate(body) if other is node)
            replace(function, body, at, loop)


def _loop(node: ast.stmt, new: Iterator[str]) -> list[ast.stmt]:
    """What can stand for a statement with a comprehension; nothing if there is no need."""
    part = {ast.If: "test", ast.For: "iter"}.get(type(node), "value")
    value = getattr(node, part, None)
    is_one = isinstance(node, ast.Expr | ast.Return | ast.Assign | ast.If | ast.For)
    if not is_one or not isinstance(value, ast.expr):
        return []
    found = first(value, _is_comprehension)
    if not isinstance(found, ast.ListComp | ast.GeneratorExp) or len(found.generators) > 1:
        return []
    lazy = [n for n in walk(value) if isinstance(n, ast.Call) and found in n.args]
    if isinstance(found, ast.GeneratorExp) and not any(map(_takes_all, lazy)):
        return []
    result = next(new)
    rest = copy.copy(node)
    setattr(rest, part, clone(value, {found: ast.Name(result, ast.Load())}))
    found = clone(found)
    (generator,) = found.generators
    iterated = generator.iter  # which knows nothing of the variables
    generator.iter = ast.Constant(None)
    own = {n.id for n in walk(generator.target) if isinstance(n, ast.Name)}
    Replacer({name: next(new) for name in own}).visit(found)
    append = ast.Attribute(ast.Name(result, ast.Load()), "append", ast.Load())
    inner: ast.stmt = ast.Expr(ast.Call(append, [found.elt], []))
    for test in reversed(generator.ifs):
        inner = ast.If(test, [inner], [])
    return [
        ast.Assign([ast.Name(result, ast.Store())], ast.List([], ast.Load()), lineno=0),
        ast.For(generator.target, iterated, [inner], [], lineno=0),
        rest,
    ]


def _is_comprehension(node: ast.AST) -> bool:
    return isinstance(node, ast.ListComp | ast.GeneratorExp)


def _takes_all(call: ast.Call) -> bool:
    return isinstance(call.func, ast.Name) and call.func.id in TAKE_ALL
