"""Puts the values of constants where their names stand, in all modules of a program.

A name of a module takes ten bytes of heap, beside the value.
"""

import ast
import operator
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from typing import get_args

from host_tools.toolchain.linker.parser import constant
from host_tools.toolchain.linker.program import Module, Program
from host_tools.toolchain.linker.scopes import Function
from host_tools.toolchain.linker.traversal import Transformer, clone

SHORT = 10  # characters: MicroPython keeps such texts like names (MICROPY_ALLOC_PARSE_INTERN...)
IDENTITY = 10  # uses that stand for an `is`: what is compared so has to stay one object
FEW = 5  # uses, up to which short bytes take less where they are than a name for them

_OPERATORS: dict[type[ast.AST], Callable[..., object]] = {
    ast.Add: operator.add,
    ast.Sub: operator.sub,
    ast.Mult: operator.mul,
    ast.Pow: operator.pow,
    ast.FloorDiv: operator.floordiv,
    ast.Mod: operator.mod,
    ast.LShift: operator.lshift,
    ast.RShift: operator.rshift,
    ast.BitOr: operator.or_,
    ast.BitAnd: operator.and_,
    ast.BitXor: operator.xor,
    ast.USub: operator.neg,
    ast.Invert: operator.invert,
    ast.UAdd: operator.pos,
}


def inline(program: Program) -> None:
    """Put numbers, truth values and short texts in the place of names that are assigned once.

    Longer texts if one place alone asks for them. Tuples of all these if one piece alone does,
    because the compiler stores equal constants of a file once.
    """
    reads = {name: set(_reads(program, module)) for name, module in program.modules.items()}
    uses, assigned = _uses(program), Counter(_stored(program))
    pieces = Counter(n for p in program.pieces for n in set().union(*(reads[m] for m in p.modules)))
    for module in program.modules.values():
        module.tree.body = [part for node in module.tree.body for part in one_by_one(node)]
    values: dict[str, ast.expr] = {}
    folded: dict[str, set[str]] = {}  # The constants that each module has been given.
    is_new = True
    while is_new:
        is_new = False
        for module in program.modules.values():
            known = reads[module.name] & values.keys()
            if folded.get(module.name) == known:
                continue
            folded[module.name] = known
            _Folder(program, values).visit(module.tree)
            module.changed()
            for name, value in _constants(module.tree.body):
                if name in values or assigned[name] > 1:
                    continue
                if _may_stand(value, uses[name], pieces[name] == 1):
                    values[name] = value
                    is_new = True


def one_by_one(node: ast.stmt) -> list[ast.stmt]:
    """The same as `a, b = 1, 2` is, one by one."""
    if not isinstance(node, ast.Assign) or len(node.targets) > 1:
        return [node]
    target, value = node.targets[0], node.value
    if not isinstance(target, ast.Tuple):
        return [node]
    values = list(value.elts) if isinstance(value, ast.Tuple) else _counted(value)
    if len(values) != len(target.elts) or not all(isinstance(v, ast.Constant) for v in values):
        return [node]
    return [ast.Assign([t], v, lineno=0) for t, v in zip(target.elts, values, strict=True)]


def _counted(value: ast.expr) -> list[ast.expr]:
    """What `range(9)` gives."""
    if isinstance(value, ast.Call) and ast.unparse(value.func) == "range":
        match value.args:
            case [ast.Constant(int(end))]:
                return [constant(i) for i in range(end)]
    return []


def _uses(program: Program) -> Counter[str]:
    """How often each global is asked for."""
    found = Counter(name for module in program.modules.values() for name in _reads(program, module))
    for node in program.nodes(ast.Compare):
        if isinstance(node.ops[0], ast.Is | ast.IsNot):
            for side in (node.left, *node.comparators):
                if isinstance(side, ast.Name) and ":" in side.id:
                    found[program.symbol(side.id)] += IDENTITY
    return found


def _reads(program: Program, module: Module) -> list[str]:
    names = module.nodes(ast.Name)
    return [program.symbol(n.id) for n in names if ":" in n.id and isinstance(n.ctx, ast.Load)]


def _may_stand(value: ast.expr, uses: int, is_in_one_piece: bool) -> bool:
    """Whether it can take the place of its name, for which so many places ask."""
    if isinstance(value, ast.Tuple):
        return is_in_one_piece and uses < IDENTITY
    assert isinstance(value, ast.Constant)
    known = value.value
    if isinstance(known, str | bytes):
        is_kept = isinstance(known, bytes) and uses >= FEW  # each place would name it anew
        return uses == 1 or len(known) <= SHORT and not is_kept
    return True


def _stored(program: Program) -> list[str | None]:
    """The name of each assignment. Any other binding counts twice, so that it is no constant."""
    bound = [node.asname for node in program.nodes(ast.alias)]
    bound += [name for node in program.nodes(ast.Global) for name in node.names]
    for cls in get_args(Function | ast.ClassDef | ast.ExceptHandler):
        bound += [node.name for node in program.nodes(cls)]
    return 2 * bound + [n.id for n in program.nodes(ast.Name) if not isinstance(n.ctx, ast.Load)]


def _constants(body: Iterable[ast.stmt]) -> Iterator[tuple[str, ast.expr]]:
    for node in body:
        if isinstance(node, ast.Assign) and _is_constant(node.value):
            for target in node.targets:
                if isinstance(target, ast.Name):
                    yield target.id, node.value


def _is_constant(node: ast.expr) -> bool:
    if isinstance(node, ast.Tuple):
        return all(map(_is_constant, node.elts))
    return isinstance(node, ast.Constant) and isinstance(node.value, int | str | bytes | None)


class _Folder(Transformer):
    def __init__(self, program: Program, values: dict[str, ast.expr]) -> None:
        self._program = program
        self._values = values

    def visit_Name(self, node: ast.Name) -> ast.AST:
        if isinstance(node.ctx, ast.Load) and ":" in node.id:
            name = self._program.symbol(node.id)
            if name in self._values:
                return clone(self._values[name])
        return node

    def visit_BinOp(self, node: ast.BinOp) -> ast.AST:
        self.generic_visit(node)
        return _folded(node, node.op, node.left, node.right)

    def visit_UnaryOp(self, node: ast.UnaryOp) -> ast.AST:
        self.generic_visit(node)
        return _folded(node, node.op, node.operand)

    def visit_Call(self, node: ast.Call) -> ast.AST:
        """`bytes(8)` and `bytes((1,))`, too, are constants."""
        self.generic_visit(node)
        is_bytes = isinstance(node.func, ast.Name) and node.func.id == "bytes"
        if is_bytes and len(node.args) == 1 and _is_constant(node.args[0]):
            made = bytes(ast.literal_eval(node.args[0]))
            return constant(made) if len(made) <= SHORT else node
        return node


def _folded(node: ast.expr, op: ast.AST, *operands: ast.expr) -> ast.expr:
    values = [operand.value if isinstance(operand, ast.Constant) else None for operand in operands]
    kinds = [type(value) for value in values]
    if type(op) in _OPERATORS and all(kind is int for kind in kinds):
        return constant(_OPERATORS[type(op)](*values))
    if isinstance(op, ast.Mod) and kinds == [str, int]:
        made = operator.mod(*values)
        return constant(made) if len(made) <= SHORT else node
    return node
