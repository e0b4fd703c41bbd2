"""Deployed boards without their router, on a virtual clock (boards/outages.py)."""

from dataclasses import replace

import pytest

from host_tools.client import Client
from host_tools.config.model import BOTH, ESPNOW, WIFI
from host_tools.ops.deploy.rollout import Rollout
from host_tools.ops.deploy.route import Options
from tests.boards import callers, deployed, outages
from tests.boards.callers import Caller
from tests.boards.outages import site_in, start
from tests.boards.radio import EVERYBODY

pytestmark = pytest.mark.slow

OUTAGE_MS = 24_000


def do(site, work):
    """Let a client on the network do that."""
    callers.take_over(site.world)
    caller = Caller(site.world, work)
    site.until(lambda: caller.is_done, "end of the client's work")


@pytest.mark.parametrize("outage", outages.OUTAGES)
def test_the_cluster_goes_on_and_returns_to_udp(outage, tmp_path):
    with site_in(tmp_path) as site:
        pauses = outage(site, OUTAGE_MS)

        site.check()
        assert max(pauses.values()) < 30_000, pauses


def test_a_look_for_an_absent_router_takes_one_scan_and_looks_become_rare(tmp_path):
    with site_in(tmp_path, lost=0) as site:
        start(site)
        site.router.is_on = False
        site.run(60_000)
        looks = {board.id: "" for board in site.boards}

        for _ in range(400):
            site.run(250)
            for board in site.boards:
                is_away = board.station.channel != site.router.channel or board.station.is_joining
                looks[board.id] += "x" if is_away else " "

        lengths_ms = [250 * len(look) for own in looks.values() for look in own.split()]
        assert 2 <= len(lengths_ms) <= 5 and max(lengths_ms) <= 3750, lengths_ms


def test_a_board_alone_and_without_a_network_runs_its_app_on_its_own_copy(tmp_path):
    with site_in(tmp_path, link=WIFI, lost=0) as site:
        start(site)
        for watched in site.watched[1:]:
            watched.cut_power()
        site.run(32_000)  # it saves the commit index every 30 s
        site.power_off()
        count = int(site.last(1, "own")["count"])
        deployed.deploy(site.described, 1, site.boards[0].flash, {"wifi.off": b"201"})
        site.events[1].clear()

        site.boards[0].power_on()
        site.run(8000)

        assert site.last(1, "wifi_down")["reason"] == "no_ap_found"
        assert int(site.last(1, "own")["count"]) == count > 0


def test_boards_with_a_weak_signal_move_to_a_stronger_access_point_in_turn(tmp_path):
    with site_in(tmp_path, link=WIFI, lost=0, app="shared_settings") as site:
        for board in site.boards:
            deployed.deploy(site.described, board.id, board.flash, {"wifi.points": b"-80 -50"})
        site.power_on()

        site.until(lambda: all(site.last(b.id, "wifi_down") for b in site.boards), "move of all")
        site.run(10_000)

        events = [event for events in site.events.values() for event in events]
        assert all(site.last(board.id, "wifi_up")["rssi"] == "-50" for board in site.boards)
        assert [event.what for event in events].count("wifi_down") == 3
        assert 2 <= [event.what for event in events].count("leader") <= 4


def test_an_access_point_that_isolates_its_clients_does_no_harm(tmp_path):
    with site_in(tmp_path, lost=0) as site:
        site.router.isolates = True
        start(site)
        statuses = {}

        def ask():
            with Client(site.described.path) as client:
                client.put("lamp", "on")
                statuses.update(client.statuses())

        do(site, ask)

        leader = site.leader().id
        assert statuses[leader]["espnow"].count(",") == 1
        assert {status["channel"] for status in statuses.values()} == {site.router.channel}
        assert statuses[leader % 3 + 1]["espnow"] == str(leader)


def test_espnow_alone_carries_the_longest_value_a_state_machine_and_a_snapshot(tmp_path):
    with site_in(tmp_path, link=ESPNOW, lost=0, app="bulky") as site:
        site.power_on()
        site.until(lambda: site.last(3, "bulky").get("bytes") == "1024", "long value")
        site.watched[2].cut_power()
        site.until(lambda: int(site.last(1, "bulky")["number"]) > 300, "ring that has come round")

        site.boards[2].power_on()

        site.until(lambda: int(site.last(3, "bulky")["number"]) > 300, "board that has caught up")
        assert site.watched[2].snapshots == 1
        assert site.last(3, "bulky")["bytes"] == "1024"
        assert all(site.last(node, "tally") for node in site.events)
        assert not any(board.station.point for board in site.boards)


def test_a_strangers_frames_take_no_memory_and_wedge_nothing(tmp_path):
    with site_in(tmp_path, link=ESPNOW, lost=0) as site:
        start(site)
        dice, timeline = site.world.dice, site.world.timeline
        before = max(board.memory.lives for board in site.boards)
        first_piece = b"\xa2\x05\x01\x02\0\0\xe8\x03".ljust(250)

        for number in range(1500):
            mac = dice.pick((dice.bytes(6), dice.bytes(6), dice.pick(site.boards).mac))
            data = dice.pick((first_piece, b"\1" * 250, b"\xa2", dice.bytes(dice.draw(1, 251))))
            for board in site.boards:
                timeline.at(site.now + 10 * number, board.hear, b"\0" + mac + EVERYBODY + data)
        site.run(15_000)

        site.await_writes()
        site.check()
        assert max(board.memory.lives for board in site.boards) < before + 3000


def test_a_rolling_deploy_over_the_network_gives_a_cluster_its_second_link(tmp_path):
    with site_in(tmp_path, lost=0, app="shared_settings") as site:
        with site.described.path.open("a") as file:
            file.write('\n[app]\nname = "shared_settings"\npin = 4\n')
        for board in site.boards:
            deployed.deploy(replace(site.described, link=WIFI), board.id, board.flash)
        site.power_on()
        site.run(8000)
        assert site.described.link == BOTH and "channel" not in site.last(1, "stat")
        rollout = Rollout(site.described, deployed.SECRETS, Options(), lambda *step: None)
        jobs = []

        do(site, lambda: jobs.extend(rollout.run(site.described.nodes, [])))

        assert [job.problem for job in jobs] == [""] * 3
        site.router.is_on = False
        site.run(6000)
        assert site.last(site.leader().id, "stat")["espnow"].count(",") == 1
