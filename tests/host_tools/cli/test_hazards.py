"""What `deploy` refuses because a load would do the wrong thing, and the line that mends it."""

import sys

import pytest

from host_tools import dry_run
from host_tools.client import Refused
from host_tools.config import cluster
from host_tools.ops.deploy.checks import apps
from tests.support.project import projects

pytestmark = pytest.mark.slow

CLIENT = '[[client]]\nid = 11\nmac = "02:00:00:00:00:11"\nboard = "esp32_generic"\n'
PUMP = """
relay = node.output(26, "a", max_on_s=90)
@node.schedule("a", every_s=600, resume=True)
async def water(run):
    relay.on()
    await run.sleep(5)
"""
GATEWAY = """
@node.exclusive("a")
async def forward(number):
    await asyncio.Event().wait()
"""
METER = PUMP.replace("await run.sleep(5)", "while litres < 60: await run.sleep(1)")
METER += "litres = 0\ndef count(pin):\n    global litres\n    litres += 1\n"
METER += "machine.Pin(33, machine.Pin.IN).irq(count)\n"
LOW = PUMP.replace("max_on_s=90", 'active_low=node.settings["low"]')


def refusal(folder, app, more, force=False, **files):
    path = projects.make(folder, app, 3, **files) / "cluster.toml"
    is_option, start = not more.startswith("[["), "[app]\n"
    text = path.read_text()
    path.write_text(text.replace(start, start + more) if is_option else text + more)
    try:
        apps.try_out(cluster.load(path), dry_run.run, force)
    except Refused as e:
        return str(e)
    return ""


@pytest.mark.parametrize(
    "app, more, words",
    [
        (PUMP, CLIENT, "`app = false`"),
        (GATEWAY + "led = machine.Pin(2, machine.Pin.OUT)", CLIENT, "`app = false`"),
        (PUMP, "active_low = true\n", "`active_low=node.settings"),
        (LOW, 'low = "false"\n', "without quotes"),
    ],
)
def test_force_does_not_stand_in_for_a_line_of_the_configuration(tmp_path, app, more, words):
    assert words in refusal(tmp_path, app, more, force=True)


@pytest.mark.parametrize(
    "app, words",
    [(METER, "a loop that measures"), (PUMP.replace("max_on_s=90", "safe=1"), "`active_low=True`")],
)
def test_a_mistake_of_the_app_is_refused_unless_forced(tmp_path, app, words):
    assert words in refusal(tmp_path, app, "")
    assert not refusal(tmp_path, app, "", force=True)


@pytest.mark.parametrize(
    "app, more",
    [
        (PUMP, CLIENT + "app = false\npage = true\n"),
        (PUMP, CLIENT + "app = { pin = 4 }\n"),
        (PUMP, CLIENT + 'role = "read"\n'),
        (GATEWAY, CLIENT),
        (PUMP, "active_low = false\n"),
        (LOW, "low = false\n"),
        (METER.replace("resume=True", "resume=False"), ""),
    ],
)
def test_a_sound_project_passes(tmp_path, app, more):
    assert not refusal(tmp_path, app, more)


HEATER = 'heater = node.output(27, "%s", max_on_s=900, stop_on_overrun=False)'
SHARING = """
relay = node.output(26, "c", max_on_s=90)
@node.schedule("a", every_s=600, lock="c")
async def water(run): relay.off()
@node.schedule("b", every_s=600, lock="c")
async def heat(run): heater.off()
"""


def test_an_output_must_not_stop_the_job_of_one_that_has_to_go_on(tmp_path):
    first, _ = refusal(tmp_path, HEATER % "a" + PUMP, "").splitlines()

    assert first.startswith("apps/mine.py, line 6: ") and "apps/mine.py, line 5" in first
    assert "`stop_on_overrun=False`" in first and "a job of its own" in first


@pytest.mark.parametrize(
    "app",
    [
        HEATER % "b" + PUMP,
        HEATER % "a" + PUMP.replace("=90", "=90, stop_on_overrun=False"),
        HEATER % "a" + PUMP.replace(", max_on_s=90", ""),
        HEATER % "c" + SHARING,
    ],
    ids=["own lock", "both go on", "no limit", "own schedule"],
)
def test_outputs_pass_if_no_overrun_can_stop_the_other(tmp_path, app):
    assert not refusal(tmp_path, app, "")


@pytest.mark.parametrize(
    "app, words",
    [
        pytest.param(
            'print(f"{"on" if node.id else "off"}")', "other kind of quotes",
            marks=pytest.mark.skipif(sys.version_info >= (3, 12), reason="it compiles that"),
        ),
        ("def pause(): await asyncio.sleep(1)", "apps/mine.py, line 5: Python 3."),
        ("def later(): import driver", "apps/lib/driver.py, line 1: Python 3."),
        ("import crash", "its dry run took too much"),
    ],
)  # fmt: skip
def test_an_app_that_can_not_be_tried_is_refused_unless_forced(tmp_path, app, words):
    files = {
        "apps__lib__driver": "def pause(): await later",
        "desk__crash": "import timeit\ntimeit.timeit('_exit(9)', 'from os import _exit')",
    }

    assert words in refusal(tmp_path, app, "", **files)
    assert not refusal(tmp_path, app, "", force=True, **files)


def test_what_micropython_can_not_compile_either_is_left_to_the_build(tmp_path):
    assert not refusal(tmp_path, "this is not Python at all", "")
