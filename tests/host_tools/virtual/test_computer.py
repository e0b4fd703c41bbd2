"""An app on a computer that is a member gets that computer's clock and modules."""

import time
from dataclasses import replace

import pytest

from host_tools.config import cluster
from host_tools.local import launcher
from tests.host_tools.virtual.local_node import lines_of
from tests.support.processes.clusters import INTERPRETERS
from tests.support.project import projects

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("interpreter", INTERPRETERS)
def test_the_clock_is_the_computers(tmp_path, interpreter):
    app = """
    import ntptime, utime
    print(int(time.time()), int(utime.time()), time.time_ns() // 10**9, ntptime.time())
    print(time.gmtime(0)[:4], time.localtime(0)[3], len(time.localtime()))
    print(int(time.mktime(time.localtime(86400))), int(time.mktime((1970, 1, 2, 3, 0, 0, 0, 0))))
    rtc = machine.RTC()
    print(rtc.datetime()[0] > 2024)
    rtc.datetime((2024, 2, 29, 0, 23, 0, 0, 0))
    print(rtc.datetime()[0], time.gmtime()[0] > 2024)
    ntptime.settime()
    print(rtc.datetime()[0] == time.gmtime()[0])
    """
    started = int(time.time())

    times, *lines = lines_of(tmp_path, app, interpreter)

    assert lines == ["(1970, 1, 1, 0) 3 9", "86400 86400", "True", "2024 True", "True"]
    assert all(started <= int(seconds) <= time.time() for seconds in times.split())


@pytest.mark.parametrize("interpreter", INTERPRETERS)
def test_sleeps_never_end_early_and_run_timers(tmp_path, interpreter):
    app = """
    def took_us(ms):
        started = time.ticks_us()
        time.sleep(ms / 1000)
        return time.ticks_diff(time.ticks_us(), started)

    print(all(took_us(ms) >= ms * 1000 - 2 for ms in (0.5, 11, 21) * 15))
    fired = []
    machine.Timer(1).init(period=20, mode=machine.Timer.ONE_SHOT, callback=fired.append)
    time.sleep_ms(50)
    time.sleep_ms(-1)
    print(len(fired), machine.Pin(26, machine.Pin.OUT, value=1).value())
    """
    assert lines_of(tmp_path, app, interpreter) == ["True", "1 1"]


@pytest.mark.parametrize("interpreter", INTERPRETERS)
def test_an_imitated_driver_hides_no_real_module(tmp_path, interpreter):
    app = """
    import dht, framebuf, neopixel, onewire
    print(dht.OWN, hasattr(onewire, "OneWire"), hasattr(neopixel.NeoPixel, "chip"))
    print(hasattr(framebuf.FrameBuffer, "chip"))
    """
    assert lines_of(tmp_path, app, interpreter) == ["True True True", str(interpreter == "cpython")]


def test_cpython_behaves_as_usual(tmp_path):
    app = """
    import importlib.util, sys, onewire
    print(time is sys.modules["time"], time.strftime("%Y", time.gmtime(0)), time.gmtime(0).tm_year)
    print(importlib.util.find_spec("webrepl"), onewire.INSTALLED)
    micropython.schedule(print, "scheduled")
    try:
        import webrepl
    except ModuleNotFoundError as e:
        print(e.name)
    """
    (site := tmp_path / "site").mkdir()
    (site / "onewire.py").write_text("INSTALLED = True")

    lines = lines_of(tmp_path, app, "cpython", PYTHONPATH=str(site))

    assert lines == ["True 1970 1970", "None True", "scheduled", "webrepl"]


def test_a_desk_node_with_hardware_has_a_boards_clock(tmp_path):
    options = "--hardware", tmp_path / "desk"  # as `view --desk` passes it

    assert lines_of(tmp_path, "print(time.localtime()[0])", "cpython", *options) == ["2000"]


@pytest.mark.parametrize("node, change", [(1, {"host": "pi"}), (2, {"mac": "24:0a:c4:00:00:02"})])
def test_fake_devices_do_not_make_a_board_of_a_real_member(tmp_path, node, change):
    config = cluster.load(projects.make(tmp_path, "", 2, desk__sensor="") / "cluster.toml")
    assert launcher.imitates_board(config, config.nodes[1], None)

    config = replace(config, nodes={**config.nodes, node: replace(config.nodes[node], **change)})

    assert not launcher.imitates_board(config, config.nodes[1], tmp_path / "desk")
