"""The functions of a compiled module (.mpy), and the names by which tracebacks call them.

A module has a table of names, and the code of each function begins with the place of its own there
(MicroPython's py/persistentcode.c and py/bc.h). A function that gets the place of another name of
the table is called by that, which costs a board nothing.
"""

from collections import Counter
from collections.abc import Container, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import NamedTuple

HEADER_BYTES = 4
BLOCK = 16  # bytes of heap, of which a function takes whole ones
SHORT = 128  # places below it take one byte
BYTECODE, NATIVE, VIPER, ASSEMBLER = range(4)  # kinds of code
RELOCATED = 0x70  # flags of a module in C: its data and relocations follow
# Kinds of constants
WITHOUT_DATA = range(5)
TEXT = 5
WITH_END = (TEXT, 6)  # texts and bytes: a zero follows
INTEGER, TUPLE = 7, 10
LONG_DIGITS = 100  # longer integers aren't read: CPython refuses thousands of digits
# What follows a code, by its upper half (py/bc.h, MP_BC_FORMAT): two bits each
OPERANDS = 0x3A4
NAME, NUMBER, JUMP = 1, 2, 3
WITH_BYTE = 0x9E  # codes without any of these bits have one more byte
LOAD_CONST_STRING, STORE_NAME = 0x10, 0x16
SIGNED_JUMPS = 0x44  # and the codes of jumps below it; the others go forwards


class Instruction(NamedTuple):
    """at: its offset in the file. operand: a place in the table, a number, or a jump's target."""

    at: int
    code: int
    operand: int


@dataclass(frozen=True)
class Function:
    """The module itself, a class body and a comprehension are functions, too.

    place: of its name in the table, which takes `size` bytes. begin: its offset. around: the
    number of the function in which it is defined; of the module itself, -1. bytes: of all that it
    takes. arguments: the places of their names, if it has any.
    """

    place: int
    begin: int
    size: int
    around: int
    bytes: int
    arguments: tuple[int, ...]
    is_generator: bool
    code_at: int  # the offset of its first instruction
    end: int  # the offset behind its code
    file: Sequence[int] = field(repr=False)  # the bytes of its module

    @cached_property
    def code(self) -> tuple[Instruction, ...]:
        """Decoded at the first use, because most readers of a module need only its tables."""
        return tuple(_instructions(self.file, self.code_at, self.end))

    @cached_property
    def stays(self) -> bool:
        """Whether it isn't only there for a moment, as the body of a module or a class is."""
        return all(instruction.code != STORE_NAME for instruction in self.code)

    @cached_property
    def uses(self) -> Counter[int]:
        """How often it has the place of which name."""
        return Counter(self.arguments) + Counter(i.operand for i in self.code if has_name(i))


