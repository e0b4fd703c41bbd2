"""Finds loops of a scheduled function that measure an amount, and so start again at a takeover.

Such a loop ends by a count that a handler or a task keeps, by a sum of readings, or by the change
of a reading since the loop began. A loop that counts its own rounds is replayed correctly, and one
that waits for a level, such as an end switch, needs no memory. Variables go by their names alone.
"""

import ast
from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import NamedTuple

from host_tools.toolchain.analysis.description import Description
from host_tools.toolchain.analysis.expressions import last_name
from host_tools.toolchain.apps.app_folder import APPS

Function = ast.FunctionDef | ast.AsyncFunctionDef
Functions = Mapping[str, tuple[str, Function]]  # by name, with their paths

MEASURES = (
    "this loop measures on one board, so after a takeover it starts again from zero: keep its "
    "count in the store (`raftctl manual outputs a-loop-that-measures`), or remove resume=True"
)
# Calls that give the same on every board
STEADY = {
    "abs", "bool", "ceil", "divmod", "enumerate", "float", "floor", "get", "int", "items", "len",
    "list", "local", "max", "min", "pop", "range", "round", "sorted", "sum", "ticks_add",
    "ticks_diff", "zip",
}  # fmt: skip
CLOCKS = {"ticks_ms", "time", "utc"}
PASSIVE = {"append", "expect", "print", "skip", "sleep", "ticks_ms", "time", "utc"}
WRITES = "add", "cas", "put", "set", "update"
RESETS = "clear", "reset", "tare", "value", "zero"


def mistakes(app: Description) -> list[str]:
    """One for each such loop in a function with `resume=True`, if a load may be on in it."""
    return [text for text, is_certain in _found(app) if is_certain]


def warnings(app: Description) -> list[str]:
    """The same for a loop that may measure only a timeout, while it waits for something else."""
    return [text for text, is_certain in _found(app) if not is_certain]


def _found(app: Description) -> list[tuple[str, bool]]:
    nodes = [(path, node) for path, tree in app.trees.items() for node in ast.walk(tree)]
    functions = {node.name: (path, node) for path, node in nodes if isinstance(node, Function)}
    resumed = {(c.path, c.line) for c in app.node_calls("schedule") if c.get("resume") == 1}
    settings, scheduled = [], list[tuple[str, Function]]()
    for path, node in nodes:
        match node:
            case ast.Assign([target, *_], ast.Call(ast.Attribute(_, "setting"))):
                settings.append(ast.unparse(target))
            case ast.AsyncFunctionDef(decorator_list=decorators):
                scheduled += [(path, node) for one in decorators if (path, one.lineno) in resumed]
            case ast.Call(ast.Call(), [given]) if last_name(given) in functions:
                scheduled += [functions[last_name(given)]] * ((path, node.lineno) in resumed)
    own = {node for _, function in scheduled for node in ast.walk(function)}
    calls = [node.func for _, node in nodes if isinstance(node, ast.Call) and node not in own]
    methods = {(_name(one.value), one.attr) for one in calls if isinstance(one, ast.Attribute)}
    compared = (node.left for _, node in nodes if isinstance(node, ast.Compare))
    sized = {ast.unparse(one) for one in compared}
    appended = {name for name, method in methods if method == "append" and f"len({name})" in sized}
    loops = Loops(functions, settings, appended)
    places = {place for one in scheduled for place in loops.measuring(*one)}
    return [
        (f"{APPS}/{path}, line {line}: {MEASURES}", sure) for path, line, sure in sorted(places)
    ]


class _Assignment(NamedTuple):
    """inputs: its value, and the conditions around it. is_sum: it builds on the old value."""

    name: str
    line: int
    inputs: list[ast.AST]
    is_sum: bool


