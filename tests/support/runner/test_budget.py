"""A run that costs more than its budget fails in CI, and waiting costs nothing."""

import os
import subprocess
import sys

import pytest

from host_tools.local.supervisor import PROJECT
from tests.support.runner import budget

PLUGINS = """
import os
from tests.support.runner import budget, durations

def pytest_configure(config):
    is_enforced = bool(os.environ["CI"])
    for plugin in durations.Meter(), budget.Speedometer(), budget.Budget(0.5, is_enforced):
        config.pluginmanager.register(plugin)
"""
WORKS = f"""
from tests.support.runner import budget

def test_works_for_two_standard_seconds():
    for _ in range({2 * budget.WORKS_PER_S}):
        budget.timed_work()
"""
WAITS = """
import time

def test_waits():
    time.sleep(2)
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("source", "ci", "status", "end"),
    [(WORKS, "true", 1, ". FAILED"), (WORKS, "", 0, ". CI would fail"), (WAITS, "true", 0, "\n")],
    ids=["in CI", "elsewhere", "waiting"],
)
def test_only_ci_fails_for_too_much_work(tmp_path, source, ci, status, end):
    (tmp_path / "conftest.py").write_text(PLUGINS)
    (tmp_path / "test_it.py").write_text(source)
    environment = os.environ | {"CI": ci, "PYTHONPATH": str(PROJECT), "PYTEST_ADDOPTS": ""}
    command = [sys.executable, "-m", "pytest"]

    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True)

    assert done.returncode == status and "1 passed" in done.stdout
    assert f"standard seconds, of a budget of 0.5{end}" in done.stdout
