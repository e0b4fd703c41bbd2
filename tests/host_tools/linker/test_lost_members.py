"""A remaining call keeps its target, or the link is refused."""

import ast
from pathlib import Path

import pytest

from host_tools.toolchain import linker
from host_tools.toolchain.linker.passes import comprehensions
from host_tools.toolchain.linker.passes.references import ASSIGNED, NOT_AWAITED
from host_tools.toolchain.linker.program import Program

THINGS = """
class Thing:
    def __init__(self):
        self.size = "KEPT"
    async def get(self, key):
        return "KEPT"
    def sleep(self):
        return "KEPT"
"""
NAMESAKES = {"things:Thing.get": (NOT_AWAITED,), "things:Thing.size": (ASSIGNED, "box")}


def linked(folder: Path, code: str) -> str:
    (folder / "things.py").write_text(THINGS)
    (folder / "main.py").write_text(
        "import time\nfrom things import Thing\nprint(Thing())\n"
        f"async def run(thing, other, box):\n    {code}\n"
    )
    made = linker.link([folder], {"main": ["main"]}, ["main:run"], namesakes=NAMESAKES)
    return made.sources["main"]


@pytest.mark.parametrize(
    "code", ["other.sleep()", "await other.get(1)", "print(other.get)", "print(other.size)"]
)
def test_a_use_in_any_module_keeps_its_target(tmp_path: Path, code: str) -> None:
    assert "KEPT" in linked(tmp_path, code)


@pytest.mark.parametrize(
    "code", ["time.sleep(1)", "other.get(1)", "print(box.size)", "other.sleep = None"]
)
def test_a_namesake_keeps_nothing(tmp_path: Path, code: str) -> None:
    assert "KEPT" not in linked(tmp_path, code)


@pytest.mark.parametrize(
    ("code", "name"),
    [
        ("return thing.get(1)", "get"),
        ("made = other.thing(); return made.get(1)", "get"),
        ("box = Thing(); print(box.size)", "size"),
    ],
)
def test_a_false_namesake_is_refused(tmp_path: Path, code: str, name: str) -> None:
    with pytest.raises(linker.LinkError, match=f"main uses things:Thing.{name},"):
        linked(tmp_path, code)


def test_a_pass_that_loses_a_method_is_caught(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def faulty(program: Program) -> None:
        next(program.nodes(ast.ClassDef)).body.pop()
        program.changed(program.modules)

    monkeypatch.setattr(comprehensions, "unroll", faulty)

    with pytest.raises(linker.LinkError, match=r"main uses things:Thing\.sleep,"):
        linked(tmp_path, "other.sleep()")
