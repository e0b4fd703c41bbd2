"""Puts functions that are called from one place there: each costs some 40 bytes beside its code.

Only where the program does the same afterwards, and no call becomes dearer (slots.py). Code that is
loaded on demand keeps short functions, since the heap may have no long piece by then.
"""

import ast
import copy
from collections.abc import Container, Iterator, Sequence

from host_tools.toolchain.linker import origins, returns
from host_tools.toolchain.linker.candidates import (
    Candidate,
    callees,
    candidates,
    given,
    innermost,
    is_fixed,
    name_of,
)
from host_tools.toolchain.linker.eval_order import first_call
from host_tools.toolchain.linker.passes import slots
from host_tools.toolchain.linker.passes.slots import replace, variables
from host_tools.toolchain.linker.program import Program
from host_tools.toolchain.linker.returns import Emit, bodies
from host_tools.toolchain.linker.scopes import Function
from host_tools.toolchain.linker.traversal import Transformer, clone, walk

INNER = "w%d__"  # variables of comprehensions in what was put somewhere
MAX_LAZY_SIZE = 90  # by `_size`, of a function that is loaded on demand: about 240 bytes

# The part of a statement that is evaluated first, and from which a call may be taken
PARTS = {
    ast.Expr: "value", ast.Return: "value", ast.Assign: "value", ast.AugAssign: "value",
    ast.If: "test", ast.While: "test", ast.For: "iter",
}  # fmt: skip

Replaced = tuple[str, list[ast.stmt]]


def inline(program: Program, kept: Container[str], seldom: Container[str] = ()) -> None:
    """kept: names of globals ("module:name") and of attributes whose functions stay.

    seldom: see `linker.link`.
    """
    stuck: set[str] = set()  # These functions can't be inlined.
    inliner = Inliner(program, seldom, slots.new_names(program))

    def is_wanted(one: Candidate) -> bool:
        return len(one.calls) == 1 and one.name not in stuck and not _would_be_loaded(program, one)

    while ready := innermost(program, candidates(program, kept, is_wanted)):
        left = dict(ready)
        callers = {caller for found in ready.values() for caller in found.callers}
        for module in filter(callers.__contains__, program.modules):
            for function in program.modules[module].functions():
                inliner.replace_calls(module, function, left)
        for name in ready.keys() - left.keys():
            ready[name].forget(program)
        stuck.update(left)


def _would_be_loaded(program: Program, found: Candidate) -> bool:
    """Whether it would leave a piece that is loaded on demand for one that always takes heap."""
    is_lazy = [
        program.pieces[program.home[name]].is_lazy for name in (found.module, *found.callers)
    ]
    return is_lazy[0] and not all(is_lazy)


def _size(code: ast.AST) -> int:
    """Roughly, how many instructions it becomes."""
    counted = ast.Name, ast.Attribute, ast.Constant, ast.Call, ast.stmt
    return sum(isinstance(node, counted) for node in walk(code))


