"""Shortens the bytecode of linked firmware, which mpy-cross emits without optimizing it.

Line numbers, if any, become wrong. No rule makes a function's stack deeper, or moves code into or
out of a `try` or `with`. The opcodes are those of MicroPython's py/bc0.h.
"""

from collections import Counter, defaultdict
from collections.abc import Container, Iterator, Mapping
from itertools import accumulate, pairwise, permutations

from host_tools.toolchain.mpy.bytecode import (
    LOAD_CONST_STRING,
    SHORT,
    SIGNED_JUMPS,
    Function,
    Module,
    has_name,
    is_jump,
)

LOAD_ATTR, STORE_ATTR, IMPORT_NAME = 0x13, 0x18, 0x1B
LOAD_INT, LOAD_CONST_OBJ, DELETE_FAST, BUILD_TUPLE = 0x22, 0x23, 0x28, 0x2A
UNWIND_JUMP, JUMP, JUMP_IF_TRUE, JUMP_IF_FALSE = 0x40, 0x42, 0x43, 0x44
LOAD_FALSE, LOAD_NONE, LOAD_TRUE = 0x50, 0x51, 0x52
DUP_TOP, ROT_TWO, END_FINALLY, YIELD, YIELD_FROM = 0x57, 0x5A, 0x5D, 0x67, 0x68
RETURN, RAISE, NOT = 0x63, 0x65, 0xD3
SETUP_BLOCK = range(0x47, 0x4A)
LOAD_FAST, STORE_FAST = range(0xB0, 0xC0), range(0xC0, 0xD0)
LOAD_GLOBAL, LOAD_SMALL_INT = 0x12, range(0x70, 0xB0)
PUSHING = {LOAD_CONST_STRING, LOAD_GLOBAL, LOAD_INT, LOAD_CONST_OBJ, *LOAD_SMALL_INT, *LOAD_FAST}
OPPOSITE = {JUMP_IF_TRUE: JUMP_IF_FALSE, JUMP_IF_FALSE: JUMP_IF_TRUE}
POPPING = {0x45: JUMP_IF_TRUE, 0x46: JUMP_IF_FALSE}  # the jumps of `or` and `and` keep their value
TAKEN_JUMP = {LOAD_FALSE: JUMP_IF_FALSE, LOAD_NONE: JUMP_IF_FALSE, LOAD_TRUE: JUMP_IF_TRUE}
EXITS = JUMP, RETURN, RAISE  # the next instruction doesn't follow these
CONSTANT_BYTES = 12  # that an integer must save to get a slot in the table of constants


class Op:
    """data: the instruction without a jump's offset; empty once it is deleted."""

    def __init__(self, data: bytes) -> None:
        self.data, self.code = data, data[0] if data else 0
        self.target: Op | None = None

    def become(self, *data: int, target: "Op | None" = None) -> None:
        self.data, self.code, self.target = bytes(data), data[0] if data else 0, target


def optimize(
    data: bytes, positional: Container[int] = (), interned: Container[str] | None = None
) -> bytes:
    """The file of a module that does the same with shorter functions.

    positional: the numbers of the functions that are never called with a keyword. interned: for a
    module that gets unloaded, the strings that must stay in its table of names.
    """
    module = Module(data)
    functions = {n: f for n, f in enumerate(module.functions) if f.stays}
    integers = _frequent_integers(module)
    strings = {} if interned is None else _passing_strings(module, interned)
    loads = [(LOAD_INT, value) for value in integers] + [(LOAD_CONST_STRING, at) for at in strings]
    slots = dict(zip(loads, range(len(module.constants), SHORT), strict=False))
    codes = {n: _assemble(_shorten(_decode(f, data, slots))) for n, f in functions.items()}
    result = Module(module.with_code(codes, [*integers, *strings.values()], positional))
    return result.with_names({at: "" for at in strings if (LOAD_CONST_STRING, at) in slots})


