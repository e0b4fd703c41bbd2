"""The program of `make demo-boards`."""

import os
import re
import subprocess
import sys
import time

import pyte
import pytest

from tests.boards.demo import KEYS_HINT
from tests.boards.several_boards import PATIENCE_S, PROJECT
from tests.support.processes import terminals
from tests.support.runner.needs import need_32_bits
from tests.support.waiting import until

pytestmark = pytest.mark.slow
DEMO = sys.executable, "-m", "tests.boards.demo"


@pytest.fixture(autouse=True)
def user_with_boards_of_their_own(tmp_path, monkeypatch):
    need_32_bits()
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    for name in "RAFTCTL_CLUSTER", "RAFTCTL_PORT":
        monkeypatch.setenv(name, str(tmp_path / name))


def test_without_a_terminal_it_replaces_the_leader_and_leaves_nothing_behind(tmp_path):
    done = subprocess.run(DEMO, cwd=PROJECT, capture_output=True, text=True, timeout=PATIENCE_S)

    assert (done.returncode, done.stderr) == (0, ""), done.stdout
    assert {"init", "up", "monitor"} <= {*re.findall(r"(?m)^\$ make (\w+)", done.stdout)}
    assert done.stdout.count("MicroPython flashed") == 3
    assert re.search(r"Node (\d) has taken over from node (?!\1)", done.stdout)
    assert not os.listdir(tmp_path)


def test_keys_pull_and_restore_a_plug_on_a_terminal_of_80_columns(tmp_path, monkeypatch):
    monkeypatch.setattr(terminals, "COLUMNS", 80)
    screen = pyte.Screen(80, 24)
    stream = pyte.Stream(screen)

    with terminals.on_terminal(DEMO, os.environ | {"TERM": "xterm"}) as (shown, demo):

        def until_roles(*wanted):
            """Return the table's nodes by their roles."""
            deadline = time.monotonic() + PATIENCE_S
            while True:
                stream.feed(shown.read(0.1))
                text = "\n".join(screen.display)
                assert demo.poll() is None and time.monotonic() < deadline, text
                rows = re.findall(r"(?m)^   (\d) (\w+) .* ttyACM\d", text)
                if sorted(role for _, role in rows) == sorted(wanted):
                    assert KEYS_HINT in text and "…" not in text
                    return {role: node.encode() for node, role in rows}

        leader = until_roles("leader", "follower", "follower")["leader"]
        shown.type(b"x9" + leader)
        assert until_roles("leader", "follower", "gone")["gone"] == leader
        shown.type(leader)
        until_roles("leader", "follower", "follower")
        shown.type(b"q")
        until(lambda: not shown.read(0.1) and demo.poll() is not None)

    assert demo.returncode == 0 and not os.listdir(tmp_path)
