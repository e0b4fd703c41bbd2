"""Lets variables of a function that are never needed at the same time have one place.

A call of a function that needs more than eleven places takes a piece of MicroPython's heap
(py/objfun.c); a coroutine has its places there for as long as it lives.
"""

import ast
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from itertools import count

from host_tools.toolchain.linker import stack
from host_tools.toolchain.linker.program import Program
from host_tools.toolchain.linker.scopes import Comprehension, Function
from host_tools.toolchain.linker.traversal import STATEMENTS, Visitor, children, walk

PLACES = 11  # of variables and in the midst of expressions, that a call has without the heap
SHARED = "p%d__"
NEW = "n%d__"


def share(program: Program) -> None:
    """Let the variables of all functions do so."""
    for module in program.modules.values():
        for uses in map(_Uses, module.functions()):
            for name, place in _places(uses).items():
                for named, part in uses.found[name].nodes:
                    setattr(named, part, place)
    program.renamed()


def is_dear(function: Function) -> bool:
    """Whether a call of it takes a piece of heap."""
    return len(set(_places(_Uses(function)).values())) + stack.depth(function) > PLACES


def replace(
    function: Function, body: list[ast.stmt], at: int, new: list[ast.stmt], is_seldom: bool = False
) -> bool:
    """Put `new` in the place of one of these statements, unless calls become dearer by that.

    function: in which they are. is_seldom: its calls may. Returns whether it did.
    """
    old, body[at : at + 1] = body[at], new
    if not is_seldom and not isinstance(function, ast.AsyncFunctionDef) and is_dear(function):
        body[at : at + len(new)] = [old]
        if not is_dear(function):
            return False
        body[at : at + 1] = new
    return True


def new_names(program: Program) -> Iterator[str]:
    """For variables of its functions; none is there yet."""
    taken = {node.id for node in program.nodes(ast.Name)}
    return (name for name in map(NEW.__mod__, count()) if name not in taken)


def variables(function: Function) -> list[str]:
    """Its arguments and what it stores."""
    return list(_Uses(function).found)


@dataclass
class _Variable:
    """When it is used first and last.

    end: of the statements that only come when the first use has stored it. nodes: with the part
    that names it. is_captured: by a function within this one.
    """

    first: int
    last: int
    end: int = 0
    nodes: list[tuple[ast.AST, str]] = field(default_factory=list)
    is_stored: bool = False
    is_argument: bool = False
    is_captured: bool = False


def _places(uses: "_Uses") -> dict[str, str]:
    """Variable -> the name that stands for its place: of an argument that has it, or a new one."""
    lives = {name: uses.life(variable) for name, variable in uses.found.items()}
    new = (name for name in map(SHARED.__mod__, count()) if name not in uses.found)
    until: dict[str, int] = {}  # place -> when it is free again
    found = {}
    for name, (first, last) in sorted(lives.items(), key=lambda item: item[1]):
        variable = uses.found[name]
        place = name
        if not variable.is_argument and not variable.is_captured:
            free = (place for place, end in until.items() if end < first)
            place = next(free, "") or next(new)
        until[place] = last
        found[name] = place
    return found