class Loops:
    """Of one app. settings: the variables that hold its declared settings.

    appended: the lists that grow outside the scheduled functions, and serve by their lengths.
    """

    def __init__(self, functions: Functions, settings: Collection[str], appended: set[str]) -> None:
        self._appended = appended
        self._functions = functions
        self._steady = STEADY | {*settings}

    def measuring(self, path: str, function: Function) -> Iterator[tuple[str, int, bool]]:
        """In that function and in those that it calls: (path, line, whether it is sure)"""
        called = {function: path} | self._called([function])
        others = [one for _, one in self._functions.values() if one not in called]
        counts = self._counts(others)
        for one, own_path in called.items():
            loops = [node for node in ast.walk(one) if isinstance(node, ast.While | ast.For)]
            for loop in loops:
                around = [outer for outer in loops if loop in ast.walk(outer)]
                sleeps = "sleep" in _names(self._with_called([loop]))
                if sleeps and not any(self._is_stored(one, outer) for outer in around):
                    own = counts - _locals(one) - _reset(loop)
                    if self._may_have_load(function, loop) and self._measures(one, loop, own):
                        yield own_path, loop.lineno, not self._has_timeout(one, loop, own)

    def _counts(self, others: list[Function]) -> set[str]:
        """The variables that handlers and tasks add to, and those that they derive from these."""
        outer = [one for f in others for one in _assignments(f) if one.name not in _locals(f)]
        sums = ({one.name for one in _assignments(f) if one.is_sum} - _reset(f) for f in others)
        counts = {one.name for one in outer} & set().union(*sums) | self._appended
        while more := {one.name for one in outer if counts & _names(one.inputs)} - counts:
            counts |= more
        return counts

    def _has_timeout(self, function: Function, loop: ast.stmt, counts: set[str]) -> bool:
        """Whether it has several ends, and all that it measures is the time."""
        ends = [one for test in _exits(loop) for one in getattr(test, "values", [test])]
        ends = [one for one in ends if not isinstance(one, ast.Constant)]
        others = [
            one
            for one in ends
            if not CLOCKS & _names(self._with_called([one, *_inputs(_behind(loop, [one]))]))
        ]
        return bool(others) and not self._measures(function, loop, counts, others)

    def _may_have_load(self, function: Function, loop: ast.stmt) -> bool:
        """False for a loop that only waits or samples before the function switches anything."""
        before: list[ast.AST] = [*function.body]
        while loop not in _walk(self._with_called(before[-1:])) and before:
            before.pop()
        calls = (one for one in _walk(self._with_called(before)) if isinstance(one, ast.Call))
        return not all(map(self._is_passive, calls))

    def _is_passive(self, call: ast.Call) -> bool:
        """Calls of the app's own functions are, since the calls within them count."""
        name = last_name(call.func)
        is_read = name.startswith("read") or name == "value" and not call.args
        return is_read or name in self._steady | self._functions.keys() | PASSIVE

    def _measures(
        self,
        function: Function,
        loop: ast.stmt,
        counts: set[str],
        exits: list[ast.AST] | None = None,
    ) -> bool:
        exits = exits or _exits(loop)
        deciding = _behind(function, exits)
        inside = [one for one in deciding if one.line >= loop.lineno]
        # What starts afresh in each round is a rate, an average or a debounce, and no amount.
        afresh = [one for one in inside if not one.is_sum]
        is_rate = any(
            counts & _names(one.inputs) and _is_subtracted(one.name, exits) for one in afresh
        )
        if counts & _names(self._with_called(exits + _inputs(deciding))) and not is_rate:
            return True
        reset = _reset(loop)
        inside = [one._replace(is_sum=False) if one.name in reset else one for one in inside]
        sums = _inputs(one for one in inside if one.is_sum)
        if self._sensors(sums + _inputs(_behind(loop, sums))):
            return True
        renewed = {one.name for one in inside}
        earlier = [one for one in deciding if one.name not in renewed]
        # A first reading that only chooses the goal is no starting point.
        goals = _names([*exits, *(_amount(one.inputs[0]) for one in deciding)])
        before: list[ast.AST] = [_amount(one.inputs[0]) for one in earlier if one.name in goals]
        for statement in ast.walk(function):
            match statement:
                case ast.Expr(ast.Call() as call) if call.lineno < loop.lineno:
                    before += [call] * (last_name(call.func) in RESETS)
        return bool(self._sensors(before) & self._sensors(exits + _inputs(inside)))

    def _is_stored(self, function: Function, loop: ast.stmt) -> bool:
        """Whether it writes to a value of the store on which its end depends."""
        ends = _exits(loop) + ([loop.iter] if isinstance(loop, ast.For) else [])
        read = self._with_called(ends + _inputs(_behind(function, ends)))
        for node in _walk(self._with_called([loop])):
            match node:
                case ast.Await(ast.Call(ast.Attribute(owner, method), args)) if method in WRITES:
                    if _name(owner) in _names(read) and _texts(args[:1]) <= _texts(_walk(read)):
                        return True
        return False

    def _sensors(self, trees: list[ast.AST]) -> set[str]:
        """The objects and functions from which those expressions take readings."""
        return {
            _name(getattr(call.func, "value", call.func))
            for call in _walk(self._with_called(trees))
            if isinstance(call, ast.Call)
            and last_name(call.func) not in self._steady | self._functions.keys()
        }

    def _called(self, trees: list[ast.AST]) -> dict[Function, str]:
        """The app's functions that those call, also indirectly, with their paths."""
        found: dict[Function, str] = {}
        pending = list(trees)
        while pending:
            for call in ast.walk(pending.pop()):
                name = last_name(call.func if isinstance(call, ast.Call) else call)
                if name in self._functions:
                    path, function = self._functions[name]
                    is_property = "property" in map(last_name, function.decorator_list)
                    if not (isinstance(call, ast.Call) or is_property):
                        continue
                    pending += [function] * (function not in found)
                    found[function] = path
        return found

    def _with_called(self, trees: list[ast.AST]) -> list[ast.AST]:
        return [*trees, *self._called(trees)]


