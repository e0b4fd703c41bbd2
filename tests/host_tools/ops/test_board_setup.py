"""An app's pins win over the status LED and the button."""

from pathlib import Path

import pytest

from host_tools.config import boards, cluster
from host_tools.ops import board_setup
from host_tools.ops.deploy import plan
from host_tools.toolchain import building

FILE = """
[cluster]
name = "demo"
{settings}

[app]
name = "mine"
pin = 8

[[node]]
id = 1
mac = "24:0a:c4:00:00:01"
board = "c3_supermini"
port = 7100
client_port = 7200
"""


@pytest.fixture
def fit(tmp_path: Path):
    (tmp_path / "apps").mkdir()

    def fit(source: str, settings: str = "") -> tuple[int | None, int | None, list[str]]:
        """The pins of LED and button in the board's configuration, and the warnings."""
        (tmp_path / "apps/mine.py").write_text(f"from machine import *\n{source}\n", "utf-8")
        building.forget()
        described = cluster.parse(tmp_path / "cluster.toml", FILE.format(settings=settings))
        board = described, described.nodes[1], boards.load("c3_supermini")
        config = plan.board_config(*board)
        return config.get("led"), config.get("button"), board_setup.notes(*board)

    return fit


def test_the_default_i2c_of_a_c3_takes_both(fit) -> None:
    assert fit("I2C(0)") == (None, None, [
        "the app uses pin 8 for I2C(0), so c3_supermini goes without its status LED: move that "
        "with `led.pin` in cluster.toml, or set `led = false`",
        "the app uses pin 9 for I2C(0), so c3_supermini goes without its button for safe mode: "
        "move that with `button` in cluster.toml, or set `button = false`",
    ])  # fmt: skip


def test_the_remedies_end_the_warnings(fit) -> None:
    assert fit("I2C(0)", "led.pin = 3\nbutton = 4") == (3, 4, [])
    assert fit("I2C(0)", "led = false\nbutton = false") == (None, None, [])


def test_an_edit_of_the_app_brings_them_back(fit) -> None:
    assert fit('Pin(node.settings["pin"], Pin.OUT)')[:2] == (None, 9)
    assert fit("I2C(0, scl=Pin(5), sda=Pin(4))") == (8, 9, [])


def test_an_input_that_may_be_low_at_the_start_is_no_button(fit) -> None:
    assert fit("Pin(9, Pin.IN, Pin.PULL_UP)")[:2] == (8, None)


def test_an_app_that_does_not_compile_is_left_to_the_build(fit) -> None:
    assert fit("I2C(0") == (8, 9, [])