class Inliner:
    """Replaces calls with the bodies of their functions. new: names for variables."""

    def __init__(self, program: Program, seldom: Container[str], new: Iterator[str]) -> None:
        self._program = program
        self._seldom = seldom
        self._new = new
        self._module = ""  # that is gone through
        self._ready: dict[str, Candidate] = {}

    def replace_calls(self, module: str, function: Function, ready: dict[str, Candidate]) -> None:
        """Replace at most one call of each function in `ready`, and remove those from `ready`."""
        self._module, self._ready = module, ready
        if ready and self._calls_ready(function):
            self._go_through(function, function.body, True)

    def _name(self, call: ast.Call) -> str:
        return name_of(self._program, call)

    def _calls_ready(self, node: ast.AST) -> bool:
        return not self._ready.keys().isdisjoint(callees(self._program, node))

    def _go_through(self, function: Function, body: list[ast.stmt], ends: bool) -> None:
        """Replace calls among these statements of `function`. ends: it does, behind them."""
        at = 0
        while at < len(body) and self._ready:
            is_last = ends and at == len(body) - 1
            found = self._replaced(body[at], is_last)
            if found and self._is_too_long(function, found[1]):
                found = None
            if found and replace(function, body, at, found[1], self._is_seldom(function)):
                self._program.changed([self._module])
                del self._ready[found[0]]  # and once more: there may be another call
            else:
                for inner in bodies(body[at]):
                    self._go_through(function, inner, is_last and isinstance(body[at], ast.If))
                at += 1

    def _is_seldom(self, function: Function) -> bool:
        return self._module in self._seldom or origins.of([function])[0].name in self._seldom

    def _is_too_long(self, function: Function, more: list[ast.stmt]) -> bool:
        is_lazy = self._program.pieces[self._program.home[self._module]].is_lazy
        return is_lazy and _size(function) + sum(map(_size, more)) > MAX_LAZY_SIZE

    def _replaced(self, node: ast.stmt, is_last: bool) -> Replaced | None:
        """The name of a function that a statement calls, and what can stand for that statement."""
        part = PARTS.get(type(node), "")
        value = getattr(node, part, None)
        if value is None or not self._calls_ready(value):
            return None
        if isinstance(node, ast.While):
            return self._replaced_test(node)
        if isinstance(node, ast.AugAssign) and not is_fixed(self._program, node.target):
            return None  # its old value is looked up before the call, which may change it
        if isinstance(value, ast.BoolOp) and not self._calls_ready(value.values[0]):
            return self._replaced_later(node, part, value)
        if isinstance(value, ast.IfExp) and not self._calls_ready(value.test):
            return self._replaced_branch(node, part, value, is_last)
        place = value if self._is_ready(value) else first_call(value)
        if place is None or not self._is_ready(place):
            return None
        call = place.value if isinstance(place, ast.Await) else place
        assert isinstance(call, ast.Call)
        name = self._name(call)
        found = self._ready[name]
        new: list[ast.stmt] | None
        if place is not value or not isinstance(node, ast.Expr | ast.Return | ast.Assign):
            result = next(self._new)
            given = ast.Name(result, ast.Load())
            rest = _with(node, part, clone(value, {place: given}))
            new = self._put(found, call, lambda v: [_assign(result, v)])
            return (name, [*new, rest]) if new else None
        if isinstance(node, ast.Return):
            new = self._put(found, call, None, [] if is_last else [ast.Return(None)])
        elif isinstance(node, ast.Assign):
            targets = node.targets
            new = self._put(
                found, call,
                lambda v: [ast.Assign([*map(clone, targets)], v or ast.Constant(None), lineno=0)],
            )  # fmt: skip
        else:
            new = self._put(found, call, None if is_last else returns.nothing, is_quiet=True)
        return (name, new) if new else None

    def _is_ready(self, node: ast.expr) -> bool:
        """Whether the expression is a call of one of these functions, and of what it gives."""
        call = node.value if isinstance(node, ast.Await) else node
        found = self._ready.get(self._name(call)) if isinstance(call, ast.Call) else None
        # Else it is a coroutine that is handed on, or one that a function has made.
        return found is not None and found.is_async == isinstance(node, ast.Await)

    def _replaced_test(self, node: ast.While) -> Replaced | None:
        if node.orelse:
            return None
        test = ast.If(ast.UnaryOp(ast.Not(), node.test), [ast.Break()], [])
        found = self._replaced(test, False)
        loop = ast.While(ast.Constant(True), [*(found[1] if found else []), *node.body], [])
        return found and (found[0], [loop])

    def _replaced_later(self, node: ast.stmt, part: str, value: ast.BoolOp) -> Replaced | None:
        """Of `a and f()`."""
        at = next(i for i, operand in enumerate(value.values) if self._calls_ready(operand))
        before, behind = _joined(value.op, value.values[:at]), _joined(value.op, value.values[at:])
        if isinstance(node, ast.If) and isinstance(value.op, ast.And) and not node.orelse:
            found = self._replaced(ast.If(behind, node.body, []), False)
            return found and (found[0], [ast.If(before, found[1], [])])
        result = next(self._new)
        found = self._replaced(_assign(result, behind), False)
        if found is None:
            return None
        test: ast.expr = ast.Name(result, ast.Load())
        rest = _with(node, part, ast.Name(result, ast.Load()))
        if isinstance(value.op, ast.Or):
            test = ast.UnaryOp(ast.Not(), test)
        return found[0], [_assign(result, before), ast.If(test, found[1], []), rest]

    def _replaced_branch(
        self, node: ast.stmt, part: str, value: ast.IfExp, is_last: bool
    ) -> Replaced | None:
        """Of `f() if a else b`."""
        if not isinstance(node, ast.Expr | ast.Return | ast.Assign):
            return None
        branches = [_with(node, part, value.body), _with(node, part, value.orelse)]
        for i, branch in enumerate(branches):
            if found := self._replaced(branch, is_last):
                new = [[other] for other in branches]
                new[i] = found[1]
                return found[0], [ast.If(value.test, new[0], new[1])]
        return None

    def _put(
        self,
        found: Candidate,
        call: ast.Call,
        emit: Emit | None,
        end: Sequence[ast.stmt] = (),
        is_quiet: bool = False,
    ) -> list[ast.stmt] | None:
        """The body of the function that is called, for another one.

        emit: what is made of its results; None: they are returned, and `end` is what it ends with.
        is_quiet: nobody wants them.
        """
        arguments = given(found, call)
        if arguments is None:
            return None
        body = list(map(clone, found.function.body))  # what follows may change it
        names = (node for node in walk(ast.Module(body, [])) if isinstance(node, ast.Name))
        stored = {node.id for node in names if _is_stored(node)}
        new: dict[str, ast.expr | str] = {}
        for argument, value in arguments:
            if is_fixed(self._program, value) and argument not in stored:
                new[argument] = value
        for variable in variables(found.function):
            if variable not in new:
                new[variable] = next(self._new)
        # The variables of comprehensions must not hide what is handed in.
        inner = sorted(name for name in stored if name not in new and ":" not in name)
        new |= {name: INNER % i for i, name in enumerate(inner)}
        Replacer(new).visit(ast.Module(body, []))
        before = [_assign(own, v) for a, v in arguments if isinstance(own := new[a], str)]
        if emit is None and is_quiet:
            body = returns.Quiet().visit(ast.Module(body, [])).body
        if emit is None:
            made: list[ast.stmt] | None = body if returns.ends(body) else [*body, *end]
        else:
            made = returns.without(body, emit)
        return None if made is None else before + made or [ast.Pass()]


