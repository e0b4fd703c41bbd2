"""A new cluster whose boards start one after the other reports no trouble."""

import pytest
from click.testing import CliRunner

from host_tools.cli import main
from host_tools.device.messages.event_words import TROUBLES
from host_tools.device.messages.log_parser import parse
from host_tools.testing import Project
from tests.support.project import projects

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


def test_a_sensors_first_write_needs_only_a_majority(tmp_path):
    client = projects.CLIENT + 'app = "sensor"\n'
    projects.make(tmp_path, "", more=client, apps__sensor=projects.HEAD + SENSOR)
    with Project(tmp_path) as project:
        last, sensor = project.boards[3], project.boards[21]
        last.cut_power()
        sensor.cut_power()
        project.set("ready", True)
        sensor.restore_power()

        assert project.wait_for(lambda: projects.printed(sensor.lines)) == ["stored"]


@pytest.mark.slow_variants
@pytest.mark.parametrize("seed", range(1, 7))
def test_the_starter_runs_without_trouble_and_fails_over_in_time(tmp_path, seed):
    CliRunner().invoke(main, ["init", "--desk", "--starter", "--cluster", f"{tmp_path}/c.toml"])
    with Project(tmp_path / "c.toml", seed) as project:
        (first,) = project.wait_for(lambda: project.driving(26))
        project.run(3 + 0.7 * seed)
        events = [parse(line) for board in project.boards.values() for line in board.lines]
        assert not [event for event in events if event and event.what in TROUBLES]

        first.cut_power()

        project.wait_for(lambda: project.driving(26), 15)
