"""Small apps whose loads meet a limit, a rest or a failed neighbour, judged by their pins."""

import pytest

from host_tools.testing import Project
from tests.support.project import projects

pytestmark = pytest.mark.slow

JOG = """
pump = node.output(26, lock="a", max_on_s=5)

@node.exclusive("a")
async def fill(number):
    while True:
        for seconds in 1, 1, 1, 3600:
            pump.on()
            await asyncio.sleep(seconds)
            pump.off()
            await asyncio.sleep(4)
"""
FLOAT = """
from machine import Pin
pump, is_low = node.output(26, lock="a", max_on_s=5), Pin(32, Pin.IN, Pin.PULL_UP)

@node.exclusive("a")
async def fill(number):
    while True:
        if is_low.value():
            pump.on()
        await asyncio.sleep(1)
"""
TWO_LOADS = """
heater, mister = [node.output(pin, lock="a", max_on_s=5) for pin in (25, 26)]
calls = node.counter("calls")

@node.exclusive("a")
async def tent(number):
    call = await calls.add()
    if call == 2 and {works}:
        mister.on()
        await asyncio.sleep(1)
        mister.off()
    (heater if call == 1 else mister).on()
    await asyncio.sleep(3600)
"""
BLOCKS_IN_A_RUN = """
from raft.lock import LockLost
pump = node.output(26, lock="pump", max_on_s=5)

@node.schedule("a", every_s=3600)
async def fill(run):
    while True:
        try:
            async with node.lock("pump"):
                pump.on()
                await asyncio.sleep(60)
        except LockLost:
            await asyncio.sleep(1)
"""
FAN = """
fan = node.output(25, lock="a", max_on_s=600, proof=18, stands_in={of_fan})
heater = node.output(26, lock="a", max_on_s=600, proof=lambda: True, stands_in={of_heater})

@node.exclusive("a")
async def heat(number):
    fan.on()
    await asyncio.sleep(6)
    heater.on()
    await asyncio.sleep(3600)
"""
RESTS = """
pump = node.output(25, lock="a", min_off_s=8)
valve = node.output(26, lock="a")

@node.schedule("a", every_s=3600)
async def water(run):
    pump.on()
    await run.sleep(2)
    pump.off()
    {rest}
"""


def lengths_s(project, pin):
    periods = project._observer.periods(pin, 1)
    return [(min(one.end, 1000 * project.now) - one.start) / 1000 for one in periods]


def after(folder, app, seconds):
    project = Project(projects.make(folder, app, 1), check=False)
    with project:
        project.run(seconds)
        runs = project._client.job_history("a") if "schedule" in app else []
        return {pin: lengths_s(project, pin) for pin in (25, 26)}, [run.result for run in runs]


def test_a_jog_before_the_work_clears_no_overrun(tmp_path):
    lengths, _ = after(tmp_path, JOG, 300)

    assert sum(length > 4 for length in lengths[26]) == 2


@pytest.mark.parametrize("works", [True, False])
def test_the_overruns_of_all_outputs_of_a_job_count_together(tmp_path, works):
    lengths, _ = after(tmp_path, TWO_LOADS.format(works=works), 300)

    assert sum(length > 4 for length in lengths[26]) == 1


def test_a_run_that_outlives_its_overruns_is_stopped_by_the_second(tmp_path):
    lengths, results = after(tmp_path, BLOCKS_IN_A_RUN, 200)

    assert lengths[26] == pytest.approx([5, 5], abs=0.2) and results == ["stopped"]


@pytest.mark.parametrize("days, floods", [(6.9, 2), (7.1, 3)])
def test_an_overrun_counts_for_seven_days(tmp_path, days, floods):
    with Project(projects.make(tmp_path, FLOAT, 1), check=False) as project:
        (board,) = project.wait_for(lambda: project.driving(26))
        board.set_input(32, 0)
        project.run(60)
        assert project._client.jobs()[0].overrun_counts_s == 7 * 24 * 3600

        project.jump(hours=24 * days)
        board.set_input(32, 1)
        project.run(200)

        assert lengths_s(project, 26) == pytest.approx([5] * floods, abs=0.2)


@pytest.mark.parametrize("of_fan, of_heater", [(None, None), (False, True), (True, True)])
def test_a_load_with_another_proof_goes_on_only_if_its_owner_says_so(tmp_path, of_fan, of_heater):
    lengths, _ = after(tmp_path, FAN.format(of_fan=of_fan, of_heater=of_heater), 90)

    assert bool(lengths[26]) == bool(of_fan)


@pytest.mark.parametrize(
    "rest, pump_s, valve_s, result",
    [
        ("valve.on(); time.sleep_ms(400); valve.off()", 2, 0.4, "done"),
        ("pump.on(); valve.on(); await run.sleep(10)", 12, 10, "done"),
        ("valve.on(); pump.on(); await run.sleep(10)", 12, 10, "done"),
        (
            "pump.on(); valve.on(); await run.sleep(1); pump.off(); await run.sleep(9)",
            3,
            10,
            "done",
        ),
        ("pump.on(); await asyncio.sleep(3); pump.off()", 2, 0, "cut"),
        ("valve.on(); await run.sleep(1); pump.on(); await run.sleep(5)", 2, 6, "cut"),
        ("pump.on(); await asyncio.sleep(3)", 2, 0, "cut"),
    ],
)
def test_a_step_after_a_rest_gets_its_time_or_is_cut(tmp_path, rest, pump_s, valve_s, result):
    lengths, results = after(tmp_path, RESTS.format(rest=rest), 40)

    assert [sum(lengths[25]), sum(lengths[26])] == pytest.approx([pump_s, valve_s], abs=0.3)
    assert results == [result]


def test_a_short_step_waits_for_no_long_rest(tmp_path):
    rest = "pump.on(); valve.on(); await run.sleep(1); pump.off(); await run.sleep(9)"
    app = RESTS.format(rest=rest).replace("min_off_s=8", "min_off_s=10")

    lengths, results = after(tmp_path, app, 40)

    assert [sum(lengths[25]), sum(lengths[26])] == pytest.approx([2, 10], abs=0.3)
    assert results == ["cut"]


@pytest.mark.parametrize("seconds, result", [(20, "done"), (14, "cut")])
def test_a_rest_beside_another_output_may_take_half_of_a_step(tmp_path, seconds, result):
    rest = f"valve.on(); await run.sleep(0.5); pump.on(); await run.sleep({seconds})"

    lengths, results = after(tmp_path, RESTS.format(rest=rest), 40)

    assert sum(lengths[25]) == pytest.approx(2 + seconds - 7.5, abs=0.3) and results == [result]
