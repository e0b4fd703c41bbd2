import ast
from collections.abc import Callable
from pathlib import Path

import pytest

from host_tools.toolchain.linker.program import Module, Program
from host_tools.toolchain.linker.traversal import walk
from tests.host_tools.linker import running


@pytest.fixture(autouse=True)
def checked_index(monkeypatch):
    """Fail if a pass changes a test's program without calling `Module.changed`."""
    nodes = Module.nodes

    def checked(module, cls):
        if cls is ast.Call and not module.name.startswith(("raft", "board")):
            assert nodes(module, ast.AST) == walk(module.tree), "the index is outdated"
        return nodes(module, cls)

    monkeypatch.setattr(Module, "nodes", checked)


@pytest.fixture(autouse=True)
def checked_facts(monkeypatch: pytest.MonkeyPatch) -> None:
    """Fail if a pass renames something in a test's program without calling `Program.renamed`."""
    fact = Program.fact

    def checked(
        program: Program, find: Callable[[Program, Module], object], module: Module
    ) -> object:
        if not module.name.startswith(("raft", "board")):
            assert fact(program, find, module) == find(program, module), "the fact is outdated"
        return fact(program, find, module)

    monkeypatch.setattr(Program, "fact", checked)


@pytest.fixture
def same(tmp_path: Path) -> Callable[..., str]:
    """Called with the sources of modules: `main` prints the same if they are linked.

    Gives what was linked; `wanted` is what has to be printed.
    """

    def same(wanted: str, how: dict[str, object] | None = None, **sources: str) -> str:
        said, linked = running.compare(tmp_path, sources, **(how or {}))
        assert said.split() == wanted.split()
        return "\n".join(linked.sources.values())

    return same