def _passing_strings(module: Module, interned: Container[str]) -> dict[int, str]:
    """The names that are only loaded as strings, by their places.

    mpy-cross interns each short string, which keeps it in the heap for good. A constant leaves with
    its module.
    """
    needed = {0}  # the module's own name
    for function in module.functions:
        needed.update((function.place, *function.arguments))
        needed.update(
            instruction.operand
            for instruction in filter(has_name, function.code)
            if instruction.code != LOAD_CONST_STRING or not function.stays
        )
    return {
        at: name
        for at, name in enumerate(module.names)
        if isinstance(name, str) and name not in interned and at not in needed
    }


def _frequent_integers(module: Module) -> list[int]:
    """Those that are worth a constant: loading one takes two bytes, and a literal up to six."""
    if len(module.names) <= SHORT:
        return []  # it may be loaded on demand, when its tables must fit into 256 bytes together
    saved: Counter[int] = Counter()
    for function in module.functions:
        for load, after in pairwise(function.code if function.stays else ()):
            if load.code == LOAD_INT and not module.is_negative(load.at):
                saved[load.operand] += after.at - load.at - 2
    best = saved.most_common(max(0, SHORT - len(module.constants)))
    return [value for value, size in best if size >= CONSTANT_BYTES]


def _decode(function: Function, data: bytes, slots: Mapping[tuple[int, int], int]) -> list[Op]:
    """slots: the constant that replaces a load, by that instruction's opcode and operand."""
    offsets = [*(instruction.at for instruction in function.code), function.end]
    ops = {at: Op(data[at:end]) for at, end in pairwise(offsets)}
    for instruction in function.code:
        at, code, operand = instruction
        op = ops[at]
        if is_jump(instruction):
            op.become(code, *op.data[-1:] * (code == UNWIND_JUMP), target=ops[operand])
        elif (code, operand) in slots and not (code == LOAD_INT and op.data[1] & 0x40):
            op.become(LOAD_CONST_OBJ, slots[code, operand])
    return list(ops.values())


def _shorten(ops: list[Op]) -> list[Op]:
    _drop_import_lists(ops)
    _shorten_updates(ops)
    ops = _simplify_jumps(ops)
    # A generator would keep a variable's old value for long.
    if not {op.code for op in ops} & {YIELD, YIELD_FROM}:
        while _drop_a_temporary(ops):
            ops = _reachable(ops)
        while _swap_a_temporary(ops):
            ops = _reachable(ops)
    _fold_conditions(ops)
    ops = _simplify_jumps(ops)
    while _test_directly(ops):
        ops = _simplify_jumps(ops)
    while shorter := _merge_a_tail(ops):
        ops = shorter
    for op in ops:
        if op.code == JUMP and op.target and op.target.code == RETURN:
            op.become(RETURN)
    return _reachable(ops)


def _drop_import_lists(ops: list[Op]) -> None:
    """`from a import b` passes ("b",). True does the same, as in py/runtime.c, `mp_import_from`."""
    for at, (names, load) in enumerate(pairwise(ops)):
        if load.code == IMPORT_NAME and names.code == BUILD_TUPLE and len(names.data) == 2:
            for name in ops[at - names.data[1] : at]:
                assert name.code == LOAD_CONST_STRING
                name.become()
            names.become(LOAD_TRUE)


def _shorten_updates(ops: list[Op]) -> None:
    """In `a.b += c`, load the local `a` again instead of keeping it on the stack. Drop `a = a`."""
    targets = {op.target for op in ops}
    for at, (load, second) in enumerate(pairwise(ops)):
        if load.code not in LOAD_FAST or second in targets:
            continue
        if second.code == STORE_FAST[LOAD_FAST.index(load.code)]:
            load.become()
            second.become()
        elif second.code == DUP_TOP and ops[at + 2].code == LOAD_ATTR:
            for op, store in pairwise(ops[at + 3 :]):
                if op.target or op.code in STORE_FAST:
                    break
                if op.code == ROT_TWO and store.code == STORE_ATTR:
                    second.become()
                    op.become(load.code)
                    break


