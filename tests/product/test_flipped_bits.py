"""A long record with flipped bits comes from the leader. Its CRC repairs it only without one."""

from contextlib import contextmanager
from dataclasses import replace

import pytest

from host_tools.config import cluster
from host_tools.testing import Project
from tests.support import projects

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
def with_table(folder, election_ms=None):
    file = projects.make(folder, COPYING) / "cluster.toml"
    if election_ms:
        slower = replace(cluster.load(file), election_ms=election_ms)
        file.write_text(slower.to_toml({"name": "mine"}))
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


@pytest.mark.parametrize("bits", [MISLEADING_BITS, (0,)])
def test_a_follower_takes_the_copy_of_the_leader(tmp_path, bits):
    with with_table(tmp_path) as project:
        board = next(board for board in project.boards.values() if board is not project.leader)

        flip(project, board, bits)

        project.wait_for(lambda: has_said(board, "copy: x ."))
        project.run(65)
        assert has_said(board, " damage ")
        assert not has_said(board, " heal ") and not has_said(board, " repaired ")


def test_without_a_leader_each_board_repairs_its_own(tmp_path):
    with with_table(tmp_path) as project:
        boards = project.boards.values()

        for board in boards:
            flip(project, board, (board.id,))

        project.run(45)
        assert all(has_said(board, "copy: x .") for board in boards)
        assert any(has_said(board, "restarted after=flash crashes=0") for board in boards)
        assert project.get("settings/later") == 2


@pytest.mark.parametrize("leader_dies", [False, True])
def test_a_leader_without_a_sound_majority_costs_no_board_its_repair(tmp_path, leader_dies):
    # With this timeout, the leader is still in office when its followers are back.
    with with_table(tmp_path, election_ms=(1500, 2000)) as project:
        leader = project.leader
        followers = [board for board in project.boards.values() if board is not leader]

        for board in followers:
            flip(project, board, (board.id,))
        project.run(1.5)
        assert project.leader is leader and all(has_said(b, " found ") for b in followers)
        if leader_dies:
            leader.cut_power()

        project.run(45)
        assert project.get("settings/table") == TABLE
        assert all(has_said(board, "restarted after=flash") for board in followers)
