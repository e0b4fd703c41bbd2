"""Puts the values of constants where their names stand, in all modules of a program.

A name of a module takes ten bytes of heap, beside the value.
"""

import ast
import copy
import operator
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator

from host_tools.toolchain.linker.parser import constant
from host_tools.toolchain.linker.program import Program
from host_tools.toolchain.linker.scopes import Function
from host_tools.toolchain.linker.traversal import Transformer, walk

SHORT = 10  # characters: MicroPython keeps such texts like names (MICROPY_ALLOC_PARSE_INTERN...)
IDENTITY = 10  # uses that stand for an `is`: what is compared so has to stay one object
FEW = 5  # uses, up to which short bytes take less where they are than a name for them

_OPERATORS: dict[type[ast.AST], Callable[..., object]] = {
    ast.Add: operator.add,
    ast.Sub: operator.sub,
    ast.Mult: operator.mul,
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
    for module in program.modules.values():
        module.tree.body = [part for node in module.tree.body for part in one_by_one(node)]
    uses, local = _uses(program), _read_in_one_piece(program)
    assigned = Counter(name for m in program.modules.values() for name in _stored(m.tree))
    values: dict[str, ast.expr] = {}
    is_new = True
    while is_new:
        is_new = False
        folder = _Folder(program, values)
        for module in program.modules.values():
            folder.visit(module.tree)
            for name, value in _constants(module.tree.body):
                if name in values or assigned[name] > 1:
                    continue
                if _may_stand(value, uses[name], name in local):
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
    found: Counter[str] = Counter()
    for module in program.modules.values():
        for node in walk(module.tree):
            if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Load) and ":" in node.id:
                found[program.symbol(node.id)] += 1
            elif isinstance(node, ast.Compare) and isinstance(node.ops[0], ast.Is | ast.IsNot):
                for side in (node.left, *node.comparators):
                    if isinstance(side, ast.Name) and ":" in side.id:
                        found[program.symbol(side.id)] += IDENTITY
    return found


def _read_in_one_piece(program: Program) -> set[str]:
    pieces = defaultdict(set)
    for module in program.modules.values():
        for node in walk(module.tree):
            if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Load) and ":" in node.id:
                pieces[program.symbol(node.id)].add(program.home[module.name])
    return {name for name in pieces if len(pieces[name]) == 1}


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


def _stored(tree: ast.AST) -> Iterator[str]:
    for node in walk(tree):
        if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store | ast.Del):
            yield node.id
        elif isinstance(node, ast.Global):
            yield from 2 * node.names
        elif isinstance(node, ast.alias) and node.asname:
            yield from 2 * [node.asname]
        elif isinstance(node, ast.ExceptHandler | Function | ast.ClassDef) and node.name:
            yield from 2 * [node.name]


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
                return copy.deepcopy(self._values[name])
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
