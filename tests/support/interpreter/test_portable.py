"""A portable test that fails is reported, under each interpreter and when it is linked."""

import subprocess
import sys

import pytest

from tests.support.interpreter import portable

MODULE = "tests/support/interpreter/data/misbehaving.py"


@pytest.mark.slow
def test_a_failure_is_reported_with_its_reason_under_each_interpreter() -> None:
    command = [sys.executable, "-m", "pytest", MODULE]

    done = subprocess.run(command, cwd=portable.ROOT, capture_output=True, text=True)

    for interpreter in portable.interpreters():
        assert f"FAILED {MODULE}::test_that_fails[{interpreter.name}]" in done.stdout
    count = 1 + len(portable.interpreters())  # the first is CPython
    assert f"{count} failed, {count} passed" in done.stdout
    assert done.stdout.count("AssertionError: two expected") >= count