class _Uses(Visitor):
    """The variables of a function, and their uses, counted in the order in which they come."""

    def __init__(self, function: Function) -> None:
        self.found: dict[str, _Variable] = {}
        self._now = 0
        self._loops: list[tuple[int, int]] = []
        self._begun: list[_Variable] = []  # by the statements of the block that is gone through
        listed = function.args
        arguments = [*listed.posonlyargs, *listed.args, *listed.kwonlyargs]
        for argument in (*arguments, listed.vararg, listed.kwarg):
            if argument:
                self._use(argument, "arg", True)
                self.found[argument.arg].is_argument = True
        self._block(function.body)
        others = {name for node in walk(function, STATEMENTS) if isinstance(node, ast.Nonlocal)
                  for name in node.names}  # fmt: skip
        self.found = {
            name: variable for name, variable in self.found.items()
            if variable.is_stored and name not in others
        }  # fmt: skip

    def life(self, variable: _Variable) -> tuple[int, int]:
        """From when to when nothing else may have its place."""
        first, last = variable.first, variable.last
        if variable.is_captured:
            return first, self._now + 1
        for start, end in self._loops:
            is_used = start <= variable.last and variable.first <= end
            # Each turn that uses it has stored it before.
            is_new = start <= variable.first and variable.last <= variable.end
            if is_used and not is_new:
                first, last = min(first, start), max(last, end)
        return first, last

    def _use(self, node: ast.AST, part: str, is_stored: bool) -> None:
        name = getattr(node, part)
        if ":" in name or name.startswith("."):
            return  # no variable of a function
        self._now += 1
        variable = self.found.get(name)
        if variable is None:
            variable = self.found[name] = _Variable(self._now, self._now)
            if is_stored:
                self._begun.append(variable)
        variable.last = self._now
        variable.is_stored = variable.is_stored or is_stored
        variable.nodes.append((node, part))

    def _block(self, body: Sequence[ast.AST]) -> None:
        around, self._begun = self._begun, []
        for node in body:
            self.visit(node)
        for variable in self._begun:
            variable.end = self._now
        self._begun = around

    def _loop(self, body: Sequence[ast.AST]) -> None:
        start = self._now + 1
        self._block(body)
        self._loops.append((start, self._now))

    # Statements, in the order in which MicroPython goes through their parts

    def visit_Assign(self, node: ast.Assign) -> None:
        for part in (node.value, *node.targets):
            self.visit(part)

    def visit_AugAssign(self, node: ast.AugAssign) -> None:
        if isinstance(node.target, ast.Name):
            self._use(node.target, "id", False)
        self.visit(node.value)
        self.visit(node.target)

    def visit_For(self, node: ast.For | ast.AsyncFor) -> None:
        self.visit(node.iter)
        self._loop([node.target, *node.body])
        self._block(node.orelse)

    visit_AsyncFor = visit_For

    def visit_While(self, node: ast.While) -> None:
        is_once = getattr(node, "is_once", False)  # inline.py
        (self._block if is_once else self._loop)([node.test, *node.body])
        self._block(node.orelse)

    def visit_If(self, node: ast.If) -> None:
        self.visit(node.test)
        self._block(node.body)
        self._block(node.orelse)

    def visit_Try(self, node: ast.Try) -> None:
        self._block(node.body)
        for handler in node.handlers:
            self._block([handler])
        self._block(node.orelse)
        self._block(node.finalbody)

    def visit_ExceptHandler(self, node: ast.ExceptHandler) -> None:
        if node.type:
            self.visit(node.type)
        if node.name:
            self._use(node, "name", True)
        self._block(node.body)
        if node.name:
            self._use(node, "name", True)  # it is deleted

    def visit_With(self, node: ast.With | ast.AsyncWith) -> None:
        for item in node.items:
            self.visit(item)
        self._block(node.body)

    visit_AsyncWith = visit_With

    # Names

    def visit_Name(self, node: ast.Name) -> None:
        if node.id == "super":  # which asks for the first argument
            next(iter(self.found.values())).is_captured = True
        self._use(node, "id", not isinstance(node.ctx, ast.Load))

    def visit_alias(self, node: ast.alias) -> None:
        if node.asname:
            self._use(node, "asname", True)

    def _inner(self, node: ast.AST, own: Sequence[str] = ()) -> None:
        """A function within this one."""
        for inner in walk(node):
            if isinstance(inner, ast.Name) and inner.id not in own:
                self._use(inner, "id", False)
                if inner.id in self.found:
                    self.found[inner.id].is_captured = True

    def _comprehension(self, node: Comprehension) -> None:
        first, *_ = node.generators
        self.visit(first.iter)
        own = [name.id for generator in node.generators for name in walk(generator.target)
               if isinstance(name, ast.Name)]  # fmt: skip
        for part in children(node):
            if part is not first:
                self._inner(part, own)
        for test in first.ifs:
            self._inner(test, own)

    visit_ListComp = visit_SetComp = visit_DictComp = visit_GeneratorExp = _comprehension

    def visit_Lambda(self, node: ast.Lambda) -> None:
        self._inner(node)

    def _definition(self, node: Function | ast.ClassDef) -> None:
        self._inner(node)
        self._use(node, "name", True)

    visit_FunctionDef = visit_AsyncFunctionDef = visit_ClassDef = _definition
