"""Declared readings on simulated boards. Each sensor reports the true time, and so its own age."""

import pytest

from host_tools.simulation import Simulation
from host_tools.testing import Project
from tests.product.harness.scenes import running, said, until
from tests.product.test_schedules import blackout, call
from tests.support.project import manual_apps, projects

MAX_AGE_S = 20
PROGRAM = f"""
    node.air = node.reading("air", min=0, max=9999, max_age_s={MAX_AGE_S})
"""


def values(pump):
    return [board.node and board.node.air.value for board in pump.boards]


def live(pump, seconds, *sensors):
    """Returns each value that a board had meanwhile. None of them may be too old."""
    seen = []
    for _ in range(4 * seconds):
        for board in pump.boards:
            if board.id in sensors and board.node:
                board.node.air.report(pump.simulation.now / 1000)
        pump.simulation.run(0.25)
        seen += values(pump)
        assert all(pump.simulation.now / 1000 - one < MAX_AGE_S for one in values(pump) if one)
    return seen


def test_all_boards_get_it_by_few_writes_and_either_sensor_may_die(tmp_path):
    with running(tmp_path, PROGRAM, 1, True) as pump:
        live(pump, 20, 1, 11)
        seen = live(pump, 40, 1, 11)
        assert None not in seen and 7 <= len({*seen}) <= 9

        assert None not in live(pump, 25, 1) + live(pump, 25, 11)
        assert pump.boards[0].node.status()["readings"] == []
        live(pump, 24)
        assert values(pump) == [None, None] and call(pump, "get", "readings/air") is None
        assert pump.boards[0].node.status()["readings"] == ["air"]


def test_a_reading_never_loads_the_code_for_expiry(tmp_path):
    with running(tmp_path, PROGRAM, 1) as pump:
        assert live(pump, 15, 1)[-1] and not pump.boards[0].node.own_kv.expiry


def test_a_full_store_keeps_the_room_of_a_stale_value(tmp_path, monkeypatch):
    config = Simulation.config
    monkeypatch.setattr(Simulation, "config", lambda *args: config(*args) | {"state_kb": 2})
    with running(tmp_path, PROGRAM, 1) as pump:
        live(pump, 10, 1)
        while (free := pump.boards[0].node.own_kv.free()) > 100:
            call(pump, "put", f"key-{free}", "." * 40)

        assert live(pump, 25)[-1] is None and call(pump, "get", "readings/air")
        assert live(pump, 3, 1)[-1]


@pytest.mark.slow
def test_a_node_deletes_no_value_that_is_current_by_its_sources_declaration(tmp_path):
    app = 'node.air = node.reading("air", max_age_s=20 if node.id == 1 else 300)'
    with running(tmp_path, app, 1, True) as pump:
        pump.simulation.run(5)
        pump.boards[1].node.air.report(7)
        until(pump, lambda: values(pump) == [7, 7])

        assert not pump.simulation.run(70, lambda: values(pump)[1] is None)
        assert values(pump) == [None, 7]


@pytest.mark.slow
def test_no_board_takes_an_old_value_for_a_current_one(tmp_path):
    with running(tmp_path, PROGRAM, 3, True) as pump:
        live(pump, 15, 1)
        for board in pump.boards[2:]:
            board.lose_link(28_000)
        live(pump, 12, 1)
        live(pump, 30)
        assert live(pump, 12, 1)[-1]

        blackout(pump, 60)
        live(pump, 75)
        assert all(live(pump, 8, 1)[-4:]) and not said(pump, " failure ")


def test_a_restarted_board_soon_has_a_value_that_is_rarely_reported(tmp_path):
    with running(tmp_path, 'node.air = node.reading("air", max_age_s=3600)', 1, True) as pump:
        pump.simulation.run(5)
        pump.boards[1].node.air.report(-2)
        pump.simulation.run(5)
        pump.cut_power(pump.boards[0], 1000)
        pump.simulation.run(9)

        assert values(pump) == [-2, -2]


@pytest.mark.slow
def test_a_second_sensor_takes_over_from_a_failed_one_but_never_with_an_older_value(tmp_path):
    with running(tmp_path, 'node.air = node.reading("air", max_age_s=300)', 1, True) as pump:
        pump.simulation.run(5)
        first, second = (board.node.air for board in pump.boards)
        for sensor, celsius in (first, 9), (second, 10), (first, -2):
            sensor.report(celsius)
            pump.simulation.run(10)
        pump.simulation.run(65)
        assert values(pump) == [-2, -2]

        second.report(1)
        pump.simulation.run(180)
        assert values(pump) == [-2, -2]
        second.report(1)
        assert not pump.simulation.run(45, lambda: None in values(pump))
        assert values(pump) == [1, 1]

        pump.cut_power(pump.boards[1], 5000)  # It forgets its report, so the other repeats that.
        pump.simulation.run(65)
        assert values(pump) == [1, 1]


