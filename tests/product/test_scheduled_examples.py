"""The apps of manual/schedules.md, as a user would test them."""

import re

import pytest

from host_tools.folders import MANUAL_FOLDER
from host_tools.testing import Project
from tests.support.project import projects

PAGE = (MANUAL_FOLDER / "schedules.md").read_text(encoding="utf-8")
DOSE, IRRIGATION, PROGRAMS = re.findall(r"```python\n(.*?)```", PAGE, re.DOTALL)
CLOCK = '[clock]\ntimezone = "Europe/Berlin"\nserver = "192.0.2.1"\n'


def project_of(folder, app):
    projects.make(folder, "", more=CLOCK)
    (folder / "apps" / "mine.py").write_text(app, encoding="utf-8")
    return Project(folder, date="2027-03-28 05:59:45")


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

        for zone, minutes in enumerate((0.1, 0.1, 0.4, 0.1)):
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
