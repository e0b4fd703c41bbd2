"""A board repairs a flipped bit in a long record at its start."""

from contextlib import contextmanager

from host_tools.ops.diagnosis import survey
from host_tools.testing import Project
from tests.support.project import projects

TABLE = "x" + "0" * 600
COPYING = """
settings = node.dict("settings")

@node.task
async def tell():
    while True:
        await asyncio.sleep(1)
        print("copy:", str(settings.local("table", "")).replace("0", ""), ".")
"""
# With a fourth bit these make a codeword of CRC-32, so they look like that one alone.
MISLEADING_BITS = 0, 3006 - 2866, 3006 - 2215


@contextmanager
def with_table(folder):
    projects.make(folder, COPYING, 3)
    with Project(folder, check=False) as project:
        project.set("settings/table", TABLE)
        for number in range(3):
            project.set("settings/later", number)
        project.run(1)
        yield project


def flip(project, board, bits):
    board.cut_power()
    flash = project._simulation.boards[board.id].flash.data
    start = 8 * (flash.rindex(b"0" * 600) + 10) + 2
    for bit in bits:
        flash[(start + bit) // 8] ^= 1 << (start + bit) % 8
    board.lines.clear()
    board.restore_power()


def has_said(board, text):
    return any(text in line for line in board.lines)


def test_a_flipped_bit_on_every_board_does_not_stop_the_cluster(tmp_path):
    with with_table(tmp_path) as project:
        boards = project.boards.values()

        for board in boards:
            flip(project, board, (board.id,))

        project.wait_for(lambda: all(has_said(board, "copy: x .") for board in boards), 20)
        assert all(has_said(board, " repaired ") for board in boards)
        assert project.get("settings/later") == 2


def test_the_verdict_shows_a_wrong_repair(tmp_path):
    with with_table(tmp_path) as project:
        flip(project, project.boards[3], MISLEADING_BITS)
        project.run(10)

        with project._simulation.computer().client() as client:
            assert survey.take(client, 2).verdict.problems == [("nodes 1 and 3", "inconsistent")]
