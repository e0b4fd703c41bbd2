"""What the real Home Assistant shows of three virtual boards. The tests share them."""

import signal

import pytest

from tests.host_tools.home_assistant.home import running

NODES = 1, 2, 3
LEADER, MAJORITY = "sensor.greenhouse_leader", "binary_sensor.greenhouse_majority"
PUMP, TARGET = "switch.greenhouse_pump", "number.greenhouse_target"
MODE, NOTE, LEVEL = "select.greenhouse_mode", "text.greenhouse_note", "sensor.greenhouse_level"
UNKNOWN, UNAVAILABLE = "unknown", "unavailable"
APP = """
import asyncio
from raft import Node
node = Node.from_config()
settings = node.dict("settings")
settings.on_change(lambda key, value: print("app:", key, repr(value)))

@node.task
async def fail_once():
    while settings.local("fails") != node.id:
        await asyncio.sleep(0.1)
    await settings.set("fails", 0)
    raise OSError("no sensor")

node.run()
"""
LASTING = """
[app]
name = "garden"

[[entity]]
key = "settings/pump"
type = "switch"
name = "Pump"

[[entity]]
key = "settings/target"
type = "number"
name = "Target"
min = 5
max = 30
step = 0.5
unit = "°C"
device_class = "temperature"

[[entity]]
key = "settings/mode"
type = "select"
name = "Mode"
options = ["eco", "comfort"]

[[entity]]
key = "level"
type = "sensor"
name = "Level"
unit = "L"
device_class = "volume"  # which Home Assistant refuses as a measurement
state_class = "total"

[[entity]]
key = "settings/pump"
type = "binary_sensor"
name = "Running"
device_class = "running"
"""
REMOVABLE = """
[[entity]]
key = "settings/note"
type = "text"
name = "Note"
"""
STORED = {
    "settings/pump": "false", "settings/target": "20", "settings/mode": '"eco"',
    "settings/note": '"dry"', "level": "40",
}  # fmt: skip
SHOWN = {MAJORITY: "on", PUMP: "off", TARGET: "20", MODE: "eco", NOTE: "dry", LEVEL: "40"}


def sensor(node, name):
    return f"sensor.greenhouse_node_{node}_{name}"


def is_complete(states):
    """Whether every entity has a value, and leader and roles agree."""
    roles = {str(node): states.get(sensor(node, "role")) for node in NODES}
    return (
        not {None, UNKNOWN, UNAVAILABLE} & set(states.values())
        and roles.pop(states.get(LEADER), None) == "leader"
        and set(roles.values()) == {"follower"}
    )


@pytest.fixture(scope="module")
def deployed(tmp_path_factory):
    folder = tmp_path_factory.mktemp("home")
    (folder / "apps").mkdir()
    (folder / "apps" / "garden.py").write_text(APP)
    with running(folder, "--name", "greenhouse") as home:
        home.configure(LASTING + REMOVABLE)
        home.desk.up()
        home.start_bridge()
        yield home


@pytest.fixture
def home(deployed):
    """With all boards on, and the values of STORED shown. Home Assistant must log nothing."""
    for key, value in STORED.items():
        deployed.client.put(key, value)
    deployed.assistant.until(lambda states: SHOWN.items() <= states.items() and is_complete(states))
    yield deployed
    assert not deployed.assistant.warnings


def test_the_cluster_its_boards_and_its_keys_appear(home):
    entities = home.assistant.entities()

    assert {entities[name].device for name in (LEADER, *SHOWN)} == {"greenhouse"}
    target = {"min": 5, "max": 30, "step": 0.5, "unit_of_measurement": "°C"}
    assert target.items() <= entities[TARGET].attributes.items()
    assert entities[MODE].attributes["options"] == ["eco", "comfort"]
    assert entities[LEVEL].attributes["unit_of_measurement"] == "L"
    assert entities[LEVEL].attributes["state_class"] == "total"
    assert entities["binary_sensor.greenhouse_running"].state == "off"
    assert not any(entity.attributes.get("assumed_state") for entity in entities.values())
    for node in NODES:
        names = "signal", "free_heap", "uptime", "app_failures"
        found = [entities[sensor(node, name)] for name in names]
        assert {entity.device for entity in found} == {f"greenhouse node {node}"}
        units = [entity.attributes.get("unit_of_measurement") for entity in found]
        assert units == ["dBm", "B", "s", None]
        rssi, heap, uptime, failures = (float(entity.state) for entity in found)
        assert (rssi, failures) == (-55, 0) and heap > 0 and uptime > 0


