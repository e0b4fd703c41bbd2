"""The two tiers together are all tests, and the quick one reaches every source package."""

import ast
import os
import subprocess
import sys

import pytest

from host_tools.local.supervisor import PROJECT

QUICK_PORTABLE = "tests/firmware/consensus/test_request_vote.py"
SLOW_PORTABLE = "tests/firmware/storage/test_damage.py"
SLOW_WITH_ONE_QUICK = "tests/boards/on_boards/test_deploy.py"
FEW = "-o", f"testpaths={QUICK_PORTABLE} {SLOW_PORTABLE} {SLOW_WITH_ONE_QUICK}"
FURTHER = "amd64]", "oldest]", "newest]"

# Packages that tests run without importing them, each with the start of such a test's id
NOT_IMPORTED = {
    "apps": "tests/firmware/api/test_apps.py",
    "board.memory": "tests/boards/on_boards/test_deploy.py",
    "board.ota": "tests/boards/on_boards/test_updates.py",
    "board.storage": "tests/firmware/board/test_identity_memory.py",
    "host_tools.starter": "tests/host_tools/testing/test_simulate.py::test_the_starter_passes",
    "host_tools.ui.web": "tests/host_tools/web/test_guards.py",
    "host_tools.virtual.library": "tests/host_tools/virtual/test_library.py",
    "host_tools.virtual.stubs": "tests/firmware/api/test_apps.py",
    "raft.jobs": "tests/product/test_jobs.py",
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


def test_every_source_package_has_a_quick_test():
    quick, packages = collected("--tier", "quick"), source_packages()

    tested = {name for file in files_of(quick) for name in imported_packages(file, packages)}
    for name, start in NOT_IMPORTED.items():
        assert name in packages and any(test.startswith(start) for test in quick), name

    assert sorted(packages - tested - NOT_IMPORTED.keys()) == []


@pytest.mark.slow
def test_each_test_is_in_exactly_one_tier_and_the_sample_omits_only_repetitions():
    whole, quick, slow = (collected(*FEW, "--tier", tier) for tier in ("all", "quick", "slow"))

    assert not quick & slow and quick | slow == whole
    assert files_of(quick) == {QUICK_PORTABLE, SLOW_WITH_ONE_QUICK}
    assert files_of(slow) == files_of(whole)
    left_out = slow - collected(*FEW, "--tier", "slow", "--sample")
    assert left_out and all(test.endswith(FURTHER) for test in left_out)


@pytest.mark.slow
def test_a_slow_test_runs_if_it_is_named():
    assert collected("--tier", "quick", SLOW_PORTABLE) == collected(SLOW_PORTABLE)
