"""The linker lets variables share a slot, and knows the stack that calls need."""

import ast

import pytest

from host_tools.config.target import Target
from host_tools.toolchain import building
from host_tools.toolchain.apps.app import compile_app
from host_tools.toolchain.firmware import features, linked_firmware
from host_tools.toolchain.linker.passes import slots
from host_tools.toolchain.linker.scopes import Function
from host_tools.toolchain.mpy import compiler
from host_tools.toolchain.mpy.bytecode import Module

BOARD = Target(has_led=True, has_small_heap=True, has_watchdog=True)
HANDLER = 3  # places for whatever may catch an exception


class Places(Module):
    """needed: how many a call of each function takes, by its number."""

    def _read_function(self, around: int) -> None:
        at = self._at
        self._number()
        self.needed = {**getattr(self, "needed", {}), len(self.functions): self._needed()}
        self._at = at
        super()._read_function(around)

    def _needed(self) -> int:
        """MicroPython's py/bc.h, MP_BC_PRELUDE_SIG_DECODE_INTO."""
        first, *more = self._data[self._at : self._at + 8]
        state, handlers, n = first >> 3 & 0xF, first >> 2 & 1, 0
        while first & 0x80:
            first = more.pop(0)
            state |= (first & 0x30) << 2 * n
            handlers |= (first & 2) << n
            n += 1
        return state + 1 + HANDLER * handlers


def functions(source: str) -> tuple[list[Function], ast.Module]:
    """Those of a module, each with a name of its own."""
    tree = ast.parse(source)
    found = [node for node in ast.walk(tree) if isinstance(node, Function)]
    for number, function in enumerate(found):
        function.name = linked_firmware.NUMBERED % number
    return found, tree


@pytest.mark.slow
@pytest.mark.parametrize("app", ["traffic_light", "shared_settings"])
def test_no_call_of_the_firmware_is_dearer_than_the_linker_believes(app) -> None:
    counted = 0
    compiled_app = compile_app(building.main_file(app), True, "")
    used = features.of(compiled_app.usage, compiled_app.firmware, everything=False)
    sources = linked_firmware.link(used, BOARD).sources
    for name in linked_firmware.heads(used, BOARD):
        found, tree = functions(sources[name])
        module = Places(compiler.compiled(name, ast.unparse(tree)))
        needed = {module.names[f.place]: module.needed[i] for i, f in enumerate(module.functions)}
        for function in found:
            if needed[function.name] > slots.PLACES:
                assert slots.is_dear(function), ast.unparse(function)
            counted += 1
    assert counted > 300


def test_variables_that_live_one_after_the_other_have_one_place(same) -> None:
    linked = same(
        "3 5 7",
        main="""
        def run(a):
            b = a + 1
            print(b, end=" ")
            c = len("abcd") + 1
            print(c, end=" ")
            d = c + 2
            print(d)
        run(2)
        """,
    )
    (run,) = (node for node in ast.walk(ast.parse(linked)) if isinstance(node, ast.FunctionDef))
    assert len(slots.variables(run)) == 1


def test_what_a_loop_keeps_for_its_next_turn_keeps_its_place(same) -> None:
    same(
        "0 1 3 6 - a1 b2 - [1, 1, 4] 6 - 1 2 2",
        main="""
        def sums(values):
            before = None
            for value in values:
                if before is not None:
                    print(before, end=" ")
                    value += before
                other = value * 2
                before = other - value
            print(before, end=" ")
        def pairs(text):
            while text:
                first = text[0]
                text = text[1:]
                second = text[0]
                text = text[1:]
                print(first + second, end=" ")
        def late(n):
            found = []
            i = 0
            while i < n:
                if i:
                    found.append(last + i)
                last = i * 2 if i else 0
                new = i + 1
                i = new
            return [1] + found, sum(found) + 1
        def inner(rows):
            for row in rows:
                most = 0
                for value in row:
                    seen = max(most, value)
                    most = seen
                print(most, end=" ")
        def run():
            sums([0, 1, 2, 3])
            print("-", end=" ")
            pairs("a1b2")
            print("-", *late(3), "-", end=" ")
            inner([[1], [2, 1], [0, 2]])
            print()
        run()
        """,
    )


def test_a_variable_that_functions_within_share_keeps_its_place(same) -> None:
    same(
        "[2, 3] 5 6 1",
        main="""
        def run(a, b):
            c = [a + x for x in b]
            print(c, end=" ")
            d = 5
            def told():
                nonlocal d
                d += 1
                return d
            e = d
            print(e, end=" ")
            f = told()
            print(f, end=" ")
            g = 1
            print(g)
        run(1, [1, 2])
        """,
    )


def test_an_object_is_there_for_super(same) -> None:
    same(
        "5 1 2",
        main="""
        class Base:
            def tell(self, *more):
                print(self.number, *more)
        class Derived(Base):
            def __init__(self):
                self.number = 5
            def tell(self):
                a = 1
                b = 2
                super().tell(a, b)
        Derived().tell()
        """,
    )
