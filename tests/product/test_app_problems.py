"""The verdict on failing tasks and missing inputs, from simulated boards."""

import pytest

from host_tools.ops.backup import restore
from host_tools.ops.diagnosis import survey, verdict
from host_tools.testing import Project
from tests.product.harness.scenes import running, until
from tests.product.test_schedules import call
from tests.support.project import projects

FAILS = """
    import asyncio
    node.is_broken = True

    @node.%s
    async def measure(*_):
        while True:
            await asyncio.sleep(%d)
            if node.is_broken:
                raise OSError(19)
"""
LIGHT = """
    import asyncio

    @node.exclusive("light")
    async def light(number):
        while True:
            node.local_time()
            await asyncio.sleep(1)
"""


def problems(pump, seconds=0):
    pump.simulation.run(seconds)
    clients = {board.id: board.node.status() for board in pump.boards if board.id > 10}
    return verdict.judge(call(pump, "statuses"), clients, [*clients], {}).problems


@pytest.mark.parametrize("period_s", [0, pytest.param(40, marks=pytest.mark.slow)])
def test_a_task_is_a_problem_while_it_keeps_failing(tmp_path, period_s):
    with running(tmp_path, FAILS % ("task", period_s + 1), 1, True) as pump:
        failing = [(f"task measure on {board}", "failing") for board in ("node 1", "client 11")]
        assert problems(pump, 3 * period_s + 10) == problems(pump, 0.8 * period_s) == failing

        pump.boards[0].node.is_broken = False
        assert problems(pump, 2 * period_s + 36) == failing[1:]


def test_a_task_that_fails_at_uneven_times_stays_a_problem(tmp_path):
    app = (FAILS % ("task", 0)).replace("sleep(0)", "sleep(gaps.pop(0))")
    with running(tmp_path, app + "    gaps = [1, 1, 40, 1, 99]", 1) as pump:
        assert problems(pump, 50) == problems(pump, 40) == [("task measure on node 1", "failing")]


def test_a_failing_job_is_not_also_a_failing_task(tmp_path):
    with running(tmp_path, FAILS % ('exclusive("heat")', 0), 1) as pump:
        pump.simulation.run(3)
        until(pump, lambda: pump.boards[0].node.status()["failures"] >= 3)

        assert problems(pump) == [("job heat", "failed")]


@pytest.mark.slow
def test_an_exclusive_job_needs_its_time_of_day_and_may_be_paused(tmp_path):
    with running(tmp_path, LIGHT, 1) as pump:
        assert problems(pump, 8) == [("the time of day", "no_time")]
        pump.boards[0].node.set_time(1_800_000_000)
        assert problems(pump, 10) == []

        for order in ["pause_job", "unpause_job"] * 6:
            call(pump, order, "light")
            assert problems(pump, 1.5) == problems(pump, 1.5) == []


def test_a_reading_is_a_problem_while_it_has_no_value(tmp_path):
    with running(tmp_path, 'node.air = node.reading("air", max_age_s=20)', 1) as pump:
        assert problems(pump, 5) == [("reading air", "no_value")]
        pump.boards[0].node.air.report(3)
        assert problems(pump, 3) == []
        assert problems(pump, 20) == [
            ("sensor air on node 1", "silent"),
            ("reading air", "no_value"),
        ]


def test_the_host_shows_no_value_that_has_outlived_an_outage_and_exports_none(tmp_path):
    app = 'node.sensors = [node.reading(name) for name in "edcba"]'
    with Project(projects.make(tmp_path, app, 1), check=False) as project:
        client, board = project._client, project.boards[1]
        project.run(5)
        board._inner.node.sensors[-1].report(1e-7)
        client.put("readings/mine", "[1, 2, 3, 4]")
        project.run(3)
        assert [one.value for one in survey.take(client, 1).readings] == [1e-7] + [None] * 4
        assert project.health()["problems"] == [(f"reading {name}", "no_value") for name in "bcde"]
        assert [*restore.exported(client, b"").entries] == [b"readings/mine"]

        board.cut_power()
        project.run(200)
        board.restore_power()
        project.run(8)
        assert client.get("readings/a") and survey.take(client, 1).readings[0].value is None


MANY = """
    import asyncio

    async def heat(number):
        raise ValueError("x" * 60)

    for number in range(14):
        node.exclusive("room %d of board %d" % (number, node.id))(heat)
    node.reading("air", measure=lambda: 1 / (node.id < 10), max_age_s=20)

    @node.task
    async def check():
        await asyncio.sleep(25)
        node.verdict = await node.health()
"""


@pytest.mark.slow
def test_long_statuses_reach_the_host_and_other_boards_whole(tmp_path):
    with Project(projects.make(tmp_path, MANY, 2, more=projects.CLIENT), check=False) as project:
        first, _, client = project.boards.values()
        project.run(29)

        found = project.health()["problems"]

        assert found[0] == (f"sensor air on client {client.id}", "silent")
        assert [type_ for _, type_ in found[1:]] == ["failed"] * 3 * 14
        assert client._inner.node.verdict["problems"] == found
        assert len(first._inner.node.verdict["problems"]) == 2 * 14


def test_an_app_that_dies_at_its_start_is_a_problem_on_nodes_and_client_boards(tmp_path):
    folder = projects.make(tmp_path, "raise OSError(19)", 1, more=projects.CLIENT)
    with Project(folder, check=False) as project:
        project.run(5)

        assert [type_ for _, type_ in project.health()["problems"]] == ["app_failed"] * 2


@pytest.mark.slow
@pytest.mark.parametrize(("role", "spare"), [("read", 0), ("write", 1)])
def test_a_sensor_is_a_spare_only_if_its_board_may_write(tmp_path, role, spare):
    app = 'node.reading("air", max_age_s=20, measure=(lambda: 5) if node.id in (1, 21) else None)'
    with Project(projects.make(tmp_path, app, more=f'{projects.CLIENT}role = "{role}"')) as project:
        project.run(25)

        found = project.health()

        assert (found["problems"], found["spare"]) == ([], spare)


@pytest.mark.slow_variants
@pytest.mark.parametrize(("sample", "problem"), [(35, "differs"), (None, "silent")])
def test_a_faulty_sensor_is_named_even_if_its_board_may_only_read(tmp_path, sample, problem):
    app = f"""
        measure = lambda: {sample} if node.id == 21 else 0
        node.reading("air", max_age_s=20, tolerance=5, measure=measure)
    """
    with Project(projects.make(tmp_path, app, 1, f'{projects.CLIENT}role = "read"')) as project:
        project.run(40)

        assert project.health()["problems"] == [("sensor air on client 21", problem)]


@pytest.mark.slow
def test_a_sensor_that_only_the_leader_reads_is_not_missed_on_a_former_leader(tmp_path):
    app = """
        air = node.reading("air", max_age_s=20)

        @node.leader_only
        async def measure():
            while True:
                air.report(5)
                await asyncio.sleep(1)
    """
    with Project(projects.make(tmp_path, app)) as project:
        project.run(10)
        former = project.leader
        former.cut_link()
        project.run(10)
        former.restore_link()
        project.run(30)

        assert project.health()["problems"] == []