@pytest.mark.slow_variants
@pytest.mark.parametrize("bad", [-1, 10000, float("nan"), float("inf"), None, "5", [5]])
def test_a_bad_value_is_not_shared(tmp_path, bad):
    with running(tmp_path, PROGRAM, 1) as pump:
        pump.simulation.run(4)
        pump.boards[0].node.air.report(bad)
        pump.simulation.run(2)

        assert call(pump, "keys", "readings/") == [] and call(pump, "keys", "_readings/")


@pytest.mark.parametrize(
    "arguments, advice",
    [("'a/b'", "name"), ("'a', max_age_s=5", "20 to"), ("'a', min=3, max=1", "lower"),
     ("'a', unit=5", "unit="), ("'a'); node.reading('a', min=0", "twice"),
     ("'a', measure=5", "measure="), ("'a', tolerance=-1", "tolerance=")],
)  # fmt: skip
def test_a_bad_declaration_is_refused(tmp_path, arguments, advice):
    with running(tmp_path, f"node.reading({arguments})", 1) as pump:
        assert advice in until(pump, lambda: said(pump, "ValueError: "))[0]


MEASURING = f"""
    node.sample = 5
    node.air = node.reading(
        "air", max_age_s={MAX_AGE_S}, tolerance=2, measure=lambda: node.sample + 0
    )
"""


@pytest.mark.slow
def test_a_board_reports_the_state_of_its_own_sensor(tmp_path):
    def states_after(seconds):
        pump.simulation.run(seconds)
        return [board.node.about["sensors"]["air"] for board in (source, spare)]

    with running(tmp_path, MEASURING, 1, True) as pump:
        pump.simulation.run(15)
        source, spare = sorted(pump.boards, key=lambda board: board.id != board.node.air.writer)
        for sample, fault in (None, "silent"), (9, "differs"):
            spare.node.sample = sample
            assert states_after(15) == ["ok", "ok"] and states_after(10) == ["ok", fault]
            spare.node.sample = 6
            assert states_after(3) == ["ok", "ok"] and values(pump) == [5, 5]

        assert len(said(pump, " no_sample ")) == 1 and not said(pump, " failure ")


@pytest.mark.parametrize("error, failing", [("OSError", None), ("NameError", ["measure"])])
def test_a_task_that_only_misses_samples_is_not_failing(tmp_path, error, failing):
    program = f"""{PROGRAM}
    @node.task
    async def measure():
        for _ in range(3):
            node.air.report(1)
            await asyncio.sleep(1)
        raise {error}("no sensor")
    """
    with running(tmp_path, program, 1) as pump:
        pump.simulation.run(20)

        assert len(said(pump, " failure ")) > 3
        assert pump.boards[0].node.status().get("failing") == failing


def test_a_sensor_whose_task_has_ended_is_silent(tmp_path):
    program = f"""{PROGRAM}
    @node.task
    async def measure():
        node.air.report(1)
    """
    with running(tmp_path, program, 1) as pump:
        pump.simulation.run(MAX_AGE_S + 5)

        assert pump.boards[0].node.status()["sensors"] == {"air": "silent"}


IN_A_JOB = """
    node.air = node.reading("air", max_age_s=60)

    @node.exclusive("measure", rotate=True)
    async def measure(number):
        for _ in range(30):
            node.air.report(node.id)
            await asyncio.sleep(1)
        print("is the source:", node.air.value == node.id)
"""


@pytest.mark.slow
def test_the_source_moves_with_a_job_that_measures_and_an_outage_does_not_stall_it(tmp_path):
    with running(tmp_path, IN_A_JOB, 2) as pump:
        pump.simulation.run(75)
        assert len(said(pump, "is the source: True")) == 2

        pump.boards[0].lose_link(70_000)
        pump.simulation.run(70 + 60)
        assert len(said(pump, "is the source: True")) == 3


@pytest.mark.parametrize("sample", ["'21.5C'", "(21, 40)"])
def test_a_sample_that_is_no_number_is_named_as_the_cause(tmp_path, sample):
    app = f'node.reading("air", max_age_s=3600, measure=lambda: {sample})'
    with Project(projects.make(tmp_path, app, 1), check=False) as project:
        project.run(25)

        assert project.health()["problems"][0] == ("sensor air on node 1", "no_number")
        assert [line for line in project.boards[1].lines if "no_sample" in line and "21" in line]


@pytest.mark.slow
def test_the_frost_guard_of_the_manual(tmp_path):
    app = manual_apps.recipe("a-frost-guard")
    assert len([line for line in app.splitlines() if line]) <= 19
    projects.make(tmp_path, app, 1)
    with Project(tmp_path / "cluster.toml") as project:
        for celsius, heats in (-2, True), (4, True), (6, False), (4, False), (0, True), (85, False):
            project.boards[1].set_reading(4, "temperature", celsius)
            project.run(70)

            assert bool(project.driving(26)) == heats
