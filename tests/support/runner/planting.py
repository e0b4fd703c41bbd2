"""Runs a test with a planted fault, which the test has to catch.

    python -m tests.support.runner.planting MUTANT [TEST ...]

Without a test, it runs the one in direct_tests.toml.
The fault is in this process and in its simulated boards, but not in any process that it starts.
"""

import sys
import tomllib
from importlib.machinery import SourceFileLoader
from pathlib import Path

import pytest

from tests.product.generated.mutants import GENERATED_MUTANTS
from tests.product.harness.mutants import MUTANTS, edited

PROJECT = Path(__file__).resolve().parents[3]
ROOTS = PROJECT, PROJECT / "firmware", PROJECT / "host_tools" / "local" / "runtime"
EDITING = MUTANTS | GENERATED_MUTANTS
TABLE = Path(__file__).with_name("direct_tests.toml")
DIRECT_TESTS = {
    mutant: f"tests/{file}::{test}"
    for file, tests in tomllib.loads(TABLE.read_text("utf-8")).items()
    for mutant, test in tests.items()
}


def faulty_sources(edits):
    """By the sound text of each module, its faulty text. Fails if an edit is outdated."""
    sources = {}
    for name, _, _ in edits:
        path = name.replace(".", "/") + ".py"
        (text,) = [(root / path).read_text("utf-8") for root in ROOTS if (root / path).exists()]
        sources[text] = edited(edits)(name, text)
        compile(sources[text], path, "exec")  # A syntax error must not pass for a catch.
    return sources


def plant_edits(edits):
    names, sources = {name for name, _, _ in edits}, faulty_sources(edits)
    for name in list(sys.modules):  # tests/__init__.py has imported the sound ones.
        if name.partition(".")[0] in ("raft", "host_tools"):
            del sys.modules[name]
    get_code = SourceFileLoader.get_code

    def get_faulty_code(loader, name):
        if name not in names:
            return get_code(loader, name)
        return compile(sources[loader.get_source(name)], loader.path, "exec")

    SourceFileLoader.get_code = get_faulty_code
    from host_tools.simulation import importer

    compiled = importer._compiled
    importer._compiled = lambda text, *rest: compiled(sources.get(text, text), *rest)


def plant_class(mutant):
    """Replace a part of the node with its faulty subclass, wherever it is already imported."""
    from raft.node import wiring
    from tests.cluster.mutants.named import mistake

    for name, faulty in mistake(mutant).parts.items():
        sound = getattr(wiring, name)
        for module_name, module in list(sys.modules.items()):
            is_user = module_name.startswith(("raft.", "tests.")) and ".mutants" not in module_name
            if is_user and vars(module).get(name) is sound:
                setattr(module, name, faulty)


def main(mutant, *tests):
    if mutant in EDITING:
        plant_edits(EDITING[mutant].edits)
    else:
        plant_class(mutant)
    from tests.support.runner import own_network  # It imports the firmware.

    tests = tests or [DIRECT_TESTS[mutant]]
    # Without tests/conftest.py, pytest starts faster and runs the tests under CPython alone.
    folder = Path(tests[0].partition("::")[0]).parent
    options = "-qx", "--tb=line", "-pno:cacheprovider", "--disable-plugin-autoload", "-oaddopts="
    return pytest.main([*options, f"--confcutdir={folder}", *tests], [own_network.Guard()])


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
