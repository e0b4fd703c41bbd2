"""An app never sees the past after a restart, and its limits outlast a lost lock."""

import pytest

from host_tools.testing import Project
from tests.support.project import projects

HEAD = "import asyncio\nfrom raft import Node\nnode = Node.from_config()\n"
WATCHING = """
horn, shared = node.setting("horn", 0), node.dict("settings")
shared.on_change(lambda key, value: print("sees", key, value))

@node.task
async def watch():
    while True:
        for key, value in [("horn", horn.value)] + shared.items():
            print("sees", key, value)
        await asyncio.sleep(0.01)
"""
PUMPING = """
pump = node.output(26, lock="top", max_on_s=40)

@node.exclusive("top", rotate=%s)
async def top(number):
    pump.off()
    try:
        pump.on()
        await asyncio.sleep(%d)
    finally:
        pump.off()
"""


def project_of(folder, program):
    projects.make(folder, HEAD + program + "node.run()\n", 3)
    return Project(folder / "cluster.toml", check=False)


def has_overrun(project):
    return any("max_on_s" in line for board in project.boards.values() for line in board.lines)


@pytest.mark.slow
def test_a_restarted_board_shows_no_earlier_value_with_or_without_a_leader(tmp_path):
    with project_of(tmp_path, WATCHING) as project:
        project.set("settings/steady", 5)
        project.set("settings/horn", 1)
        project.run(35)  # The boards store a commit index at which the horn is on.
        project.set("settings/horn", 2)
        project.run(1)
        for board in project.boards.values():
            board.cut_power()
        alone = project.boards[1]
        alone.lines.clear()

        alone.restore_power()
        project.run(8)
        assert "sees steady 5" in alone.lines
        project.boards[2].restore_power()
        project.wait_for(lambda: "sees horn 2" in alone.lines)

        assert "sees horn 1" not in alone.lines


@pytest.mark.slow_variants
@pytest.mark.parametrize("fault", ["router", "holder", "all"])
def test_an_interruption_does_not_restart_max_on_s(tmp_path, fault):
    with project_of(tmp_path, PUMPING % (False, 3600)) as project:
        (holder,) = project.wait_for(lambda: project.driving(26))
        project.run(25)
        boards = {"router": [], "holder": [holder], "all": project.boards.values()}[fault]
        project.cut_router()
        for board in boards:
            board.cut_power()
        project.run(6)
        project.restore_router()
        for board in boards if fault == "all" else ():
            board.restore_power()
        project.wait_for(lambda: project.driving(26))

        project.run(9)
        assert not has_overrun(project)
        project.run(10)
        assert has_overrun(project) and not project.driving(26)


@pytest.mark.slow
def test_the_apps_own_off_restarts_max_on_s_for_the_next_board(tmp_path):
    with project_of(tmp_path, PUMPING % (True, 36)) as project:
        drivers = {board for _ in range(24) for board in project.run(5) or project.driving(26)}

        assert len(drivers) == 3 and not has_overrun(project)


@pytest.mark.slow
def test_a_turn_that_leaves_the_output_off_ends_the_count(tmp_path):
    program = """
pump, low = node.output(26, lock="top", max_on_s=20), node.setting("low", 1)

@node.exclusive("top", rotate=True)
async def top(number):
    while low.value:
        pump.on()
        await asyncio.sleep(0.5)
    await asyncio.sleep(5)
"""
    with project_of(tmp_path, program) as project:
        (holder,) = project.wait_for(lambda: project.driving(26))
        project.run(15)
        holder.cut_power()
        project.set("settings/low", 0)
        project.run(40)
        project.set("settings/low", 1)
        project.wait_for(lambda: project.driving(26))
        project.run(18)

        assert project.driving(26) and not has_overrun(project)
