"""Runs small programs as they are written and as they are linked: both must print the same."""

import subprocess
import sys
import textwrap
from collections.abc import Iterable, Mapping
from pathlib import Path

from host_tools.toolchain import linker
from host_tools.toolchain.mpy import compiler, peephole
from tests.support.interpreter import portable

TIMEOUT_S = 60
MAIN = "main"


class Differs(AssertionError):
    """A linked program prints something else."""


def write(folder: Path, sources: Mapping[str, str]) -> None:
    for name, text in sources.items():
        file = folder.joinpath(*name.split(".")).with_suffix(".py")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(textwrap.dedent(text), encoding="utf-8")


def to_bytecode(folder: Path) -> None:
    """Replace the sources there with what a board would get."""
    for file in list(folder.rglob("*.py")):
        data = compiler.as_written(file.name, file.read_bytes())
        file.with_suffix(".mpy").write_bytes(peephole.optimize(data))
        file.unlink()


def commands() -> Iterable[list[str]]:
    """CPython, and the MicroPython in which linked tests run, if there is one."""
    yield [sys.executable, "-B"]
    for interpreter in portable.interpreters():
        if interpreter.name == portable.LINKED:
            yield interpreter.argv


def printed(command: list[str], folder: Path) -> str:
    """What the program there prints, with the exception that it ends with."""
    done = subprocess.run(
        [*command, "-c", f"import {MAIN}"],
        cwd=folder,
        capture_output=True,
        text=True,
        timeout=TIMEOUT_S,
    )
    return done.stdout + "".join(done.stderr.splitlines(keepends=True)[-1:])


def compare(folder: Path, sources: Mapping[str, str], **how: object) -> tuple[str, linker.Linked]:
    """What `main` of these modules prints, and what was linked. how: see `linker.link`.

    Raises Differs, LinkError.
    """
    as_written, as_linked = folder / "written", folder / "linked"
    write(as_written, sources)
    how = {"heads": {MAIN: [MAIN]}, "roots": ()} | how
    linked = linker.link([as_written], **how)  # type: ignore[arg-type]
    write(as_linked, linked.sources)
    said = ""
    for command in commands():
        said = printed(command, as_written)
        if command[0] != sys.executable:
            to_bytecode(as_linked)
        now = printed(command, as_linked)
        if now != said:
            code = "\n".join(f"# {name}\n{text}" for name, text in linked.sources.items())
            raise Differs(f"{command[0]} printed\n{said}\nand, linked,\n{now}\nof\n{code}")
    return said, linked
