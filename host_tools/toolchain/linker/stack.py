"""How many places MicroPython's bytecode needs beside a function's variables (py/compile.c)."""

import ast

from host_tools.toolchain.linker.scopes import Comprehension, Function
from host_tools.toolchain.linker.traversal import children, walk

ITERATOR = 4  # of a loop
RANGE = 3  # of one over numbers: the next one, where it ends, and a copy
HANDLER = 3  # of whatever may catch an exception, and isn't on the same stack
CAUGHT = 4  # of an exception, and where to go on behind it
LEFT = 3  # of that, when it was compared or has got a name
ASYNC_WITH = 4
SUPER = 3  # with the class and the object


def depth(function: Function) -> int:
    """The most, at any time."""
    has_class = any(getattr(node, "id", "") == "super" for node in walk(function))  # in a cell
    return has_class + _block(function.body) + HANDLER * _levels(function.body)


def _levels(body: list[ast.stmt]) -> int:
    """How many may catch an exception at the same time."""
    most = 0
    for node in body:
        if isinstance(node, ast.Try):
            inner = [bool(node.handlers) + _levels(node.body), _levels(node.orelse)]
            inner += [1 + bool(part.name) + _levels(part.body) for part in node.handlers]
            most = max(most, bool(node.finalbody) + max(inner), _levels(node.finalbody))
        elif isinstance(node, ast.With | ast.AsyncWith):
            is_async = isinstance(node, ast.AsyncWith)
            most = max(most, (1 + is_async) * len(node.items) + _levels(node.body))
        elif isinstance(node, ast.For | ast.AsyncFor | ast.While | ast.If):
            is_async = isinstance(node, ast.AsyncFor)
            most = max(most, is_async, _levels(node.body), _levels(node.orelse))
    return most


def _block(body: list[ast.stmt]) -> int:
    return max(map(_statement, body), default=0)


def _statement(node: ast.stmt) -> int:
    if isinstance(node, Function | ast.ClassDef):
        return 4
    if isinstance(node, ast.Assign):
        more = min(1, len(node.targets) - 1)
        return max(_value(node.value), *(more + _stored(target) for target in node.targets))
    if isinstance(node, ast.AugAssign):
        own = 0 if isinstance(node.target, ast.Name) else 1
        own += isinstance(node.target, ast.Subscript)
        return max(own + _value(node.target), 1 + own + _value(node.value), _stored(node.target))
    if isinstance(node, ast.For | ast.AsyncFor):
        call = node.iter
        is_range = isinstance(call, ast.Call) and getattr(call.func, "id", "") == "range"
        within = RANGE if is_range else ITERATOR
        inner = max(_stored(node.target), _block(node.body))
        return max(1 + _value(call), within + inner, _block(node.orelse))
    if isinstance(node, ast.Try):
        found = [_block(node.body) + LEFT * bool(node.finalbody), _block(node.orelse)]
        for handler in node.handlers:
            if handler.type:
                found.append(CAUGHT + 1 + _value(handler.type))
            found.append(LEFT + bool(handler.name) + _block(handler.body))
        return max(*found, 2 + _block(node.finalbody))
    if isinstance(node, ast.AsyncWith):
        return ASYNC_WITH + _block(node.body)
    if isinstance(node, ast.With):
        return max(5, 2 * len(node.items) + _block(node.body))
    if isinstance(node, ast.If | ast.While):
        return max(_value(node.test), _block(node.body), _block(node.orelse))
    if isinstance(node, ast.Import | ast.ImportFrom):
        return 3 + len(node.names)
    return max(map(_value, _expressions(node)), default=0)


def _expressions(node: ast.AST) -> list[ast.expr]:
    return [child for child in children(node) if isinstance(child, ast.expr)]


def _stored(target: ast.expr) -> int:
    """While a value is stored there, with that."""
    if isinstance(target, ast.Tuple | ast.List):
        count = len(target.elts)
        return max(count - i - 1 + _stored(part) for i, part in enumerate(target.elts))
    if isinstance(target, ast.Attribute):
        return 1 + _value(target.value)
    if isinstance(target, ast.Subscript):
        return 1 + max(_value(target.value), 1 + _value(target.slice))
    return 1


def _value(node: ast.expr) -> int:
    """Until the value is there, with that."""
    if isinstance(node, (ast.Name, ast.Constant)):
        return 1
    if isinstance(node, ast.Call):
        own = 2 if isinstance(node.func, ast.Attribute) else 1
        values = [*node.args, *(word.value for word in node.keywords)]
        found = [own, _value(node.func)]
        for value in values:
            found.append(own + _value(value))
            own += 1
        is_starred = any(isinstance(value, ast.Starred) for value in node.args)
        is_starred = is_starred or any(word.arg is None for word in node.keywords)
        if getattr(node.func, "id", "") == "super":
            return SUPER
        return max(found) + len(node.keywords) + 2 * is_starred
    if isinstance(node, ast.Compare):
        more = len(node.comparators) > 1
        return max(_value(node.left), *(1 + more + _value(part) for part in node.comparators))
    if isinstance(node, ast.BinOp):
        return max(_value(node.left), 1 + _value(node.right))
    if isinstance(node, ast.Tuple) and all(isinstance(n, ast.Constant) for n in node.elts):
        return 1  # it was made when the module was compiled
    if isinstance(node, ast.Tuple | ast.List | ast.Set):
        return max([1, *(i + _value(part) for i, part in enumerate(node.elts))])
    if isinstance(node, ast.Dict):
        return 1 + max([0, *(1 + _value(part) for part in _expressions(node))])
    if isinstance(node, ast.Subscript):
        return max(_value(node.value), 1 + _value(node.slice))
    if isinstance(node, ast.Slice):
        parts = [node.lower, node.upper, *([node.step] if node.step else [])]
        return max(i + (_value(part) if part else 1) for i, part in enumerate(parts))
    if isinstance(node, ast.Await | ast.YieldFrom):
        return 1 + _value(node.value)
    if isinstance(node, Comprehension):
        names = {inner.id for inner in walk(node) if isinstance(inner, ast.Name)}
        captured = [name for name in names if name.endswith("__") or name.startswith("%")]
        return 2 + len(captured) + _value(node.generators[0].iter)
    return max([1, *map(_value, _expressions(node))])