def _drop_a_temporary(ops: list[Op]) -> bool:
    """Leave a value on the stack that every path stores just before its only use."""
    before: defaultdict[Op, list[Op]] = defaultdict(list, {ops[0]: [Op(b"")]})
    following = dict(pairwise(ops))
    for op in ops:
        for after in _successors(op, following):
            before[after].append(op)
    for load in ops:
        if load.code in LOAD_FAST:
            code = STORE_FAST[LOAD_FAST.index(load.code)]
            stores = [s for op in before[load] for s in (before[op] if op.code == JUMP else [op])]
            if all(op.code == code for op in stores) and not _is_read_again(load, code, following):
                for op in (load, *stores):
                    op.become()
                return True
    return False


def _swap_a_temporary(ops: list[Op]) -> bool:
    """In `a = f(); g(a)`, leave `a` on the stack while `g` is loaded, and then swap the two."""
    following = dict(pairwise(ops))
    targets = {op.target for op in ops}
    for store, other in following.items():
        if store.code in STORE_FAST and other.code in PUSHING and other not in targets:
            load = following[other]
            while load.code == LOAD_ATTR and load not in targets:
                load = following[load]
            is_its_load = other.code != load.code == LOAD_FAST[STORE_FAST.index(store.code)]
            if is_its_load and load not in targets:
                if not _is_read_again(load, store.code, following):
                    store.become()
                    load.become(ROT_TWO)
                    return True
    return False


def _is_read_again(load: Op, store: int, following: Mapping[Op, Op]) -> bool:
    handlers = [op.target for op in following if op.target and op.code in SETUP_BLOCK]
    seen, waiting = set(), [following[load], *handlers]
    deletion = bytes([DELETE_FAST, LOAD_FAST.index(load.code)])  # which fails if it has no value
    while waiting:
        op = waiting.pop()
        if op.code == load.code or op.data == deletion:
            return True
        if op not in seen and op.code != store:
            seen.add(op)
            waiting += _successors(op, following)
    return False


def _successors(op: Op, following: Mapping[Op, Op]) -> Iterator[Op]:
    after = None if op.code in EXITS else following.get(op)
    return filter(None, (op.target, after))


def _fold_conditions(ops: list[Op]) -> None:
    """A constant that is only tested becomes a jump. Inlined predicates leave these."""
    following = dict(pairwise(ops))
    for op, after in following.items():
        test = after.target if after.code == JUMP else after
        if op.code in TAKEN_JUMP and test and test.code in OPPOSITE:
            is_taken = test.code == TAKEN_JUMP[op.code]
            op.become(JUMP, target=test.target if is_taken else following[test])


def _test_directly(ops: list[Op]) -> bool:
    """Replace one `and`, `or` or `not` whose result is only tested with a conditional jump."""
    following = dict(pairwise(ops))
    targets = {op.target for op in ops}
    for op, after in following.items():
        if op.code in POPPING and op.target and op.target.code in OPPOSITE:
            code, test = POPPING[op.code], op.target
            op.become(code, target=test.target if test.code == code else following[test])
            return True
        if op.code == NOT and after.code in OPPOSITE and after not in targets:
            op.become()
            after.become(OPPOSITE[after.code], target=after.target)
            return True
    return False


def _simplify_jumps(ops: list[Op]) -> list[Op]:
    """Skip jumps to jumps, to the next instruction, and over a jump."""
    while True:
        ops = _reachable(ops)
        chained = [op for op in ops if op.target and op.target.code == JUMP]
        for op in chained:
            seen = set()
            while op.code in (JUMP, *OPPOSITE) and op.target and op.target.code == JUMP:
                if op.target in seen:
                    break
                seen.add(op.target)
                op.target = op.target.target
        ops = _reachable(ops) if chained else ops
        targets = {op.target for op in ops}
        for op, second, third in zip(ops, ops[1:], [*ops[2:], None], strict=False):
            if op.target is second and op.code == JUMP:
                op.become()
            elif op.target is third and op.code in OPPOSITE:
                if second.code == JUMP and second not in targets:
                    op.become(OPPOSITE[op.code], target=second.target)
                    second.become()
        if all(op.data for op in ops):
            return ops


