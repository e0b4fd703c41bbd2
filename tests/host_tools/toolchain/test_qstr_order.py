"""Which names come first in a module's table, and what that saves."""

import subprocess
from pathlib import Path

import pytest

from host_tools import micropython
from host_tools.toolchain.firmware import linked_firmware
from host_tools.toolchain.mpy import compiler
from host_tools.toolchain.mpy.bytecode import SHORT, Module
from host_tools.toolchain.mpy.qstr_order import BLOCK, OWN

# More names than can come first; those of the last functions are used most.
FUNCTIONS = 90
SOURCE = "".join(
    f"def f{i}(x):\n    return x.n{i}(x.n{i}, '<{i}>')" + f" + x.m{i % 9}" * (i // 9) + "\n"
    for i in range(FUNCTIONS)
)
PRINTED = "class Any:\n    n5 = staticmethod(len)\nprint(f5.__name__)\ntry:\n    f5(Any())\n"
PRINTED += "except TypeError:\n    print('called')\n"


def blocks(module: Module) -> int:
    """Of heap, for all functions that stay."""
    return sum(-(-function.bytes // BLOCK) for function in module.functions if function.stays)


def test_functions_take_fewer_blocks_if_names_are_in_order() -> None:
    plain = Module(compiler.compiled("a", SOURCE))
    ordered = Module(compiler.compiled("a", linked_firmware.ordered("a", SOURCE)))

    assert len(plain.functions) == FUNCTIONS + 1 and not plain.functions[0].stays
    assert set(plain.names) <= set(ordered.names)
    assert blocks(ordered) < blocks(plain)


def test_names_that_stand_everywhere_come_first() -> None:
    names = Module(compiler.compiled("a", linked_firmware.ordered("a", SOURCE))).names

    assert {f"m{i}" for i in range(9)} < set(names[OWN:SHORT])
    assert any(str(name).startswith("<") for name in names[SHORT:])


@pytest.mark.parametrize("found", micropython.interpreters(), ids=str)
def test_the_module_does_the_same(tmp_path: Path, found: micropython.Interpreter) -> None:
    source = linked_firmware.ordered("a", SOURCE + PRINTED)
    (tmp_path / "a.mpy").write_bytes(compiler.compiled("a", source))

    run = subprocess.run(
        [*found.argv, "-c", "import a"],
        env={"MICROPYPATH": str(tmp_path)}, capture_output=True, text=True,
    )  # fmt: skip

    assert run.stdout.split() == ["f5", "called"], run.stderr
