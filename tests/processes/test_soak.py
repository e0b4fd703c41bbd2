"""Boards live through faults of the machine; for longer: `python -m tests.processes.soak`."""

from pathlib import Path

import pytest

from host_tools.local.launcher import CPYTHON
from tests.processes.soak import FAULTS, soak
from tests.support.processes.clusters import INTERPRETERS

pytestmark = pytest.mark.slow

SOAK_S = 7.0
SEED = 11
# Where a heap has a bound it is the memory that fails, and what fails by it.
WHAT_FAILS = {CPYTHON: FAULTS}
MEMORY = ("memory", "memory", "function", "kill")
HEAPS = {"micropython-i386": "1024k"}  # A local node loads all of the firmware, from its sources.


@pytest.mark.parametrize("interpreter", INTERPRETERS)
def test_boards_live_through_faults_of_the_machine(interpreter: str, tmp_path: Path) -> None:
    faults, heap = WHAT_FAILS.get(interpreter, MEMORY), HEAPS.get(interpreter, "")

    soak(tmp_path, SEED, SOAK_S, interpreter, faults, heap)