class Module:
    """names: its table. Those that all MicroPythons know stand there by their numbers.

    texts: its longer string constants. constants: its table of them; None for all but strings,
    integers and tuples. functions: those in bytecode. Raises IndexError or ValueError if the file
    is damaged; damage within a function shows only in its `code`, or in `check`.
    """

    def __init__(self, data: bytes) -> None:
        self.names: list[str | int] = []
        self.texts: list[str] = []
        self.functions: list[Function] = []  # each behind the one around it
        self.has_machine_code = False
        self._data = data
        self._at = HEADER_BYTES
        if data[2] & 0x40:  # extensions of its processor's instructions
            self._number()
        self._counts_at = self._at
        names, self._constants = self._number(), self._number()
        for _ in range(names):
            self._read_name()
        self._constants_at = self._at
        self.constants = [self._read_constant() for _ in range(self._constants)]
        self._code_at = self._at
        self._read_function(-1)

    def check(self) -> None:
        """Raises IndexError or ValueError if a function's instructions are damaged."""
        if not all(function.code for function in self.functions):
            raise ValueError("a function has no instructions")

    def is_negative(self, at: int) -> bool:
        """Whether the signed operand of the instruction there is."""
        return bool(self._data[at + 1] & 0x40)

    def cells(self, at: int) -> int:
        """How many variables the closure takes that the instruction there makes."""
        self._at = at + 1
        self._number()
        return self._data[self._at]

    def with_names(self, new: Mapping[int, str]) -> bytes:
        """The module's file with other names at these places of its table."""
        names = [new.get(place, name) for place, name in enumerate(self.names)]
        return self._head(names) + self._data[self._code_at :]

    def as_main(self) -> bytes:
        """The file of the same module, which first sets `__name__` to "__main__".

        MicroPython can run compiled code only by importing it. A line put before the source would
        change all line numbers; two instructions put before its code change none.
        """
        first = len(self.names)
        code = bytes([LOAD_CONST_STRING, *_encoded(first), STORE_NAME, *_encoded(first + 1)])
        self._at = self._code_at
        size, kind = divmod(self._number(), 8)
        end = self._at + size
        signature = self._packed()
        info, _ = self._sizes()  # a module has no cells
        begin = self._at
        self._number()  # its name; the table of lines follows, whose new entry skips the new code
        lines = self._data[begin : self._at] + bytes([len(code)])
        lines += self._data[self._at : begin + info]
        body = signature + _sizes(len(lines)) + lines + code + self._data[begin + info : end]
        head = self._head([*self.names, "__main__", "__name__"])
        return head + _encoded(8 * len(body) + kind) + body + self._data[end:]

    def with_code(
        self,
        codes: Mapping[int, bytes],
        constants: Sequence[int | str],
        positional: Container[int] = (),
    ) -> bytes:
        """The module's file with other instructions in the functions of these numbers.

        constants: the table gets these behind its own. positional: the functions that lose the
        names of their arguments, and must never be called with a keyword.
        """
        parts, copied = [self._head(self.names, len(constants))], self._code_at
        for value in constants:
            type_, text = TEXT if isinstance(value, str) else INTEGER, str(value).encode()
            parts.append(bytes([type_]) + _encoded(len(text)) + text + b"\0" * (type_ in WITH_END))
        for number, code in sorted(codes.items()):
            function = self.functions[number]
            self._at = function.begin
            kind = self._number() % 8
            signature = self._packed()
            info, cells = self._sizes()
            # Only a call with keywords looks at those names (py/bc.c). A traceback skips them to
            # find the table of lines, and takes that for empty (py/vm.c).
            kept = function.size if number in positional else info
            body = signature + _sizes(kept, cells) + self._data[self._at : self._at + kept]
            body += self._data[self._at + info : function.code_at] + code
            parts += self._data[copied : function.begin], _encoded(8 * len(body) + kind), body
            copied = function.end
        return b"".join(parts) + self._data[copied:]

    def _head(self, names: Sequence[str | int], more_constants: int = 0) -> bytes:
        """All of the file before its code, with that table."""
        constants = self._constants + more_constants
        parts = [self._data[: self._counts_at], _encoded(len(names)), _encoded(constants)]
        for name in names:
            if isinstance(name, int):
                parts.append(_encoded(2 * name + 1))
            else:
                text = name.encode(errors="surrogateescape")
                parts.append(_encoded(2 * len(text)) + text + b"\0")
        return b"".join(parts) + self._data[self._constants_at : self._code_at]

    def renamed(self, places: Mapping[int, int], added: Sequence[str]) -> bytes:
        """The module's file with other names for these functions. places: by their numbers.

        added: names that the table gets behind its own.
        """
        parts, copied = [self._head([*self.names, *added])], self._code_at
        for number, place in sorted(places.items()):
            function = self.functions[number]
            self._at = function.begin
            size, kind = divmod(self._number(), 8)
            end = self._at + size
            signature = self._packed()
            info, cells = self._sizes()
            name = _encoded(place)
            body = signature + _sizes(info - function.size + len(name), cells) + name
            body += self._data[self._at + function.size : end]
            parts += self._data[copied : function.begin], _encoded(8 * len(body) + kind), body
            copied = end
        return b"".join(parts) + self._data[copied:]

    def _number(self) -> int:
        value, self._at = _decoded(self._data, self._at)
        return value

    def _read_name(self) -> None:
        size, is_known = divmod(self._number(), 2)
        if is_known:
            self.names.append(size)
        else:
            self.names.append(self._text(size))
            self._at += size + 1

    def _text(self, size: int) -> str:
        return self._data[self._at : self._at + size].decode(errors="surrogateescape")

    def _read_constant(self) -> Hashable:
        kind = self._data[self._at]
        self._at += 1
        if kind in WITHOUT_DATA:
            return None
        size = self._number()
        if kind == TUPLE:
            return tuple(self._read_constant() for _ in range(size))
        text = self._text(size)
        self._at += size + (kind in WITH_END)
        if kind == TEXT:
            self.texts.append(text)
            return text
        return int(text) if kind == INTEGER and size < LONG_DIGITS else None

    def _read_function(self, around: int) -> None:
        begin = self._at
        size, kind = divmod(self._number(), 8)
        end = self._at + size
        if kind & 3 == BYTECODE:
            self.functions.append(self._bytecode(begin, around, size, end))
            around = len(self.functions) - 1
        else:
            self.has_machine_code = True
            self._at = end
            flags = self._number()  # or, of native code, where its signature is
            if kind & 3 == VIPER and flags & RELOCATED:
                return
            if kind & 3 == ASSEMBLER:
                self._number(), self._number()  # its arguments
        if kind & 4:
            for _ in range(self._number()):
                self._read_function(around)

    def _bytecode(self, begin: int, around: int, size: int, end: int) -> Function:
        first, second = self._data[self._at : self._at + 2]
        is_generator = bool(first & 0x80 and second & 0x40)  # the lowest of its flags
        count = self._arguments()
        info, cells = self._sizes()
        at = self._at
        place = self._number()
        length = self._at - at
        arguments = tuple(self._number() for _ in range(count if info > length else 0))
        code_at, self._at = at + info + cells, end
        return Function(
            place, begin, length, around, size, arguments, is_generator, code_at, end, self._data
        )

    def _sizes(self) -> tuple[int, int]:
        """Bytes of a function's names and lines, and of its cells."""
        sizes = self._packed()
        info = sum((byte >> 1 & 0x3F) << 6 * i for i, byte in enumerate(sizes))
        return info, sum((byte & 1) << i for i, byte in enumerate(sizes))

    def _arguments(self) -> int:
        """How many a function has, from what its code begins with."""
        first, *more = self._packed()
        count = first & 3
        for i, byte in enumerate(more):
            count += (byte & 4) << i
            count += (byte >> 3 & 1) << i
        return count

    def _packed(self) -> bytes:
        begin = self._at
        while self._data[self._at] >= 0x80:
            self._at += 1
        self._at += 1
        return self._data[begin : self._at]


