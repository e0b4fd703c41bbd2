"""The manual's recipes and examples do what it says, as a user would test them.

The frost guard is in test_readings.py, and the meter in host_tools/toolchain/test_resuming.py.
"""

import pytest

from host_tools.testing import Project
from tests.support.project import projects
from tests.support.project.manual_apps import printed, recipe

DOSE = printed("schedules", "example")
IRRIGATION, PROGRAMS = recipe("four-zones"), recipe("several-programs-on-one-pump")
CLOCK = '[clock]\ntimezone = "Europe/Berlin"\nserver = "192.0.2.1"\n'


def project_of(folder, app, nodes=3, date="2027-03-28 05:59:45"):
    projects.make(folder, "", nodes, more=CLOCK)
    (folder / "apps" / "mine.py").write_text(app, encoding="utf-8")
    return Project(folder, date=date)


def set_inputs(project, levels):
    """levels: by pin, for all boards."""
    for board in project.boards.values():
        for pin, level in levels.items():
            board.set_input(pin, level)


def test_the_dose_is_given_once_at_six(tmp_path):
    with project_of(tmp_path, DOSE) as project:
        (first,) = project.wait_for(lambda: project.driving(26))
        assert f"{project.date:%H:%M %Z}" == "06:00 CEST"
        first.cut_power()

        assert not any(project.run(0.5) or project.driving(26) for _ in range(60))
    assert DOSE.count("\n") <= 12


@pytest.mark.slow
def test_the_irrigation_continues_in_the_zone_where_its_board_died(tmp_path):
    with project_of(tmp_path, IRRIGATION) as project:

        def open_valves():
            return [pin for pin in (25, 26, 27, 32) if project.driving(pin)]

        for zone, minutes in enumerate((0.1, 0.1, 0.4, 0.1), 1):
            project.set(f"settings/minutes{zone}", minutes)
        (first,) = project.wait_for(lambda: project.driving(27))
        first.cut_power()

        assert project.wait_for(open_valves) == [27]
        project.wait_for(lambda: open_valves() == [32])
        project.wait_for(lambda: not open_valves())
    assert IRRIGATION.count("\n") <= 20


@pytest.mark.slow
def test_two_programs_take_turns_at_one_pump(tmp_path):
    app = PROGRAMS.replace("06:05", "06:00:03").replace("600)", "8)").replace("300)", "4)")
    app = app.replace("max_on_s=1800", "min_off_s=3")
    with project_of(tmp_path, app) as project:
        project.wait_for(lambda: project.driving(26))
        on_s = sum(project.run(0.5) or len(project.driving(26)) for _ in range(40)) / 2

        assert [run.result for run in project.runs()] == ["done", "done"] and 11 <= on_s <= 12.5


@pytest.mark.slow
def test_the_fan_follows_its_switch(tmp_path):
    with project_of(tmp_path, printed("outputs", "example"), 1) as project:
        for level in 0, 1, 0:
            set_inputs(project, {32: level})
            project.run(40)

            assert len(project.driving(26)) == level


@pytest.mark.slow
def test_the_level_of_the_tank_is_shared(tmp_path):
    with project_of(tmp_path, printed("readings", "example"), 1) as project:
        project.boards[1].set_reading(34, "volts", 1.6)
        project.run(45)

        assert 45 < project.get("readings/level")[0] < 55


@pytest.mark.slow
def test_the_light_returns_after_a_power_cut_and_goes_off_at_ten(tmp_path):
    with project_of(tmp_path, recipe("a-light"), 1, "2027-06-01 21:58:30") as project:
        (board,) = project.wait_for(lambda: project.driving(26))
        board.cut_power()
        board.restore_power()
        project.wait_for(lambda: project.driving(26), 60)

        project.wait_for(lambda: not project.driving(26))
        assert f"{project.date:%H:%M}" == "22:00"


@pytest.mark.slow
def test_the_sump_is_drained_from_the_upper_float_to_the_lower(tmp_path):
    with project_of(tmp_path, recipe("a-sump"), 1) as project:
        for closed_floats, pumps in (0, False), (1, False), (2, True), (1, True), (0, False):
            set_inputs(project, {32: closed_floats < 1, 33: closed_floats < 2})
            project.run(15)

            assert bool(project.driving(26)) == pumps


@pytest.mark.slow
def test_the_lag_pump_joins_the_lead_pump_and_goes_on_without_it(tmp_path):
    def seconds_on(seconds, lead_works):
        """Of the lead pump and of the lag pump. The flow sensors follow the pumps that work."""
        on = []
        for _ in range(2 * seconds):
            lead, lag = bool(project.driving(26)), bool(project.driving(27))
            set_inputs(project, {18: lead and lead_works, 19: lag})
            on.append((lead, lag))
            project.run(0.5)
        return [sum(pump) / 2 for pump in zip(*on, strict=True)]

    with project_of(tmp_path, recipe("lead-and-lag-pumps")) as project:
        set_inputs(project, {32: 0, 33: 1})
        seconds_on(10, True)
        assert seconds_on(5, True) == [5, 0]

        set_inputs(project, {33: 0})
        seconds_on(2, True)
        assert seconds_on(5, True) == [5, 5]

        seconds_on(40, False)
        lead_s, lag_s = seconds_on(30, False)
        assert lead_s <= 10 and lag_s == 30
        assert "load_failed" in dict(project.health()["problems"]).values()


@pytest.mark.slow
def test_the_vent_reverses_after_a_pause_and_stops_at_its_end(tmp_path):
    with project_of(tmp_path, recipe("a-motor-with-an-interlock"), 1) as project:
        project.wait_for(lambda: project.driving(27))
        project.set("settings/open", True)
        project.wait_for(lambda: not project.driving(27), 1)
        stopped_at = project.now
        project.wait_for(lambda: project.driving(26))
        assert round(project.now - stopped_at) == 2

        set_inputs(project, {32: 0})
        project.run(1)
        assert not project.driving(26) and not project.driving(27)


@pytest.mark.slow
def test_three_players_who_press_at_once_share_two_credits(tmp_path):
    with project_of(tmp_path, recipe("shared-credits")) as project:
        project._client.add("credits/left", 2)  # as `raftctl count` does
        project.run(3)
        set_inputs(project, {4: 0})
        project.run(3)

        lines = [projects.printed(board.lines) for board in project.boards.values()]
        assert sorted(lines) == [["no credit"], ["play"], ["play"]]
        assert project.get("credits/left") == 0
