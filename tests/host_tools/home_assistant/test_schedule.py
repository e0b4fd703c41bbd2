"""The real Home Assistant shows health and a schedule, changes its time, and starts a run."""

from datetime import UTC, datetime, timedelta

from tests.host_tools.bridge.garden import APP, BUTTON, CLOCK, START
from tests.host_tools.home_assistant.home import running
from tests.support.project.projects import HEAD

PROBLEM = "binary_sensor.garden_problem"
JOB = "sensor.garden_job_pump_1_"


def test_a_time_is_set_and_a_run_is_started(tmp_path):
    (tmp_path / "apps").mkdir()
    (tmp_path / "apps" / "garden.py").write_text(HEAD + APP)
    with running(tmp_path, "--name", "garden") as home:
        assistant = home.assistant
        home.configure(f'[app]\nname = "garden"\n\n{BUTTON}{START}{CLOCK}')
        home.desk.up()
        home.start_bridge()
        assistant.until_shown({PROBLEM: "on", "text.garden_start": "unknown"})

        start = datetime.now(UTC).replace(second=0, microsecond=0) + timedelta(hours=5)
        assistant.act("text.set_value", "text.garden_start", value=f"{start:%H:%M}")
        home.desk.told("time", "--set")
        assistant.until_shown({PROBLEM: "off", JOB + "next_run": start.isoformat()})

        assistant.act("button.press", "button.garden_run_pump_1")
        assistant.until_shown({JOB + "result": "done", JOB + "runs": "1"})