def _walk(trees: Iterable[ast.AST]) -> Iterator[ast.AST]:
    return (node for tree in trees for node in ast.walk(tree))


def _name(node: ast.AST) -> str:
    if isinstance(node, ast.Subscript):
        return _name(node.value)
    return last_name(node)


def _names(trees: Iterable[ast.AST]) -> set[str]:
    return set(map(_name, _walk(trees))) - {""}


def _texts(nodes: Iterable[ast.AST]) -> set[str]:
    """The string literals among them, such as a dict's keys."""
    return {n.value for n in nodes if isinstance(n, ast.Constant) and isinstance(n.value, str)}


def _inputs(assignments: Iterable[_Assignment]) -> list[ast.AST]:
    return [tree for one in assignments for tree in one.inputs]


def _guarded(node: ast.AST, tests: list[ast.AST]) -> Iterator[tuple[ast.AST, list[ast.AST]]]:
    """Each node in it, with the tests of the `if` statements around that."""
    yield node, tests
    for child in ast.iter_child_nodes(node):
        yield from _guarded(child, [*tests, node.test] if isinstance(node, ast.If) else tests)


def _exits(loop: ast.stmt) -> list[ast.AST]:
    """The conditions that end it."""
    found: list[ast.AST] = [loop.test] if isinstance(loop, ast.While) else []
    for node, tests in _guarded(loop, []):
        found += tests * isinstance(node, ast.Break | ast.Return)
    return found


def _assignments(tree: ast.AST) -> Iterator[_Assignment]:
    for node, tests in _guarded(tree, []):
        match node:
            case ast.AugAssign(target, _, value):
                is_filter = _name(target) in _names([value])  # as in `level += (new - level) / 4`
                yield _Assignment(_name(target), node.lineno, [value, *tests], not is_filter)
            case ast.Assign(targets, value):
                for name in (_name(one) for t in targets for one in getattr(t, "elts", [t])):
                    is_sum = isinstance(value, ast.BinOp) and name in map(
                        _name, (value.left, value.right)
                    )
                    yield _Assignment(name, node.lineno, [value, *tests], is_sum)


def _behind(tree: ast.AST, expressions: list[ast.AST]) -> list[_Assignment]:
    """The assignments in that tree on which those expressions depend."""
    assignments, names = list(_assignments(tree)), _names(expressions)
    while more := _names(_inputs(one for one in assignments if one.name in names)) - names:
        names |= more
    return [one for one in assignments if one.name in names]


def _locals(function: Function) -> set[str]:
    nodes = list(ast.walk(function))
    shared = {n for one in nodes if isinstance(one, ast.Global | ast.Nonlocal) for n in one.names}
    return {n.id for n in nodes if isinstance(n, ast.Name) and type(n.ctx) is ast.Store} - shared


def _reset(tree: ast.AST) -> set[str]:
    """The variables to which it assigns a constant."""
    assigned = (one for one in _assignments(tree) if not one.is_sum)
    return {one.name for one in assigned if isinstance(one.inputs[0], ast.Constant)}


def _amount(value: ast.AST) -> ast.AST:
    """That expression without its condition."""
    return ast.Tuple([value.body, value.orelse]) if isinstance(value, ast.IfExp) else value


def _is_subtracted(name: str, trees: list[ast.AST]) -> bool:
    differences = (one for one in _walk(trees) if isinstance(getattr(one, "op", None), ast.Sub))
    return any(_name(getattr(one, "right", one)) == name for one in differences)
