"""An app's write that waits for a leader takes little time of its board, and isn't late."""

import pytest

from tests.product.test_first_values import leave_alone, project_with

pytestmark = pytest.mark.slow

WRITER = """
async def write():
    while True:
        await cars.add(1, wait=True)
        print("written")
        await asyncio.sleep(1)

node.task(write)
node.run()
"""


def test_it_polls_seldom_and_ends_as_soon_as_there_is_a_leader(tmp_path):
    with project_with(tmp_path, WRITER) as project:
        board, timeline = project.boards[1], project._simulation.timeline
        project.wait_for(lambda: "written" in board.lines)
        leave_alone(project)
        project.run(5)
        events = timeline._count

        project.run(10)

        assert timeline._count - events < 10 * 120  # A poll every 5 ms would add 200 a second.
        board.lines.clear()
        project.boards[2].restore_power()
        project.wait_for(lambda: project.leader)
        project.run(0.2)
        assert "written" in board.lines
