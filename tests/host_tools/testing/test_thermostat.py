"""Readings that a test sets by name, and jumps over quiet stretches."""

import pytest

from host_tools.testing import Project
from tests.support.project import projects

pytestmark = pytest.mark.slow

THERMOSTAT = """
def sense(): return machine.I2C(0).readfrom(9, 1)[0]
air = node.reading("air", min=0, max=40, max_age_s=60, measure=sense)
heater = node.output(26, "heat", max_on_s=3000, min_off_s=900)
@node.exclusive("heat")
async def heat(number):
    while True:
        heater.value(air.value is not None and air.value < 20)
        await asyncio.sleep(1)
"""
TIMER = """
pump = node.output(26, "a")
@node.exclusive("a")
async def water(number):
    while True:
        pump.on()
        for _ in range(600): await asyncio.sleep(0.5)
        pump.off()
        start = time.ticks_ms()
        await asyncio.sleep(200)
        while time.ticks_diff(time.ticks_ms(), start) < 600_000: await asyncio.sleep(1)
@node.schedule("b", every_s=1000)
async def other(run):
    await run.sleep(3)
"""


def levels(project, advance, steps):
    return [advance(minutes=5) or len(project.driving(26)) for _ in range(steps)]


def test_a_sample_is_set_for_one_board_or_all_and_can_fail(tmp_path):
    wiring = "def wire(circuit):\n    circuit.set_sample('air', 15)"
    app = THERMOSTAT.replace("900", "0")
    with Project(projects.make(tmp_path, app, desk__wiring=wiring)) as project:
        project.wait_for(lambda: project.driving(26))
        project.set_sample("air", 25)
        project.wait_for(lambda: not project.driving(26), 20)
        project.fail_sample("air")
        project.boards[2].set_sample("air", 10)
        project.wait_for(lambda: project.driving(26))
        project.boards[2].fail_sample("air")
        project.fast_forward(minutes=10)

        assert not project.driving(26)
        assert ("reading air", "no_value") in project.health()["problems"]
        with pytest.raises(ValueError, match=r"no reading 'aer'.*'air'"):
            project.set_sample("aer", 1)


@pytest.mark.parametrize("app, steps", [(THERMOSTAT, 18), (TIMER, 8)], ids=["limits", "sleeps"])
def test_jumps_give_what_a_whole_run_gives(tmp_path, app, steps):
    seen = {}
    for method in "run", "fast_forward":
        with Project(projects.make(tmp_path, app, 1)) as project:
            if app is THERMOSTAT:
                project.set_sample("air", 15)
            project.run(10)
            seen[method] = levels(project, getattr(project, method), steps), len(project.runs())
            seen[method] += (project.date,)

    assert seen["fast_forward"] == seen["run"] and {*seen["run"][0]} == {0, 1}
    assert project.now < 300 * steps / 8


def test_a_takeover_is_not_jumped_over(tmp_path):
    with Project(projects.make(tmp_path, THERMOSTAT)) as project:
        project.set_sample("air", 15)
        project.fast_forward(minutes=16)
        project.driving(26)[0].cut_power()

        assert levels(project, project.fast_forward, 4) == [0, 0, 0, 1]
