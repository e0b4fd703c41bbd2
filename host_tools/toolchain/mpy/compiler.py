"""Compiles Python for a board, with mpy-cross."""

import keyword
import re
import subprocess
import tempfile
from functools import cache, lru_cache
from pathlib import Path

import mpy_cross

from host_tools.toolchain import linker
from host_tools.toolchain.errors import BuildError
from host_tools.toolchain.mpy.bytecode import Module

COMPILERS = 3  # threads that compile the firmware at a time


# Most modules are the same before and after their names are ordered.
@lru_cache(maxsize=4 * COMPILERS)
def compiled(name: str, source: str, *options: str) -> bytes:
    """The file of a module of the firmware, without line numbers: they take 4 KB of heap.

    name: what tracebacks call it. options: for mpy-cross. Raises BuildError.
    """
    return as_written(name, source.encode(), "-O3", *options)


def as_written(name: str, source: bytes, *options: str) -> bytes:
    """The same with line numbers and asserts."""
    with tempfile.TemporaryDirectory(prefix="raftctl-build-") as folder:
        path, out = Path(folder, "source.py"), Path(folder, "out.mpy")
        path.write_bytes(source)
        command = [mpy_cross.mpy_cross, *options, "-s", name, "-o", str(out), str(path)]
        done = subprocess.run(command, capture_output=True, text=True, errors="replace")
        if done.returncode:
            said = (done.stderr or done.stdout).strip() or "mpy-cross has crashed"
            line = re.search(r"line (\d+)", said)
            place = f"{name}, line {line[1]}" if line else name
            raise BuildError(f"{place}: MicroPython can't compile this: {said.splitlines()[-1]}")
        return out.read_bytes()


def names_of(module: Module) -> list[str]:
    """Its table of names as texts; empty for a number that stands for no identifier."""
    return [_numbered().get(name, "") if isinstance(name, int) else name for name in module.names]


@cache
def _numbered() -> dict[int, str]:
    """The names that all MicroPythons have by the same numbers."""
    names = [name for name in sorted(linker.firmware_names()) if name.isidentifier()]
    names = [name for name in names if not keyword.iskeyword(name)]
    table = Module(compiled("names", "\n".join(names))).names[-len(names) :]
    return {n: name for n, name in zip(table, names, strict=True) if isinstance(n, int)}
