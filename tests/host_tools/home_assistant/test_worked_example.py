"""The card of the manual's greenhouse, with its pump's app deployed by `raftctl up`."""

from tests.host_tools.home_assistant.home import running
from tests.support import worked_example

INTERVAL = "number.greenhouse_settings_every_min"


def test_the_card_has_its_entities_and_a_reading_expires(tmp_path):
    with running(tmp_path, "--name", worked_example.NAME) as home:
        worked_example.save_apps(tmp_path)
        home.configure(f'[app]\nname = "pump"\n\n{worked_example.entities()}')
        home.desk.up()
        home.start_bridge()

        home.assistant.until(lambda states: set(worked_example.card()) <= states.keys())
        home.assistant.until(lambda states: states["sensor.greenhouse_job_pump_holder"].isdigit())
        home.assistant.until(lambda states: states[INTERVAL] == "720")
        home.client.put("settings/enabled", "on")
        home.assistant.until(lambda states: states["switch.greenhouse_settings_enabled"] == "on")
        home.client.put("soil/state", '"wet"', ttl_s=5)
        for state in "wet", "unknown":
            home.assistant.until(lambda states, s=state: states["sensor.greenhouse_soil"] == s)
