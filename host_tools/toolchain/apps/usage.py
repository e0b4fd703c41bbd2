"""Finds what a compiled module imports and which names it uses.

It reads bytecode and not source, so it accepts whatever MicroPython does, and .mpy files too. The
codes are those of MicroPython's py/bc0.h.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, fields
from enum import IntEnum

from host_tools.toolchain.mpy.bytecode import (
    LOAD_CONST_STRING,
    STORE_NAME,
    Instruction,
    Module,
    is_jump,
)
from host_tools.toolchain.mpy.compiler import names_of

LOAD_NAME, LOAD_GLOBAL, LOAD_ATTR, LOAD_METHOD, LOAD_SUPER_METHOD = range(0x11, 0x16)
STORE_GLOBAL, STORE_ATTR = 0x17, 0x18
IMPORT_NAME, IMPORT_FROM, IMPORT_STAR = 0x1B, 0x1C, 0x69
LOAD_CONST_OBJ, BUILD_TUPLE = 0x23, 0x2A
CALL_FUNCTION, CALL_FUNCTION_VAR_KW, CALL_METHOD, CALL_METHOD_VAR_KW = range(0x34, 0x38)
SETUP_EXCEPT = 0x48
LOAD_BUILD_CLASS, GET_ITER, YIELD_FROM = 0x54, 0x5E, 0x68
LOAD_ZERO, LOAD_FIRST_LOCAL = 0x80, 0xB0
ASSIGNMENTS = STORE_NAME, STORE_GLOBAL, *range(0xC0, 0xD0)  # The range is for local variables.


class Need(IntEnum):
    """How surely an import is executed when its module is loaded, and has to succeed."""

    OPTIONAL = 0  # in the body of a `try` with an `except`
    POSSIBLE = 1  # in a function or a branch
    CERTAIN = 2


@dataclass(frozen=True)
class Import:
    """level: the dots before `module`. names: after `from module import`; "*" for all."""

    module: str
    level: int
    names: tuple[str, ...]
    need: Need


@dataclass
class Usage:
    """What one module or several use.

    read, stored: attributes of any object but `self`. own: attributes of `self`. awaited: methods
    whose result is awaited. loaded, defined: globals and names in class bodies. functions,
    generators: the names of those it defines; a coroutine is a generator. arguments: of these.
    bases: what its classes derive from. aliases: (name, as what) of each `from ... import`. texts:
    its string constants. computed: `getattr` and `hasattr`, if they get a name that is no constant
    for an object other than `self`. unpacks: whether a call has `*` or `**`. opaque: the names of a
    module with machine code, which doesn't show how they are used. passed: (method, text) for each
    keyword or string in a call of a method, with "" for any call and "*" for one that unpacks.
    following: (attribute, text) for each keyword or string that follows the attribute before the
    next assignment. The arguments of a decorator show only here, as it is no call of a method.
    may_get_more: the attributes that aren't always called at once, with just one plain argument.
    """

    imports: list[Import] = field(default_factory=list)
    read: set[str] = field(default_factory=set)
    stored: set[str] = field(default_factory=set)
    own: set[str] = field(default_factory=set)
    awaited: set[str] = field(default_factory=set)
    loaded: set[str] = field(default_factory=set)
    defined: set[str] = field(default_factory=set)
    functions: set[str] = field(default_factory=set)
    generators: set[str] = field(default_factory=set)
    arguments: set[str] = field(default_factory=set)
    bases: set[str] = field(default_factory=set)
    aliases: set[tuple[str, str]] = field(default_factory=set)
    texts: set[str] = field(default_factory=set)
    computed: set[str] = field(default_factory=set)
    unpacks: bool = False
    opaque: set[str] = field(default_factory=set)
    passed: set[tuple[str, str]] = field(default_factory=set)
    following: set[tuple[str, str]] = field(default_factory=set)
    may_get_more: set[str] = field(default_factory=set)


def of(module: Module) -> Usage:
    names = names_of(module)
    usage = Usage(texts=set(module.texts))
    for function in module.functions:
        arguments = [names[place] for place in function.arguments]
        usage.functions.add(names[function.place])
        usage.arguments.update(arguments)
        if function.is_generator:
            usage.generators.add(names[function.place])
        _Reader(usage, names, function.code, arguments[:1] == ["self"]).read(function.around < 0)
    if module.has_machine_code:
        usage.opaque = set(names)
    return usage


def joined(usages: Iterable[Usage]) -> Usage:
    whole = Usage()
    for usage in usages:
        for part in fields(Usage):
            value, more = getattr(whole, part.name), getattr(usage, part.name)
            setattr(whole, part.name, value + more if isinstance(value, list) else value | more)
    return whole


class _Reader:
    """Adds what one function uses. is_method: its first variable is `self`."""

    def __init__(
        self, usage: Usage, names: Sequence[str], code: Sequence[Instruction], is_method: bool
    ) -> None:
        self._usage = usage
        self._names = names
        self._code = code
        self._is_method = is_method
        self._methods: list[str] = []  # that are loaded, and not yet called
        self._attributes: list[str] = []  # that were loaded since the last assignment
        self._in_bases = False

    def read(self, is_module: bool) -> None:
        branch_end = try_end = 0
        for at, instruction in enumerate(self._code):
            if instruction.code == IMPORT_NAME:
                is_certain = is_module and instruction.at >= branch_end
                need = Need.CERTAIN if is_certain else Need.POSSIBLE
                self._import(at, Need.OPTIONAL if instruction.at < try_end else need)
            elif is_jump(instruction):
                branch_end = max(branch_end, instruction.operand)
                if instruction.code == SETUP_EXCEPT:
                    try_end = max(try_end, instruction.operand)
            else:
                self._other(at, instruction)
                self._note_following(instruction)

    def _note_following(self, instruction: Instruction) -> None:
        if instruction.code in ASSIGNMENTS:
            self._attributes = []
        elif instruction.code == LOAD_ATTR:
            self._attributes.append(self._names[instruction.operand])
        elif instruction.code == LOAD_CONST_STRING and not self._methods:
            text = self._names[instruction.operand]
            self._usage.following.update((name, text) for name in self._attributes)

    def _is(self, at: int, *codes: int) -> bool:
        return 0 <= at < len(self._code) and self._code[at].code in codes

    def _is_self(self, at: int) -> bool:
        return self._is_method and self._is(at, LOAD_FIRST_LOCAL)

    def _import(self, at: int, need: Need) -> None:
        # Before it stand its level, and None or the tuple of its names.
        count = self._code[at - 1].operand if self._is(at - 1, BUILD_TUPLE) else 0
        names = tuple(self._names[i.operand] for i in self._code[at - 1 - count : at - 1])
        if self._is(at + 1, IMPORT_STAR):
            names = ("*",)
        level = self._code[at - 2 - count].code - LOAD_ZERO
        self._usage.imports.append(Import(self._names[self._code[at].operand], level, names, need))

    def _is_imported(self, at: int) -> bool:
        """Whether that string is one of the names of a `from ... import`."""
        while self._is(at, LOAD_CONST_STRING):
            at += 1
        return self._is(at, BUILD_TUPLE) and self._is(at + 1, IMPORT_NAME)

    def _other(self, at: int, instruction: Instruction) -> None:
        usage, code = self._usage, instruction.code
        name = self._names[instruction.operand] if LOAD_CONST_STRING <= code <= IMPORT_FROM else ""
        if code == LOAD_CONST_STRING and not self._is_imported(at):
            usage.texts.add(name)
            usage.passed.update((method, name) for method in self._methods[-1:])
        elif code in (LOAD_NAME, LOAD_GLOBAL):
            usage.loaded.add(name)
            if name in ("getattr", "hasattr") and self._is_computed(at):
                usage.computed.add(name)
        elif code in (STORE_NAME, STORE_GLOBAL):
            usage.defined.add(name)
            if self._is(at - 1, IMPORT_FROM):
                usage.aliases.add((self._names[self._code[at - 1].operand], name))
        elif code in (LOAD_ATTR, LOAD_METHOD, LOAD_SUPER_METHOD, STORE_ATTR):
            others = usage.stored if code == STORE_ATTR else usage.read
            (usage.own if self._is_self(at - 1) else others).add(name)
            if code in (LOAD_METHOD, LOAD_SUPER_METHOD):
                self._methods.append(name)
            else:
                usage.may_get_more.add(name)
        elif code in (CALL_METHOD, CALL_METHOD_VAR_KW) and self._methods:
            method = self._methods.pop()
            usage.passed.add((method, "*" if code == CALL_METHOD_VAR_KW else ""))
            if code == CALL_METHOD_VAR_KW or instruction.operand != 1:
                usage.may_get_more.add(method)
            if self._is(at + 1, GET_ITER) and self._is(at + 3, YIELD_FROM):
                usage.awaited.add(method)
        usage.unpacks |= code in (CALL_FUNCTION_VAR_KW, CALL_METHOD_VAR_KW)
        if self._in_bases and code in (LOAD_NAME, LOAD_GLOBAL, LOAD_ATTR):
            usage.bases.add(name)
        self._in_bases = code == LOAD_BUILD_CLASS or self._in_bases and code != CALL_FUNCTION

    def _is_computed(self, at: int) -> bool:
        """Whether the `getattr` there may get any name, for an object that isn't `self`."""
        name = at + 2
        while self._is(name, LOAD_ATTR):
            name += 1
        if name == at + 2 and self._is_self(at + 1):
            return False
        is_constant = self._is(name, LOAD_CONST_STRING, LOAD_CONST_OBJ) and any(
            self._is(name + more, CALL_FUNCTION) and self._code[name + more].operand == 1 + more
            for more in (1, 2)
        )
        return not is_constant
