"""A deployment by cable spares a run, also if this computer doesn't reach the board's network."""

import pytest

from host_tools.ops.deploy import runs
from host_tools.toolchain import building
from tests.boards.board import PROMPT, flashed, level
from tests.boards.one_board import CHIP, PORT, OneBoard, described

pytestmark = pytest.mark.slow

APP = """
from raft import Node

node = Node.from_config()
pump = node.output(4, lock="east bed")

@node.schedule("east bed", every_s=7200)
async def water(run):
    pump.on()
    print("pumping")
    await run.sleep(3600)

node.run()
"""


def test_a_run_that_cannot_be_resumed_is_cut_only_on_request(tmp_path, monkeypatch):
    described(tmp_path)
    (tmp_path / "apps").mkdir()
    (tmp_path / "apps" / "pump.py").write_text(APP)
    with (tmp_path / "cluster.toml").open("a") as file:
        file.write('\n[app]\nname = "pump"\n')
    building.forget()
    monkeypatch.setattr(runs, "MAX_RUN_S", 1)
    monkeypatch.setattr(runs, "_held_by", lambda *arguments: None)  # The network is silent.
    with flashed(tmp_path / PORT, CHIP) as board:
        board.until_printed(PROMPT)
        desk = OneBoard(tmp_path, board)
        desk.done("deploy")
        board.until_printed("pumping")

        assert "run 1 of east_bed is still going on" in desk.refusal("deploy", "--force")
        assert level(board.flash.path, 4) == 1

        assert "has cut it" in desk.done("deploy", "--force", "--cut-runs")["warnings"][0]
        assert level(board.flash.path, 4) == 0
