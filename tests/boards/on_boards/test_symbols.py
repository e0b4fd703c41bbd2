"""What raftctl says of a node that fails: on a board, its functions and errors have no names."""

import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.boards.board import PROMPT, flashed
from tests.boards.one_board import CHIP, PORT, OneBoard, described
from tests.boards.several_boards import Monitor

pytestmark = pytest.mark.slow

SPOIL = """
import json
with open("raft-node.json") as f: config = json.load(f)
del config["nodes"]
with open("raft-node.json", "w") as f: json.dump(config, f)
"""
ERROR = "the raft partition belongs to node 1, this is node 2: erase it, or correct the id"


@pytest.fixture
def desk(tmp_path: Path) -> Iterator[OneBoard]:
    """With a board that runs as node 1."""
    described(tmp_path)
    with flashed(tmp_path / PORT, CHIP) as board:
        board.until_printed(PROMPT)
        desk = OneBoard(tmp_path, board)
        desk.done("deploy")
        yield desk


def test_a_node_that_fails_is_told_as_its_sources_have_it(desk: OneBoard) -> None:
    # when the board is to be another node, with the log of the first
    file, board = desk.folder / "cluster.toml", desk.board
    desk.told("exec", "pass")  # the first one has ended
    text = file.read_text().replace("id = 1\n", "id = 2\n")
    file.write_text(text.replace("founders = [1]", "founders = [2]"))
    problem = desk.refusal("deploy")

    # then whoever deploys it reads why it stays down
    assert ERROR in problem and "~" not in problem

    # and whoever watches it reads where it fails
    with Monitor([board], "--cluster", file, "--log-dir", desk.folder / "logs") as monitor:
        monitor.until(lambda: monitor.told("open"))
        board.press_reset()
        monitor.until(lambda: monitor.told("reset"))
        reset = monitor.told("reset")[0]
        traceback = next(item for item in monitor.items if item["kind"] == "traceback")
    assert ERROR.replace(" ", "_") in reset["facts"]["error"]
    lines = traceback["text"].split("\n")
    assert '  File "board/stages.py", in open_node' in lines
    assert ERROR in lines[-1]
    assert '  File "raft/' in lines[-2]

    # and the log has the same, line by line
    log = (desk.folder / "logs" / "n2.log").read_text()
    assert all(f" {line}\n" in log for line in lines)

    # when its configuration can't be used, doctor tells why
    desk.told("exec", SPOIL)
    told = json.loads(desk.run("doctor", "--json").stdout)
    assert "configuration has no 'nodes'" in told["boards"][0]["reason"]
