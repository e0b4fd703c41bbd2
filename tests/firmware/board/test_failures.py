"""A board goes on whatever fails on it, and keeps what it has acknowledged.

Which functions fail here, and how all of them can: `failing.py`.
"""

from pathlib import Path

import pytest

from host_tools.local.launcher import CPYTHON
from tests.firmware.board.failing import check, live
from tests.support.processes.node_process import each_interpreter

pytestmark = pytest.mark.slow

SHARES = {CPYTHON: "3/24"}
ANOTHER = "11/24"
LEAST = 6  # functions


@each_interpreter
def test_any_function_may_fail(interpreter: str, tmp_path: Path) -> None:
    outcome = live(tmp_path, interpreter, SHARES.get(interpreter, ANOTHER))

    check(outcome)
    assert len(outcome.failed) >= LEAST
    assert outcome.restarts > 0 and outcome.failures > 0
