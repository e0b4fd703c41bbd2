"""Follows constants through an app's bytecode to the calls that get them.

The order of statements is ignored: a name may have any value that is assigned to it anywhere.
Globals and attributes are told apart by name alone, and so are the string keys of dicts. Computed
values are unknown. The codes are those of MicroPython's py/bc0.h.
"""

from collections import defaultdict
from collections.abc import Collection, Hashable, Iterable, Mapping
from dataclasses import dataclass, replace

from host_tools.toolchain.apps import usage
from host_tools.toolchain.mpy.bytecode import LOAD_CONST_STRING, STORE_NAME, Instruction, Module
from host_tools.toolchain.mpy.compiler import names_of

MAKE_CLOSURE, MAKE_CLOSURE_DEFARGS, LOAD_SMALL_INT = 0x20, 0x21, 0x22
LOAD_LOCAL, STORE_LOCAL = (0x24, 0x25), (0x26, 0x27)  # plain, and in a cell
BUILD_LIST, BUILD_MAP, BUILD_SET, UNPACK_SEQUENCE = 0x2B, 0x2C, 0x2D, 0x30
MAKE_FUNCTION, MAKE_FUNCTION_DEFARGS = 0x32, 0x33
JUMP, POP_JUMPS, JUMPS_OR_POP, FOR_ITER = 0x42, (0x43, 0x44), (0x45, 0x46), 0x4B
LOAD_SINGLETONS = range(0x50, 0x54)
LOAD_SUBSCR, DUP_TOP, POP_TOP, ROT_TWO, GET_ITER_STACK = 0x55, 0x57, 0x59, 0x5A, 0x5F
STORE_MAP = 0x62
SMALL_INTS, LOAD_LOCALS, STORE_LOCALS = range(0x70, 0xB0), range(0xB0, 0xC0), range(0xC0, 0xD0)
UNARY, BINARY = range(0xD0, 0xD7), range(0xD7, 0x100)
PASSES = 6  # each lets a value go one step against the order of the code
MAX_VALUES = 64  # of one name

# All that an expression may be: int, str, Named, Made, _Code, or a tuple of Values
Values = frozenset[Hashable]
UNKNOWN: Values = frozenset()


@dataclass(frozen=True)
class Named:
    """A global or an attribute that the caller is interested in."""

    name: str


@dataclass(frozen=True)
class Made:
    """The result of calling a `Named` with that number first, such as `Pin(4)`."""

    name: str
    number: int


@dataclass(frozen=True)
class Call:
    name: str
    arguments: tuple[Values, ...]
    keywords: Mapping[str, Values]


@dataclass(frozen=True)
class _Code:
    """A function of the app. bound: how many of its arguments a call doesn't give."""

    module: int
    function: int
    bound: int = 0


def calls(
    modules: Iterable[Module], names: Collection[str], keys: Iterable[tuple[str, Hashable]]
) -> list[Call]:
    """The calls of what has one of these names, under any alias.

    keys: what a dict is known to hold, as (key, number or tuple of numbers).
    """
    flow = _Flow(list(modules))
    for name in names:
        flow.assign(name, frozenset([Named(name)]))
    for key, value in keys:
        flow.assign(("key", key), _constant(value))
    for _ in range(PASSES):
        flow.calls, flow.has_changed = [], False
        for number, module in enumerate(flow.modules):
            for function in range(len(module.functions)):
                _Frame(flow, number, function).run()
        if not flow.has_changed:
            break
    return flow.calls


def numbers(values: Values) -> frozenset[int]:
    return frozenset(value for value in values if isinstance(value, int))


def _constant(value: Hashable) -> Values:
    if isinstance(value, tuple):
        return _sequence(map(_constant, value))
    return UNKNOWN if value is None else frozenset([value])


def _sequence(items: Iterable[Values]) -> Values:
    """Two levels deep at most, so that `x = [x]` ends."""

    def is_flat(value: Hashable) -> bool:
        inner = value if isinstance(value, tuple) else ()
        return not any(isinstance(element, tuple) for values in inner for element in values)

    return frozenset([tuple(frozenset(filter(is_flat, item)) for item in items)])


def _elements(sequences: Values, index: int | None = None) -> Values:
    """Those at that index, or all."""
    found = [items for items in sequences if isinstance(items, tuple)]
    chosen = slice(None) if index is None else slice(index, index + 1 or None)
    return UNKNOWN.union(*(item for items in found for item in items[chosen]))