def _with(node: ast.stmt, part: str, value: ast.expr) -> ast.stmt:
    """The same statement with another value."""
    new = copy.copy(node)
    setattr(new, part, value)
    return new


def _joined(op: ast.boolop, values: list[ast.expr]) -> ast.expr:
    return ast.BoolOp(op, values) if len(values) > 1 else values[0]


def _assign(name: str, value: ast.expr | None) -> ast.stmt:
    return ast.Assign([ast.Name(name, ast.Store())], value or ast.Constant(None), lineno=0)


def _is_stored(node: ast.AST) -> bool:
    return isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store | ast.Del)


class Replacer(Transformer):
    """Gives variables other names, or what they stand for."""

    def __init__(self, new: dict[str, ast.expr | str]) -> None:
        self._new = new

    def visit_Name(self, node: ast.Name) -> ast.AST:
        new = self._new.get(node.id)
        if isinstance(new, str):
            node.id = new
        elif new is not None:
            return clone(new)
        return node

    def visit_ExceptHandler(self, node: ast.ExceptHandler) -> ast.AST:
        new = self._new.get(node.name or "")
        if isinstance(new, str):
            node.name = new
        return self.generic_visit(node)

    def visit_alias(self, node: ast.alias) -> ast.AST:
        new = self._new.get(node.asname or "")
        if isinstance(new, str):
            node.asname = new
        return node
