"""What a run of tests sends beyond loopback makes it fail, whichever process has sent it."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

from host_tools.raftlib import FIRMWARE

PATIENCE_S = 60
TESTS = """
import subprocess
import sys

SEND = "import socket as s; s.socket(s.AF_INET, s.SOCK_DGRAM).sendto(b'', ('127.0.0.1', 9))"


def test_that_sends():
    subprocess.run([sys.executable, "-c", SEND], stderr=subprocess.DEVNULL)


def test_that_is_quiet():
    pass
"""


@pytest.mark.slow
@pytest.mark.parametrize("is_up", [True, False])
def test_a_run_that_sends_where_there_is_no_way_fails_and_names_the_test(
    tmp_path: Path, is_up: bool
) -> None:
    # Without loopback all is beyond it: so nothing has to be sent anywhere else.
    file = tmp_path / "test_sending.py"
    file.write_text(TESTS)
    script = (
        "import sys, pytest; from tests.support import own_network;"
        f"own_network.UP = {int(is_up)};"
        f"sys.exit(pytest.main([{str(file)!r}], plugins=[own_network.Guard()]))"
    )

    done = subprocess.run(
        [sys.executable, "-c", script],
        cwd=FIRMWARE.parent, capture_output=True, text=True, timeout=PATIENCE_S,
    )  # fmt: skip

    if "NOT CHECKED" in done.stdout:
        pytest.skip("a network of its own isn't permitted here")
    assert "2 passed" in done.stdout, done.stdout + done.stderr
    assert done.returncode == (pytest.ExitCode.OK if is_up else pytest.ExitCode.TESTS_FAILED)
    told = re.search(
        r"FAILED: sent beyond loopback 1 times, by \S+::test_that_sends or", done.stdout
    )
    assert bool(told) != is_up, done.stdout
