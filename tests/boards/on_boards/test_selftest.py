"""`raftctl selftest` on virtual boards: sound ones, and ones whose flash drops writes."""

import signal
import sys

import pytest

from host_tools.cli.options import NEGATIVE, NOT_POSSIBLE
from host_tools.client import Client
from host_tools.config import boards
from host_tools.ops.selftest import KEY
from tests.boards.board import several
from tests.boards.several_boards import CHIP, Desk
from tests.support.processes.node_process import Process

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def desk(tmp_path_factory):
    folder = tmp_path_factory.mktemp("own")
    with several(folder, 3, CHIP) as plugged_in:
        made = Desk(folder, plugged_in)
        made.init()
        made.told("deploy", *made.ports)
        made.told("put", "lamp", "on", "--timeout", "60")
        yield made


def keys_of(desk):
    with Client(desk.file, 60) as client:
        return {key: client.get(key) for key in client.keys("")}


def test_sound_boards_pass_and_the_report_is_anonymous(desk):
    assert desk.run("selftest", *desk.ports).returncode == NOT_POSSIBLE  # nobody can be asked
    starts = [len(board.events("boot")) for board in desk.boards]

    report = desk.told("selftest", *desk.ports, "--yes", "--rounds", "1")

    assert "0 lost, 0 doubled\n- passed" in report and "| - |" not in report.split("| what")[1]
    assert "reset of leader, reset of follower, reset of all on USB" in report
    assert all(len(b.events("boot")) >= count + 2 for b, count in zip(desk.boards, starts))
    private = "home", "demo", "127.0.0", "24:0a", str(desk.file.parent)
    assert not [word for word in private if word in report]
    assert keys_of(desk) == {"lamp": b"on"}


def test_it_cleans_up_after_ctrl_c(desk):
    words = ["selftest", "--cluster", str(desk.file), *desk.ports, "--yes"]
    process = Process(
        ["env", "--default-signal=INT", sys.executable, "-m", "host_tools.cli", *words]
    )
    process.until(lambda: any("measuring the latency" in line for line in process.lines))
    assert KEY in keys_of(desk)

    assert process.end(signal.SIGINT) != 0

    assert keys_of(desk) == {"lamp": b"on"}


def test_boards_whose_flash_drops_writes_fail(desk):
    # With the note in NVS intact, the boards would notice the loss and refuse to serve.
    parts = [boards.load("esp32c3_generic").partition(name) for name in ("raft", "nvs")]

    def drop_writes(board):
        """What it writes from now on is gone once no board has it in RAM any more."""
        kept, take = [board.flash.read(one.offset, one.size) for one in parts], board.loader.take

        def dropping(data):
            if is_last_reset():
                for part, contents in zip(parts, kept, strict=True):
                    board.flash.erase(part.offset, part.size)
                    board.flash.program(part.offset, contents)
            return take(data)

        board.loader.take = dropping

    def is_last_reset():
        return any("resetting all" in line for line in process.lines)

    for board in desk.boards:
        drop_writes(board)
    words = ["selftest", "--cluster", str(desk.file), *desk.ports, "--yes", "--rounds", "1"]
    process = Process([sys.executable, "-m", "host_tools.cli", *words])

    for step in ("latency", "resetting leader", "resetting follower", "resetting all", "- writes"):
        process.until(lambda step=step: any(step in line for line in process.lines))

    assert process.wait() == NEGATIVE
    assert "FAILED" in process.lines[-1] and " 0 lost" not in process.lines[-2]
