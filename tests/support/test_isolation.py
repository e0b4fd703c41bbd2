"""A test file passes whichever file ran before it in the same process."""

import subprocess
import sys

from host_tools.local.supervisor import PROJECT

IMPORTS = """
import signal
from pathlib import Path

from host_tools import folders
from raft.wire import udp
"""
CHANGES = """
def test_changes():
    udp.ANY, udp.BROADCAST = "127.0.0.2", ()
    udp.resolve = udp.Endpoint = print
    folders.BOARDS = Path("elsewhere")
    signal.signal(signal.SIGTERM, print)
"""
EXPECTS = """
def test_expects():
    assert (udp.ANY, udp.BROADCAST) == ("0.0.0.0", ("255.255.255.255",))
    assert print not in (udp.resolve, udp.Endpoint)
    assert folders.BOARDS.name == "boards"
    assert signal.getsignal(signal.SIGTERM) is not print
"""


def test_a_file_does_not_see_what_the_file_before_it_has_set(tmp_path):
    (tmp_path / "conftest.py").write_text("from tests.conftest import restored_after_each_file")
    (tmp_path / "test_a.py").write_text(IMPORTS + CHANGES)
    (tmp_path / "test_b.py").write_text(IMPORTS + EXPECTS)
    command = [sys.executable, "-m", "pytest", "-n0", str(tmp_path)]

    done = subprocess.run(command, cwd=PROJECT, capture_output=True, text=True)

    assert done.returncode == 0 and "2 passed" in done.stdout, done.stdout