def _reachable(ops: list[Op]) -> list[Op]:
    """Without deleted and unreachable instructions."""
    following = dict(pairwise(ops))
    reached, waiting = set(), [ops[0]]
    while waiting:
        op = waiting.pop()
        while op not in reached:
            reached.add(op)
            if op.target:
                while not op.target.data:
                    op.target = following[op.target]
                waiting.append(op.target)
            if op.code not in EXITS:
                op = following.get(op, op)
    return [op for op in ops if op in reached and op.data]


def _merge_a_tail(ops: list[Op]) -> list[Op] | None:
    """Replace instructions with a jump to equal ones that end alike, if that is shorter."""
    size, tried = 0, set()
    for length, end, other in sorted(_equal_tails(ops), key=lambda t: (-t[0], abs(t[1] - t[2]))):
        if end in tried:
            continue  # only its best partner: a long function has thousands of pairs
        tried.add(end)
        copies = {op: Op(op.data) for op in ops}
        for op, copy in copies.items():
            copy.target = op.target and copies[op.target]
        merged = list(copies.values())
        for back in range(length):
            merged[end - back].become(JUMP, target=merged[other - back])
        merged = _simplify_jumps(merged)
        size = size or _size(ops)
        if _size(merged) < size:
            return merged
    return None


def _equal_tails(ops: list[Op]) -> list[tuple[int, int, int]]:
    """(length, last index of one, of the other), outside of all `try` and `with` blocks."""
    is_free, depth = [], 0
    for op in ops:
        depth += op.code in SETUP_BLOCK
        is_free.append(not depth)
        depth -= op.code == END_FINALLY
    ends: defaultdict[Op | None, list[int]] = defaultdict(list)  # by what runs next
    for at, op in enumerate(ops):
        if op.code in (RETURN, RAISE):
            ends[None].append(at)
        elif op.code != JUMP and at + 1 < len(ops):
            after = ops[at + 1]
            ends[after.target if after.code == JUMP else after].append(at)

    def length(one: int, other: int) -> int:
        limit = min(one + 1, other + 1, abs(one - other))
        for back in range(limit):
            a, b = ops[one - back], ops[other - back]
            is_equal = a.data == b.data and a.target is b.target and a.code != JUMP
            if not (is_equal and is_free[one - back] and is_free[other - back]):
                return back
        return limit

    pairs = (pair for group in ends.values() if len(group) > 1 for pair in permutations(group, 2))
    tails = [(length(a, b), a, b) for a, b in pairs if ops[a].data == ops[b].data]
    return [tail for tail in tails if tail[0] > (ops[tail[1]].code in EXITS)]


def _assemble(ops: list[Op]) -> bytes:
    offsets = _offsets(ops)
    return b"".join(op.data[:1] + offsets.get(op, b"") + op.data[1:] for op in ops)


def _size(ops: list[Op]) -> int:
    return sum([len(op.data) for op in ops]) + sum(map(len, _offsets(ops).values()))


def _offsets(ops: list[Op]) -> dict[Op, bytes]:
    """Offsets start at one byte each, and grow to two until all fit."""
    jumps = {op: op.target for op in ops if op.target}
    offsets = dict.fromkeys(jumps, b"\0")
    has_grown = True
    while has_grown:
        has_grown = False
        sizes = [len(op.data) + len(offsets[op]) if op.target else len(op.data) for op in ops]
        at = dict(zip(ops, accumulate(sizes, initial=0), strict=False))
        for op, target in jumps.items():
            size, is_signed = len(offsets[op]), op.code <= SIGNED_JUMPS
            distance = at[target] - at[op] - 1 - size
            if size == 1 and 0 <= distance + 0x40 * is_signed < 0x80:
                offsets[op] = bytes([distance + 0x40 * is_signed])
            else:
                distance += 0x4000 * is_signed
                offsets[op] = bytes([distance & 0x7F | 0x80, distance >> 7])
                has_grown |= size == 1
    return offsets