@pytest.mark.parametrize(
    ("action", "entity", "data", "printed", "state"),
    [
        ("switch.turn_on", PUMP, {}, "pump True", "on"),
        ("number.set_value", TARGET, {"value": 21.5}, "target 21.5", "21.5"),
        ("select.select_option", MODE, {"option": "comfort"}, "mode 'comfort'", "comfort"),
        ("text.set_value", NOTE, {"value": "{{ 1 + 1 }}"}, "note '{{ 1 + 1 }}'", "{{ 1 + 1 }}"),
        ("text.set_value", NOTE, {"value": ""}, "note ''", ""),
    ],
    ids=["switch", "number", "select", "text", "empty text"],
)
def test_a_change_there_reaches_the_app_of_each_board(home, action, entity, data, printed, state):
    home.assistant.act(action, entity, **data)

    for board in home.desk.boards:
        board.until_printed(f"app: {printed}")
    home.assistant.until_shown({entity: state})


def test_a_temperature_is_set_in_fahrenheit(home):
    home.assistant.use_units("us_customary")
    try:
        for fahrenheit, celsius in (72, b"22"), (41, b"5"), (86, b"30"):
            home.assistant.act("number.set_value", TARGET, value=fahrenheit)
            home.assistant.until(lambda _, c=celsius: home.client.get("settings/target") == c)
        home.assistant.until(lambda states: float(states[TARGET]) == 86)
    finally:
        home.assistant.use_units("metric")


def test_missing_keys_and_unfit_values_are_unknown(home):
    unknown = dict.fromkeys([PUMP, TARGET, MODE, NOTE, LEVEL], UNKNOWN)
    for key in STORED:
        home.client.delete(key)
    home.assistant.until_shown(unknown)

    for key, value in STORED.items():
        home.client.put(key, value)
    home.assistant.until_shown(SHOWN)
    for key in STORED:
        home.client.put(key, "x" * 300)
    home.assistant.until_shown(unknown)


def test_a_failure_of_an_app_shows(home):
    home.client.put("settings/fails", "2")

    home.assistant.until(lambda states: states[sensor(2, "app_failures")] not in ("0", UNKNOWN))


def test_a_killed_leader_shows_and_then_a_lost_majority(home):
    assistant, boards = home.assistant, dict(zip(NODES, home.desk.boards))
    first = int(assistant.states()[LEADER])
    others = {str(node) for node in NODES if node != first}

    boards[first].unplug()
    assistant.until(lambda states: states[LEADER] in others)
    second = int(assistant.states()[LEADER])
    roles = {sensor(first, "role"): "offline", sensor(second, "role"): "leader"}
    assistant.until_shown(roles | SHOWN)

    boards[second].unplug()
    assistant.until_shown({MAJORITY: "off", LEADER: UNKNOWN, PUMP: UNAVAILABLE})

    boards[first].plug_in()
    boards[second].plug_in()
    assistant.until(is_complete)


def test_all_comes_back_after_home_assistant_restarts(home):
    before = home.assistant.states().keys()
    home.assistant.stop()
    home.client.put("level", "41")

    home.assistant.start()

    home.assistant.until_shown(SHOWN | {LEVEL: "41"})
    home.assistant.until(lambda states: states.keys() == before and is_complete(states))
    home.assistant.act("switch.turn_on", PUMP)
    home.assistant.until_shown({PUMP: "on"})


def test_a_dead_bridge_shows_and_a_removed_entity_vanishes(home):
    before = home.assistant.states().keys()
    home.bridge.end(signal.SIGKILL)
    home.assistant.until(lambda states: set(states.values()) == {UNAVAILABLE})

    home.configure(LASTING)
    home.start_bridge()
    home.assistant.until(lambda states: states.keys() == before - {NOTE} and is_complete(states))

    # and it has its old id when it is declared again
    home.bridge.end()
    home.configure(LASTING + REMOVABLE)
    home.start_bridge()
    home.assistant.until(lambda states: states.keys() == before and is_complete(states))
