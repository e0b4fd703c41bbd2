"""The warnings about lines of an app that get in its node's way."""

import pytest
from click.testing import CliRunner

from host_tools.cli import main
from host_tools.folders import FIRMWARE
from host_tools.toolchain.analysis import conflicts
from host_tools.toolchain.apps import sharing


def found(folder, text, shared=sharing.ALL, is_client=False, is_small=True):
    (folder / "config.py").write_text("TARGET = 20\n")
    (folder / "mine.py").write_bytes(b"\xef\xbb\xbfimport config\r\n" + text.encode())
    every = conflicts.find(conflicts.sources_beside(folder / "mine.py"), shared)
    return [conflict.line for conflict in every if conflict.applies(is_client, is_small)]


@pytest.mark.parametrize(
    "text, words",
    [
        ("import machine\ndog = machine.WDT(timeout=3000)", "one watchdog"),
        ("from machine import WDT as Dog\nDog()", "one watchdog"),
        ("from machine import deepsleep\ndeepsleep(5)", "node.deep_sleep"),
        ("import sys\npoller.register(sys.stdin)", "serial line"),
        ("\nname = input()", "serial line"),
        ("\nimport aioble", "Bluetooth"),
        ("self.net = network.WLAN(0); s = self.net\ns.scan()", "scan blocks"),
        ("relay = node.output(26, 'pump'); T = 2\nmachine.Timer(T)", "timer 2"),
        ("FILE = '/main.py'\nopen(FILE, mode='wb')", "main.py belongs to the node"),
        ("import os\nos.rename('new.py', 'main.py')", "main.py belongs to the node"),
        ("\nopen('config.py', 'w')", "config.py is deployed compiled"),
        ("s = node.dict('settings')\nlimit = s.local('limit', 3)", "before node.run()"),
        ("s = node.dict('settings')\nlimit = s['limit']", "before node.run()"),
    ],
)
def test_a_conflict_is_named_with_its_line(tmp_path, text, words):
    (line,) = found(tmp_path, text)

    assert line.startswith("apps/mine.py, line 3: ") and words in line


@pytest.mark.parametrize(
    "text",
    [
        "open('config.py'); open('main.py', 'rb'); open('log.csv', 'a')",
        "i2c = I2C(0)\ni2c.scan(); sensor.deepsleep(); form.input(); Timer(2)",
        "d = dict(a=1)\nd['a']; d.keys()",
        "s = node.dict('s')\ndef later():\n    return s['limit']",
        "station = WLAN(0)\nstation.connect('home'); RTC().memory()",
        "this is no Python",
    ],
)
def test_what_does_no_harm_gets_no_warning(tmp_path, text):
    assert found(tmp_path, text) == []


def test_what_a_full_heap_cannot_share_gets_one(tmp_path):
    text = "WLAN(0).disconnect()\nRTC().memory()"

    lines = found(tmp_path, text, shared=())

    assert "Wi-Fi link" in lines[0] and "RTC's memory" in lines[1]


def test_the_advice_fits_the_board(tmp_path):
    text = "import bluetooth, machine\nmachine.deepsleep(5)"

    assert len(found(tmp_path, text)) == 2
    assert ["[[client]]" in line for line in found(tmp_path, text, is_small=False)] == [True]
    assert ["[[client]]" in line for line in found(tmp_path, text, is_client=True)] == [False]


@pytest.mark.parametrize(
    "nodes, words", [(2, "survive no failure"), (4, "as many failures as 3"), (3, None)]
)
def test_init_warns_of_an_even_number_of_nodes(tmp_path, nodes, words):
    file = str(tmp_path / "cluster.toml")

    done = CliRunner().invoke(main, ["init", "--desk", "--nodes", str(nodes), "--cluster", file])

    assert done.exit_code == 0 and (words in done.stderr if words else not done.stderr)


def test_no_shipped_app_is_warned_of():
    sources = {file.name: file for file in (FIRMWARE / "apps").glob("*.py")}

    assert len(sources) > 5 and conflicts.find(sources, sharing.ALL) == ()


@pytest.mark.parametrize(
    "source, wanted",
    [
        ("async def f(d): await d.put(k, v, 20)", True),
        ("d = node.dict('a'); create_task(d.set(k, v, ttl))", True),
        ("async def f(d): await d.set(k, v, None, True); led.set(1, 2, 3)", False),
    ],
)
def test_a_positional_ttl(source, wanted, tmp_path):
    (tmp_path / "app.py").write_text(source)

    assert conflicts.has_positional_ttl({"app.py": tmp_path / "app.py"}) == wanted
