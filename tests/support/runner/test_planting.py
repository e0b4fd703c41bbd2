"""Each planted fault makes its direct test fail."""

import os
import subprocess
import sys

import pytest

from tests.support.runner import planting
from tests.support.runner.planting import DIRECT_TESTS, EDITING, PROJECT


@pytest.mark.parametrize("mutant", EDITING)
def test_a_mutant_of_the_product_fits_the_source_and_has_a_direct_test(mutant):
    assert planting.faulty_sources(EDITING[mutant].edits) and mutant in DIRECT_TESTS


@pytest.mark.slow
@pytest.mark.parametrize("mutant", DIRECT_TESTS)
def test_its_direct_test_fails(mutant):
    command = [sys.executable, "-m", planting.__name__, mutant]
    env = os.environ | {"PYTEST_ADDOPTS": ""}

    done = subprocess.run(command, cwd=PROJECT, env=env, capture_output=True, text=True)

    assert f"FAILED {DIRECT_TESTS[mutant]}" in done.stdout, done.stdout + done.stderr
