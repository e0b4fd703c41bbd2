"""The card of the manual's greenhouse, with its pump's app deployed by `raftctl up`."""

from tests.boards.board import PSRAM_HEAP
from tests.host_tools.home_assistant.home import running
from tests.support.project import worked_example

INTERVAL = "number.greenhouse_settings_every_min"
OTHER_TYPES = """
node.setting("start", "06:00")
node.setting("mode", "eco", options=("eco", "comfort"))
node.setting("target", 21.5, min=5, max=30, unit="°C")
node.run()"""


def test_the_card_has_its_entities_and_a_reading_expires(tmp_path):
    with running(tmp_path, "--name", worked_example.NAME) as home:
        worked_example.save_apps(tmp_path)
        app = tmp_path / "apps" / "pump.py"
        source = app.read_text("utf-8").replace("output(26", "output(4")  # these boards are C3s
        app.write_text(source.replace("node.run()", OTHER_TYPES), "utf-8")
        for board in home.desk.boards:
            board.heap = PSRAM_HEAP  # as the page asks
        home.configure(f'[app]\nname = "pump"\n\n{worked_example.entities()}')
        home.desk.up()
        home.start_bridge()

        home.assistant.until(lambda states: set(worked_example.card()) <= states.keys())
        home.assistant.until(lambda states: states["sensor.greenhouse_job_pump_holder"].isdigit())
        home.assistant.until(lambda states: states[INTERVAL] == "720")
        home.client.put("settings/enabled", "on")
        home.assistant.until(lambda states: states["switch.greenhouse_settings_enabled"] == "on")
        for service, name, argument, state in (
            ("number.set_value", "every_min", {"value": 5}, "5"),
            ("number.set_value", "target", {"value": 19.5}, "19.5"),
            ("text.set_value", "start", {"value": "7:30"}, "07:30"),
            ("select.select_option", "mode", {"option": "comfort"}, "comfort"),
        ):
            entity = f"{service.partition('.')[0]}.greenhouse_settings_{name}"
            home.assistant.act(service, entity, **argument)
            home.assistant.until_shown({entity: state})
        home.client.put("soil/state", '"wet"', ttl_s=5)
        for state in "wet", "unknown":
            home.assistant.until(lambda states, s=state: states["sensor.greenhouse_soil"] == s)