class _Flow:
    """values: by name, by ("key", key), and of locals by (module, function, number)."""

    def __init__(self, modules: list[Module]) -> None:
        self.modules = modules
        self.names = [names_of(module) for module in modules]
        self.values: defaultdict[Hashable, Values] = defaultdict(frozenset)
        self.children: defaultdict[tuple[int, int], list[int]] = defaultdict(list)
        self.calls: list[Call] = []
        self.has_changed = False
        for number, module in enumerate(modules):
            for child, function in enumerate(module.functions):
                self.children[number, function.around].append(child)

    def assign(self, place: Hashable, values: Values) -> None:
        if place in ("", ("key", "")):  # see `names_of`: that may be any built-in name
            return
        if not values <= self.values[place] and len(self.values[place]) < MAX_VALUES:
            self.values[place] |= values
            self.has_changed = True

    def parameters(self, code: _Code) -> list[str]:
        places = self.modules[code.module].functions[code.function].arguments
        return [self.names[code.module][place] for place in places]

    def bind(self, code: _Code, first: int, arguments: Iterable[Values]) -> None:
        for number, values in zip(
            range(first, len(self.parameters(code))), arguments, strict=False
        ):
            self.assign((code.module, code.function, number), values)

    def call(self, callees: Values, arguments: list[Values], keywords: dict[str, Values]) -> None:
        for callee in callees:
            if isinstance(callee, Named):
                self.calls.append(Call(callee.name, tuple(arguments), keywords))
            elif isinstance(callee, _Code):
                parameters = self.parameters(callee)
                is_method = parameters[callee.bound : callee.bound + 1] == ["self"]
                self.bind(callee, callee.bound + is_method, arguments)
                for name in keywords.keys() & parameters:
                    self.bind(callee, parameters.index(name), [keywords[name]])

    def constructor(self, bodies: Values) -> Values:
        """The `__init__` of the class with that body."""
        return frozenset(
            _Code(body.module, child)
            for body in bodies
            if isinstance(body, _Code)
            for child in self.children[body.module, body.function]
            if self.names[body.module][self.modules[body.module].functions[child].place]
            == "__init__"
        )


_BUILD_CLASS: Values = frozenset([Named("class")])
_GET: Values = frozenset([Named("dict.get")])


