"""The two tiers together are all tests, and a test that is named runs in either."""

import subprocess
import sys

from host_tools.local.supervisor import PROJECT
from tests.support.tiers import QUICK_TESTS

SLOW_FILE = "tests/on_boards/test_hour.py"


def collected(*arguments):
    command = [sys.executable, "-m", "pytest", "--collect-only", "-q", *arguments]
    done = subprocess.run(command, cwd=PROJECT, capture_output=True, text=True, check=True)
    return {line for line in done.stdout.splitlines() if "::" in line}


def test_each_test_is_in_exactly_one_tier():
    whole, quick, slow = (collected("--tier", tier) for tier in ("all", "quick", "slow"))

    assert not quick & slow and quick | slow == whole
    assert [name for name in QUICK_TESTS if not any(t.startswith(name) for t in quick)] == []
    assert any(test.startswith(SLOW_FILE) for test in slow)
    left_out = slow - collected("--tier", "slow", "--sample")
    assert all(test.endswith(("amd64]", "oldest]", "newest]")) for test in left_out)


def test_a_slow_test_runs_if_it_is_named():
    assert collected("--tier", "quick", SLOW_FILE) == collected(SLOW_FILE)
