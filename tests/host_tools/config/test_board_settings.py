"""Settings of boards in `cluster.toml` and `board.toml`, up to a board's configuration."""

from pathlib import Path

import pytest

from host_tools.config import boards, cluster
from host_tools.ops.deploy import plan

FILE = """
[cluster]
name = "demo"
{everywhere}

[[node]]
id = 1
mac = "24:0a:c4:00:00:01"
board = "esp32c3_generic"
port = 7100
client_port = 7200
{own}

[[client]]
id = 2
mac = "24:0a:c4:00:00:02"
board = "esp32c3_generic"
{own}
"""


def configs(folder: Path, of_kind="", everywhere="", own="") -> list[dict]:
    """The tables `board` of the node and of the client."""
    (folder / "mine").mkdir()
    (folder / "mine/board.toml").write_text(f'like = "esp32c3_generic"\n{of_kind}', "utf-8")
    kind = boards.load("mine", folder)
    described = cluster.parse(folder / "cluster.toml", FILE.format(everywhere=everywhere, own=own))
    return [plan.board_config(described, member, kind) for member in described.everyone.values()]


def test_transmit_power_is_absent_unless_set(tmp_path):
    assert not any("txpower" in config for config in configs(tmp_path))


@pytest.mark.parametrize(
    "values, wanted", [((8.5,), 8.5), ((8.5, 20), 20), ((8.5, 20, 2), 2), ((0, 0, 13), 13)]
)
def test_the_most_specific_transmit_power_wins(tmp_path, values, wanted):
    lines = [f"tx_power_dbm = {value}" if value else "" for value in values]
    assert [config["txpower"] for config in configs(tmp_path, *lines)] == [wanted, wanted]


@pytest.mark.parametrize("place", ["of_kind", "everywhere", "own"])
@pytest.mark.parametrize("value", ["1.9", "21", "nan", "true", '"8.5"', "[8]"])
def test_a_wrong_transmit_power_is_refused(tmp_path, place, value):
    with pytest.raises(
        (cluster.ClusterFileError, boards.BoardFileError),
        match=r"\.toml: (\[.*|the file): tx_power_dbm is .* from 2 to 20, such as 8.5",
    ):
        configs(tmp_path, **{place: f"tx_power_dbm = {value}"})


@pytest.mark.parametrize(
    "lines, wanted",
    [
        ((), (8, "rgb", 9)),
        (("", "led = false"), (None, None, 9)),
        (("", "button = false"), (8, "rgb", None)),
        (("", "led.pin = 0\nbutton = 1"), (0, "rgb", 1)),
        (("", "led = false\nbutton = false", "led.pin = 3\nbutton = 0"), (3, "rgb", 0)),
        (("", 'led = { pin = 3, kind = "plain" }', 'led.kind = "inverted"'), (3, "inverted", 9)),
        (("", "led.pin = 3\nbutton = 4", "led = false\nbutton = false"), (None, None, None)),
        (("led = false\nbutton = false",), (None, None, None)),
        (("led = false", "", "led.pin = 3"), (3, "plain", 9)),
        (("", "led.pin = 9"), (9, "rgb", None)),
    ],
)
def test_led_and_button_can_be_moved_or_switched_off(tmp_path, lines, wanted):
    for config in configs(tmp_path, *lines):
        assert (config.get("led"), config.get("led_kind"), config.get("button")) == wanted
        assert not any(value is False for value in config.values())


@pytest.mark.parametrize("place", ["of_kind", "everywhere", "own"])
@pytest.mark.parametrize(
    "line, problem",
    [
        ("led = 4", r"led is 4, and must be false, or like \{ pin = 4"),
        ("led = 0", "led is 0, and must be false"),
        ("led = true", "led is True, and must be false"),
        ("led.pin = 55", "pin is 55, and must be a number from 0 to 54"),
        ('led.kind = "red"', "kind is red: set it to one of plain, inverted, rgb"),
        ("led.colour = 1", "colour is not known here"),
        ("button = true", "button is True, and must be a number from 0 to 54, or false"),
        ("button = -1", "button is -1, and must be a number"),
    ],
)
def test_a_wrong_led_or_button_is_refused(tmp_path, place, line, problem):
    with pytest.raises((cluster.ClusterFileError, boards.BoardFileError), match=problem):
        configs(tmp_path, **{place: line})
