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
def with_table(folder, election_ms=None, nodes=3, absent=()):
    file = projects.make(folder, COPYING, nodes) / "cluster.toml"
    if election_ms:
        slower = replace(cluster.load(file), election_ms=election_ms)
        file.write_text(slower.to_toml({"name": "mine"}))
    with Project(folder, check=False) as project:
        for id in absent:
            project.boards[id].cut_power()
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


@pytest.mark.parametrize("other_is_dead", [False, True])
def test_a_majority_is_enough_to_trust_the_board_again(tmp_path, other_is_dead):
    with with_table(tmp_path, nodes=5) as project:
        board, other, *_ = (b for b in project.boards.values() if b is not project.leader)

        flip(project, board, MISLEADING_BITS)
        flip(project, other, (0,))
        if other_is_dead:
            other.cut_power()

        project.wait_for(lambda: has_said(board, " trusted "), 20)
        project.leader.cut_power()
        board.lines.clear()
        board.restart()
        project.set("settings/later", 3)
        project.wait_for(lambda: has_said(board, "copy: x ."))


def test_a_second_damaged_record_may_have_held_a_vote(tmp_path):
    with with_table(tmp_path, nodes=5) as project:
        board, other, *_ = (b for b in project.boards.values() if b is not project.leader)
        other.cut_power()
        flash = project._simulation.boards[board.id].flash.data
        flash[flash.index(b"settings/later")] ^= 3

        flip(project, board, (0,))

        project.run(20)
        assert has_said(board, "copy: x .") and not has_said(board, " trusted ")


def test_a_leader_that_comes_just_before_the_deadline_is_awaited(tmp_path):
    with with_table(tmp_path) as project:
        board, *others = project.boards.values()
        for other in others:
            other.cut_power()
        flip(project, board, MISLEADING_BITS)

        project.run(29)
        for other in others:
            other.restore_power()

        project.run(15)
        assert has_said(board, "copy: x .") and not has_said(board, " heal ")


def test_news_of_a_late_founder_cost_no_board_its_repair(tmp_path):
    with with_table(tmp_path, nodes=5, absent=[5]) as project:
        board, *others, late = (b for b in project.boards.values() if b is not project.leader)
        board.cut_power()
        late.restore_power()
        project.run(8)
        for other in others:
            other.cut_power()

        flip(project, board, (0,))

        project.run(45)
        assert project.get("settings/table") == TABLE