class _Frame:
    """One pass over one function. Below its stack, all is unknown."""

    def __init__(self, flow: _Flow, module: int, function: int) -> None:
        self._flow = flow
        self._module = flow.modules[module]
        self._names = flow.names[module]
        self._id = module, function
        self._stack: list[Values] | None = []  # None: the instruction before has jumped
        self._at_targets: dict[int, list[Values]] = {}

    def run(self) -> None:
        for instruction in self._module.functions[self._id[1]].code:
            self._stack = _merged(self._stack, self._at_targets.pop(instruction.at, None))
            self._step(instruction, self._stack)

    def _pop(self, count: int) -> list[Values]:
        stack = self._stack or []
        return [stack.pop() if stack else UNKNOWN for _ in range(count)][::-1]

    def _step(self, instruction: Instruction, stack: list[Values]) -> None:
        flow, (_, code, operand) = self._flow, instruction
        if (loaded := self._load(instruction)) is not None:
            stack.append(loaded)
        elif code in (STORE_NAME, usage.STORE_GLOBAL, usage.STORE_ATTR):
            flow.assign(self._names[operand], self._pop(1 + (code == usage.STORE_ATTR))[0])
        elif code in STORE_LOCAL or code in STORE_LOCALS:
            number = operand if code in STORE_LOCAL else code - STORE_LOCALS.start
            flow.assign((*self._id, number), *self._pop(1))
        elif code == STORE_MAP:
            values, keys = self._pop(2)
            for key in keys:
                flow.assign(("key", key), values)
        elif code == UNPACK_SEQUENCE:
            (sequences,) = self._pop(1)
            stack += [_elements(sequences, index) for index in reversed(range(operand))]
        elif code in (DUP_TOP, ROT_TWO):
            stack += self._pop(1) * 2 if code == DUP_TOP else self._pop(2)[::-1]
        elif code == POP_TOP:
            self._pop(1)
        elif code in (JUMP, FOR_ITER, *POP_JUMPS, *JUMPS_OR_POP):
            self._jump(code, operand, stack)
        elif code not in (usage.GET_ITER, GET_ITER_STACK):  # a sequence stands for its iterator
            stack.clear()

    def _load(self, instruction: Instruction) -> Values | None:
        """The result of an instruction that has one, whose operands are then off the stack."""
        values, (at, code, operand) = self._flow.values, instruction
        if code == LOAD_CONST_STRING:
            return _constant(self._names[operand])
        if code in SMALL_INTS:
            return _constant(code - usage.LOAD_ZERO)
        if code == LOAD_SMALL_INT:
            return UNKNOWN if self._module.is_negative(at) else _constant(operand)
        if code == usage.LOAD_CONST_OBJ:
            return _constant(self._module.constants[operand])
        if code in (usage.LOAD_NAME, usage.LOAD_GLOBAL, usage.IMPORT_FROM):
            return values[self._names[operand]]
        if code in (usage.LOAD_ATTR, usage.LOAD_METHOD):
            self._pop(1)
            return _GET if self._names[operand] == "get" else values[self._names[operand]]
        if code in LOAD_LOCAL or code in LOAD_LOCALS:
            return values[*self._id, operand if code in LOAD_LOCAL else code - LOAD_LOCALS.start]
        if code in (usage.BUILD_TUPLE, BUILD_LIST, BUILD_SET):
            return _sequence(self._pop(operand))
        if code == LOAD_SUBSCR:
            return self._subscript(*self._pop(2))
        if code in (MAKE_CLOSURE, MAKE_CLOSURE_DEFARGS, MAKE_FUNCTION, MAKE_FUNCTION_DEFARGS):
            return self._function(instruction)
        if usage.CALL_FUNCTION <= code <= usage.CALL_METHOD_VAR_KW:
            return self._call(code, operand)
        if code == usage.LOAD_BUILD_CLASS:
            return _BUILD_CLASS
        if code in LOAD_SINGLETONS or code == BUILD_MAP or code in UNARY or code in BINARY:
            self._pop((code in UNARY) + 2 * (code in BINARY))
            return UNKNOWN
        return None

    def _subscript(self, container: Values, keys: Values) -> Values:
        found = [_elements(container, key) for key in keys if isinstance(key, int)]
        found += [self._flow.values["key", key] for key in keys if isinstance(key, str)]
        return UNKNOWN.union(*found) if keys else _elements(container)

    def _function(self, instruction: Instruction) -> Values:
        at, code, child = instruction
        is_closure = code in (MAKE_CLOSURE, MAKE_CLOSURE_DEFARGS)
        cells = self._pop(self._module.cells(at) if is_closure else 0)
        has_defaults = code in (MAKE_CLOSURE_DEFARGS, MAKE_FUNCTION_DEFARGS)
        defaults = self._pop(2)[0] if has_defaults else UNKNOWN
        children = self._flow.children[self._id]
        if self._module.has_machine_code or child >= len(children):
            return UNKNOWN  # functions in machine code aren't listed, so the numbers don't fit
        made = _Code(self._id[0], children[child])
        self._flow.bind(made, 0, cells)
        for items in defaults:
            if isinstance(items, tuple):
                self._flow.bind(made, len(self._flow.parameters(made)) - len(items), items)
        return frozenset([replace(made, bound=len(cells))])

    def _call(self, code: int, counts: int) -> Values:
        self._pop(
            code in (usage.CALL_FUNCTION_VAR_KW, usage.CALL_METHOD_VAR_KW)
        )  # which have a star
        pairs = self._pop(2 * (counts >> 8 & 0xFF))
        callees, *arguments = self._pop(1 + (counts & 0xFF))
        if callees == _BUILD_CLASS:
            return self._flow.constructor(arguments[0])
        if callees == _GET and arguments:
            return self._subscript(UNKNOWN, arguments[0]) or UNKNOWN.union(*arguments[1:])
        given = zip(pairs[::2], pairs[1::2], strict=True)
        keywords = {str(name): values for names, values in given for name in names}
        self._flow.call(callees, arguments, keywords)
        names = [callee.name for callee in callees if isinstance(callee, Named)]
        firsts = numbers(arguments[0]) if arguments else ()
        return frozenset(Made(name, number) for name in names for number in firsts)

    def _jump(self, code: int, target: int, stack: list[Values]) -> None:
        if code in POP_JUMPS:
            self._pop(1)
        self._at_targets[target] = _merged(self._at_targets.get(target), stack.copy())
        if code == JUMP:
            self._stack = None
        elif code == FOR_ITER:
            stack.append(_elements(stack[-1] if stack else UNKNOWN))
        elif code in JUMPS_OR_POP:
            self._pop(1)


def _merged(one: list[Values] | None, other: list[Values] | None) -> list[Values]:
    """The stack where two ways meet; None: there is no such way."""
    if one is None or other is None:
        return one or other or []
    return [a | b for a, b in zip(one[::-1], other[::-1], strict=False)][::-1]