def _instructions(data: Sequence[int], at: int, end: int) -> Iterator[Instruction]:
    while at < end:
        code, operand, after = data[at], 0, at + 1
        if (kind := _operand(code)) in (NAME, NUMBER):
            operand, after = _decoded(data, after)
        elif kind == JUMP:
            low = data[after]
            is_long = low >= 0x80
            high = data[after + is_long]  # a short jump may be the file's last instruction
            after += 1 + is_long
            operand = after + (low & 0x7F | high << 7 if is_long else low)
            if code <= SIGNED_JUMPS:
                operand -= 0x4000 if is_long else 0x40
        yield Instruction(at, code, operand)
        at = after + (not code & WITH_BYTE)


def has_name(instruction: Instruction) -> bool:
    """Whether its operand is a place in the table."""
    return _operand(instruction.code) == NAME


def is_jump(instruction: Instruction) -> bool:
    return _operand(instruction.code) == JUMP


def _operand(code: int) -> int:
    return OPERANDS >> 2 * (code >> 4) & 3


def _decoded(data: Sequence[int], at: int) -> tuple[int, int]:
    """The number at that offset, and the offset behind it."""
    value = 0
    while True:
        byte = data[at]
        at += 1
        value = value << 7 | byte & 0x7F
        if byte < 0x80:
            return value, at


def _encoded(number: int) -> bytes:
    """The reverse of `_decoded`."""
    data = [number & 0x7F]
    while number := number >> 7:
        data.insert(0, number & 0x7F | 0x80)
    return bytes(data)


def _sizes(info: int, cells: int = 0) -> bytes:
    """The reverse of `Module._sizes`."""
    rest = _sizes(info >> 6, cells >> 1) if info >> 6 or cells >> 1 else b""
    return bytes([(info & 0x3F) << 1 | cells & 1 | 0x80 * bool(rest)]) + rest


def apart(functions: Sequence[Function], usable: Iterable[int]) -> dict[int, int]:
    """Places for the names of functions that are called like another, so that no two are.

    The outermost of several keeps its name. The places of one byte go to functions that would need
    another block of heap for a second one. Where too few places are usable, some stay the same.
    """
    depths: list[int] = []
    for function in functions:
        depths.append(depths[function.around] + 1 if depths else 0)
    has_room = [bool((f.bytes - f.size + 1) % BLOCK) or not f.stays for f in functions]
    waiting, taken = [], set()
    for number in sorted(range(len(functions)), key=lambda i: (depths[i], has_room[i])):
        if functions[number].place in taken:
            waiting.append(number)
        taken.add(functions[number].place)
    free = (place for place in usable if place not in taken)
    return dict(zip(sorted(waiting, key=has_room.__getitem__), free, strict=False))
