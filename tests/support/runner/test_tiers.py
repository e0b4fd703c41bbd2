"""The quick tests reach every source package, and the sample names only tests that exist."""

import ast
import os
import subprocess
import sys

import pytest

from host_tools.local.supervisor import PROJECT
from tests.support.runner.tiers import KEPT, may_skip_modules

# Packages that tests run without importing them, each with the start of such a test's id
NOT_IMPORTED = {
    "apps": "tests/firmware/app/test_apps.py",
    "board.memory": "tests/boards/on_boards/test_makefile.py",
    "board.ota": "tests/boards/on_boards/test_updates.py",
    "board.storage": "tests/firmware/board/test_identity_memory.py",
    "examples": "tests/firmware/consensus/test_alone.py",
    "examples.greenhouse.apps": "tests/host_tools/testing/test_greenhouse.py",
    "host_tools.starter": "tests/host_tools/testing/test_simulate.py::test_the_starter_keeps",
    "host_tools.toolchain.linker.passes.calls": "tests/host_tools/linker/test_inline.py",
    "host_tools.ui.web": "tests/host_tools/web/test_guards.py",
    "host_tools.virtual.library": "tests/host_tools/virtual/test_library.py",
    "host_tools.local.runtime.stubs": "tests/firmware/app/test_apps.py",
    "raft.app.locks": "tests/product/test_jobs.py",
    "raft.remote": "tests/product/test_pump.py::test_a_client_board",
}


def collected(*arguments):
    command = [sys.executable, "-m", "pytest", "--collect-only", "-q", *arguments]
    env = os.environ | {"PYTEST_ADDOPTS": ""}  # a caller's -v would change the listing's format
    done = subprocess.run(command, cwd=PROJECT, env=env, capture_output=True, text=True, check=True)
    return {line for line in done.stdout.splitlines() if "::" in line}


def files_of(tests):
    return {test.partition("::")[0] for test in tests}


def source_packages():
    return {
        ".".join(file.parent.relative_to(root).parts)
        for root, pattern in ((PROJECT / "firmware", "*/**/*.py"), (PROJECT, "host_tools/**/*.py"))
        for file in root.glob(pattern)
    }


def imported_packages(file, packages):
    """Yield the innermost package of each name that the file imports."""
    for node in ast.walk(ast.parse((PROJECT / file).read_bytes())):
        if isinstance(node, ast.ImportFrom):
            for alias in node.names:
                name = f"{node.module}.{alias.name}"
                while name and name not in packages:
                    name = name.rpartition(".")[0]
                yield name


def test_every_source_package_has_a_quick_test(request):
    config, packages = request.config, source_packages()
    if may_skip_modules(config):
        quick = {item.nodeid for item in request.session.items}
    else:
        quick = collected("--tier", "quick")

    tested = {name for file in files_of(quick) for name in imported_packages(file, packages)}
    for name, start in NOT_IMPORTED.items():
        assert name in packages and any(test.startswith(start) for test in quick), name

    assert sorted(packages - tested - NOT_IMPORTED.keys()) == []


@pytest.mark.slow
def test_each_name_in_sample_toml_is_that_of_a_test():
    tests = collected(*KEPT)
    tests |= {test.partition("[")[0] for test in tests}

    assert {f"{file}::{name}" for file, names in KEPT.items() for name in names} - tests == set()


@pytest.mark.slow
def test_the_quick_tier_imports_every_module_that_has_a_quick_test():
    quick, slow = collected("--tier", "quick"), collected("--tier", "slow")

    assert quick.isdisjoint(slow) and quick | slow == collected()


MARKED = """
import pytest

pytestmark = pytest.mark.slow

@pytest.mark.quick
@pytest.mark.slow_variants
@pytest.mark.parametrize("a", [1, 2])
@pytest.mark.parametrize("b", [3, 4])
def test_cases(a, b): ...

@pytest.mark.quick
@pytest.mark.slow_variants
def test_without_cases(): ...

def test_slow(): ...
"""


@pytest.mark.slow
def test_only_the_first_variant_is_quick(tmp_path):
    (tmp_path / "test_marked.py").write_text(MARKED)

    quick = collected("-ptests.conftest", "--tier=quick", f"-otestpaths={tmp_path}")

    assert {test.partition("::")[2] for test in quick} == {"test_cases[3-1]", "test_without_cases"}
