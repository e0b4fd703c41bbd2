"""A new cluster whose boards start one after the other reports no trouble."""

import pytest

from host_tools.testing import Project
from tests.support import projects

JOB = """
@node.exclusive("pump")
async def pump(number):
    print("pumps")
    await asyncio.sleep(3600)
"""
SENSOR = """
@node.task
async def report():
    try:
        await node.dict("soil").set("state", "dry", ttl_s=600)
        print("stored")
    except Exception as e:
        print(e)

node.run()
"""


def test_a_job_waits_quietly_for_the_first_leader(tmp_path):
    with Project(projects.make(tmp_path, JOB)) as project:
        boards = [*project.boards.values()]
        for board in boards[1:]:
            board.cut_power()
        project.run(20)
        for board in boards[1:]:
            board.restore_power()

        project.wait_for(lambda: any("pumps" in board.lines for board in boards))

        assert not [line for board in boards for line in board.lines if "lock_failed" in line]


@pytest.mark.parametrize(("late_s", "result"), [(1, "stored"), (20, "node 3 has not announced")])
def test_a_sensors_first_write_waits_for_the_last_node(tmp_path, late_s, result):
    client = projects.CLIENT + 'app = "sensor"\n'
    projects.make(tmp_path, "", more=client, apps__sensor=projects.HEAD + SENSOR)
    with Project(tmp_path) as project:
        last, sensor = project.boards[3], project.boards[21]
        last.cut_power()
        sensor.cut_power()
        project.set("ready", True)
        sensor.restore_power()
        project.run(late_s)
        last.restore_power()

        (line,) = project.wait_for(lambda: projects.printed(sensor.lines))

        assert result in line
