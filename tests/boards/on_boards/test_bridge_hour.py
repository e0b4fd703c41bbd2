"""A short run of boards/bridge_hour.py."""

import subprocess
import sys

import pytest

from host_tools.local.supervisor import PROJECT

pytestmark = pytest.mark.slow


def test_the_bridge_causes_no_election_on_boards() -> None:
    command = [sys.executable, "-m", "tests.boards.bridge_hour", "--minutes", "0.4"]
    done = subprocess.run(command, cwd=PROJECT, capture_output=True, text=True, timeout=300)

    assert done.returncode == 0, done.stdout + done.stderr
    assert "minutes of the bridge: 0\n" in done.stdout
