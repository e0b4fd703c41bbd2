"""Links portable tests together with the firmware, as `raftctl deploy` links that for a board.

What boards run has other names, fewer functions and fewer modules than the sources: so the tests
run in that, too.
"""

import functools
import gc
import tempfile
from collections.abc import Collection
from pathlib import Path

from host_tools import micropython
from host_tools.raftlib import FIRMWARE
from host_tools.toolchain import linker
from host_tools.toolchain.firmware import linked_firmware
from host_tools.toolchain.firmware.core_layout import CORE_LAYOUT
from host_tools.toolchain.firmware.linked_firmware import EXPORTS, INTERPRETER, NODE, Public
from host_tools.toolchain.linker import LinkError
from host_tools.toolchain.mpy import compiler, peephole
from tests.support.portable.board_folder import STAND_INS

ROOT = Path(__file__).resolve().parents[3]
# What mpy-cross calls the machine code of interpreters that may be here
MACHINE_CODES = {"micropython-i386": "x86", "micropython-amd64": "x64"}
UNIX = {"clock"}  # names that its own modules have, and no board's


class All:
    """All errors keep their texts, for tests look for them."""

    def __contains__(self, name: object) -> bool:
        return True


class Kept(Public):
    """What keeps its name. tests: of test modules, "module:name"."""

    def __init__(self, tests: Collection[str]) -> None:
        self._tests = tests

    def __contains__(self, name: object) -> bool:
        return name in self._tests or super().__contains__(name)


def link(tests: Collection[str]) -> linker.Linked:
    """The firmware and these tests ("module:name"), as one program. Raises LinkError."""
    modules = sorted({test.partition(":")[0] for test in tests})
    heads = {name: [name] for name in (INTERPRETER, NODE, *modules)}
    return linker.link(
        [FIRMWARE, ROOT], heads, tests, Kept(tests), told=All(), exports=EXPORTS,
        names=linker.firmware_names() | UNIX, layout=CORE_LAYOUT,
    )  # fmt: skip


@functools.cache
def _written(tests: frozenset[str]) -> tempfile.TemporaryDirectory[str] | str:
    """A folder with what was linked of them, or why there is none."""
    gc.disable()  # as raftctl does: linking leaves little garbage
    try:
        sources = link(tests).sources
    except LinkError as e:
        return str(e)
    finally:
        gc.enable()
    folder = tempfile.TemporaryDirectory(prefix="raft-linked-")
    for name, text in sources.items():
        file = Path(folder.name, *name.split(".")).with_suffix(".mpy")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(peephole.optimize(compiler.as_written(name, text.encode())))
    return folder


def folders(tests: frozenset[str], with_native: bool = False) -> str:
    """Where an interpreter finds what was linked of these tests. Raises LinkError.

    A board's own modules, which are no part of the program, have stand-ins. All imports come first
    in what is linked: it needs them before a test could make them known. with_native: and the
    machine code that a board would get.
    """
    written = _written(tests)
    if isinstance(written, str):
        raise LinkError(written)
    if with_native:
        for interpreter in micropython.interpreters()[:1]:
            if interpreter.name in MACHINE_CODES:
                native = linked_firmware.native(MACHINE_CODES[interpreter.name])
                Path(written.name, "raft", "wire", "native.mpy").write_bytes(native)
    return f"{written.name}:{STAND_INS}:."
