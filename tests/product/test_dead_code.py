"""The verdict on tasks and callbacks that an exception has ended, and on boards that roll back."""

import pytest

from host_tools.ops.diagnosis import survey
from host_tools.testing import Project
from tests.product.harness.scenes import running, until
from tests.support.project import projects

READ = """
    import asyncio, machine

    def read(*_):
        if machine.Pin(18, machine.Pin.IN, machine.Pin.PULL_DOWN).value():
            raise OSError(19)

    async def poll():
        while True:
            read()
            await asyncio.sleep(1)
"""
STARTS = """
    @node.task
    async def start():
        while True:
            %s
            await asyncio.sleep(15)
"""


@pytest.mark.slow_variants
@pytest.mark.parametrize(
    ("program", "subject"),
    [
        (STARTS % "asyncio.create_task(poll())", "task poll"),
        (STARTS % "node.kept = asyncio.get_event_loop().create_task(poll())", "task poll"),
        ("    machine.Timer(0, period=6000, callback=read)", "the callback of timer 0"),
        ('    node.dict("lamps").on_change(read)', "on_change of lamps"),
    ],
)
def test_it_is_a_problem_until_that_code_runs_again(tmp_path, program, subject):
    with Project(projects.make(tmp_path, READ + program, 2), check=False) as project:
        project.run(4)
        assert project.health()["healthy"]
        for level, problems in (1, [1, 2]), (0, []):
            for board in project.boards.values():
                board.set_input(18, level)
            project.set("lamps/hall", level)
            project.run(7)

            expected = [(f"{subject} on node {id}", "ended") for id in problems]
            assert project.health()["problems"] == expected


@pytest.mark.parametrize(
    "statement",
    [
        "await asyncio.gather(poll(), return_exceptions=True)",
        "task = asyncio.create_task(poll()); await asyncio.sleep(2); await task",
        "await asyncio.wait_for(poll(), 5)",
        "task = asyncio.create_task(asyncio.sleep(9)); await asyncio.sleep(1); task.cancel()",
    ],
)
def test_a_retrieved_exception_and_a_cancellation_are_no_problems(tmp_path, statement):
    program = STARTS % f"try: {statement}\n            except OSError: pass"
    with Project(projects.make(tmp_path, READ + program, 1)) as project:
        project.boards[1].set_input(18, 1)
        project.run(8)

        assert project.health()["problems"] == []


def test_a_timer_that_the_app_has_stopped_is_no_problem(tmp_path):
    timer = "timer = machine.Timer(0, period=500, callback=read)"
    program = STARTS % f"{timer}; await asyncio.sleep(2); timer.deinit()"
    with Project(projects.make(tmp_path, READ + program, 1), check=False) as project:
        project.boards[1].set_input(18, 1)
        project.run(8)

        assert project.health()["problems"] == []


def test_a_fake_of_the_user_may_extend_the_timer(tmp_path):
    folder = projects.make(tmp_path, READ + "    machine.Timer(0, period=500, callback=read)", 1)
    (folder / "desk").mkdir(exist_ok=True)
    fake = "import machine as _machine\nclass Timer(_machine.Timer): pass\n"
    (folder / "desk" / "machine.py").write_text(fake)
    with Project(folder) as project:
        project.run(4)

        assert project.health()["healthy"]


def problems(pump):
    with pump.computer.client() as client:
        return survey.take(client, 1).verdict.problems


def test_a_task_that_ends_with_its_run_is_no_problem(tmp_path):
    program = """
    async def start_helper(run):
        asyncio.create_task(run.sleep(5))

    @node.schedule("pump", every_s=3600)
    async def water(run):
        await asyncio.gather(start_helper(run))
        run.skip("wet soil")
    """
    with running(tmp_path, program, 1) as pump:
        pump.simulation.run(10)

        assert problems(pump) == []


@pytest.mark.slow
def test_a_board_that_rolls_back_is_a_problem_only_if_it_is_left_behind(tmp_path):
    with running(tmp_path, "") as pump:
        first, second, _ = pump.boards
        pump.simulation.run(5)
        pump.inflict("update", first, 0)
        pump.simulation.run(5)
        pump.cut_power(first, 500)
        pump.simulation.run(8)
        assert first.node.about["gone_back"] and problems(pump) == []

        pump.inflict("update", second, 0)
        pump.simulation.run(8)
        assert problems(pump) == []
        until(pump, lambda: "trial" not in second.node.about)
        assert problems(pump) == [("node 1", "rolled_back")]

        pump.inflict("update", first, 0)
        pump.simulation.run(30)
        assert problems(pump) == []
