"""What tests/product/test_self_healing.py can't show: ESP-NOW, and MicroPython's event loop."""

import pytest

from host_tools.config.model import BOTH, ESPNOW, WIFI
from tests.boards.outages import site_in

pytestmark = pytest.mark.slow


def steps(site):
    return [
        (node, event.facts["cause"], event.facts["action"])
        for node, events in site.events.items()
        for event in events
        if event.what == "heal"
    ]


def start(site):
    site.power_on()
    site.until(
        lambda: all(int(site.last(n, "stat").get("leader", 0)) for n in site.events), "leader"
    )
    site.run(10_000)


@pytest.mark.parametrize("leads", [False, True])
def test_a_board_that_only_esp_now_reaches_joins_again_and_no_other_does(tmp_path, leads):
    with site_in(tmp_path, link=BOTH, lost=0, app="shared_settings") as site:
        start(site)
        board = next(board for board in site.boards if (board is site.leader()) == leads)

        board.station.is_deaf = True

        site.until(lambda: board.station.is_online, "new join")
        assert steps(site) == [(board.id, "deaf", "rejoin")]


def test_esp_now_without_buffers_is_reopened_and_then_the_board_restarts(tmp_path):
    with site_in(tmp_path, link=BOTH, lost=0, app="shared_settings") as site:
        start(site)
        site.expected = ["node 1: restarted after=espnow crashes=0"]

        site.router.is_on, site.boards[0].station.is_jammed = False, True

        site.until(lambda: site.last(1, "stat").get("healed") == "espnow", "restart")
        site.until(lambda: site.last(1, "stat")["leader"] != "0", "leader")
        assert steps(site) == [(1, "espnow", "reopen"), (1, "espnow", "restart")]
        assert site.last(1, "stat")["restarts"] == "0" and not site.last(1, "blamed")


def test_a_board_without_a_network_that_hears_nobody_reopens_esp_now(tmp_path):
    with site_in(tmp_path, link=ESPNOW, lost=0) as site:
        site.boards[0].power_on()

        site.until(lambda: steps(site), "step")

        assert steps(site) == [(1, "deaf", "reopen")]


def test_a_stopped_clock_resets_a_board_that_has_no_guarded_output(tmp_path):
    with site_in(tmp_path, nodes=1, link=WIFI, app="restless_timer") as site:
        site.expected = ["node 1: restarted after=clock crashes=1"]
        site.power_on()

        site.until(lambda: site.last(1, "restarted"), "reset")

        assert site.last(1, "restarted") == {"after": "clock", "crashes": "1"}
