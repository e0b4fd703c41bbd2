"""The manual's greenhouse, from its files to its card: virtual boards, the bridge and Mosquitto."""

import asyncio
import json
import re
from contextlib import ExitStack, closing, suppress
from dataclasses import replace

import pytest

from host_tools.bridge import service
from host_tools.config import cluster
from host_tools.config.model import BOTH
from host_tools.toolchain import building
from tests.boards import callers, deployed
from tests.boards.apps.broker import Broker
from tests.boards.board import HEAP, PSRAM_HEAP
from tests.boards.callers import Caller
from tests.boards.radio import ON_AIR, RadioBoard
from tests.boards.station import AccessPoint
from tests.boards.world import World
from tests.support.clients import world_loop
from tests.support.clients.backups import raftctl
from tests.support.processes.bridged import Dashboard, need_mosquitto
from tests.support.project import worked_example

pytestmark = pytest.mark.slow

SENSOR = 21
EVERY_S = 20  # in place of the page's ten minutes
SWITCHES = re.compile("watering|run_ended|lock_lost")
STEP_MS = 250
PATIENCE_MS = 300_000


class Site:
    """runs: the board of each run of the pump."""

    def __init__(self, stack, folder):
        broker = Broker(folder)
        stack.callback(broker.switch_off)
        broker.switch_on()
        self.dashboard = stack.enter_context(closing(Dashboard(broker.port)))
        written = deployed.cluster(folder, 3, {}, BOTH, "esp32_psram")
        self.file = written.path
        self.file.write_text(replace(written, name=worked_example.NAME).to_toml())
        worked_example.save(self.file, broker.port, EVERY_S)
        building.forget()
        described = cluster.load(self.file)
        self.world, self.router = World(1), AccessPoint(6)
        self.world.program = ON_AIR
        self.boards = {}
        for number in described.everyone:
            flash = deployed.flash(described, number, {"pin-34.low": b""})  # the soil is wet
            heap = HEAP if number == SENSOR else PSRAM_HEAP
            self.boards[number] = RadioBoard(self.world, number, flash, heap, [self.router])
        self.runs, self.reports = [], []
        self._pumping, self._is_over = [], False
        callers.take_over(self.world)
        stack.callback(self._end)
        for board in self.boards.values():
            board.power_on()
        self._bridge = Caller(self.world, world_loop.run, self.world, self._run_bridge)

    async def _run_bridge(self):
        task = asyncio.create_task(service.run(self.file, self.reports.append))
        while not (self._is_over or task.done()):
            await asyncio.sleep(0.1)  # the loop notices the broker's messages only when it wakes
        task.cancel()
        with suppress(asyncio.CancelledError):
            await task

    def _end(self):
        self._is_over = True
        try:
            self.until(lambda: self._bridge.is_done)
        finally:
            callers.give_back()
            for board in self.boards.values():
                if board.is_on:
                    board.power_off()

    def said(self, number):
        log = self.boards[number].log
        return log.read_text() if log.exists() else ""

    def pumping(self):
        """The boards whose relay is closed."""
        lives = {number: self.said(number) for number, b in self.boards.items() if b.is_on}
        return [n for n in lives if SWITCHES.findall(lives[n])[-1:] == ["watering"]]

    def until(self, condition):
        timeline = self.world.timeline
        end = timeline.now + PATIENCE_MS
        while not condition():
            assert timeline.now < end, (self.reports, [self.said(n)[-1500:] for n in self.boards])
            timeline.run_until(timeline.now + STEP_MS)
            pumping = self.pumping()
            assert len(pumping) <= 1
            self.runs += pumping if pumping != self._pumping else []
            self._pumping = pumping

    def until_shown(self, name, state):
        self.until(lambda: self.dashboard.state(name) == state)

    def pass_time(self, seconds):
        end = self.world.timeline.now + 1000 * seconds
        self.until(lambda: self.world.timeline.now >= end)


@pytest.fixture
def site(tmp_path):
    need_mosquitto()
    with ExitStack() as stack:
        yield Site(stack, tmp_path)


def test_the_greenhouse_waters_without_its_sensor_a_board_and_the_router(site):
    # given the card, on which the watering is turned on while the soil is wet
    site.until_shown("Soil", "wet")
    site.until_shown("Result", "skipped")
    site.until_shown("Every min", "720")
    ids = {
        f"{config['p']}.{device['dev']['name']} {config['name']}".lower().replace(" ", "_")
        for topic, payload in site.dashboard.latest.items()
        if topic.startswith("homeassistant/device/") and (device := json.loads(payload))
        for config in device["cmps"].values()
    }
    assert len(worked_example.card()) == 6 and set(worked_example.card()) <= ids
    site.dashboard.command("Every min", "1")
    site.dashboard.command("Enabled", "ON")
    site.until_shown("Enabled", "ON")
    site.until_shown("Runs", "2")
    site.pass_time(2)
    assert site.runs == []

    # when the sensor's battery dies, then its reading expires, and the board in charge waters
    sensor = site.boards[SENSOR]
    sensor.power_off()
    site.until_shown("Soil", "None")
    site.until(site.pumping)
    (first,) = site.runs
    site.until_shown("Holder", str(first))

    # when that board and the router fail during the run, then another board resumes it
    site.boards[first].power_off()
    site.router.is_on = False
    site.until_shown("Majority", "OFF")  # as far as the bridge can tell
    site.until(site.pumping)
    second = site.runs[-1]
    assert site.runs == [first, second] and second != first
    assert re.search("watering from second [1-9]", site.said(second))

    # and when all is back, the card follows, and the schedule can be saved
    site.router.is_on = True
    site.boards[first].log.write_text("")  # its relay is open
    site.boards[first].power_on()
    sensor.power_on()
    site.until_shown("Soil", "wet")
    site.until_shown("Majority", "ON")
    site.until(lambda: site.dashboard.state("Holder") in ("1", "2", "3"))
    saved = site.file.with_name("schedule.json")
    export = Caller(site.world, raftctl, site.file, "export", "settings/", "--output", saved)
    site.until(lambda: export.is_done)
    assert json.loads(saved.read_text())["keys"] == {
        "settings/enabled": "true",
        "settings/every_min": "1",
    }
    assert not any("Traceback" in site.said(number) for number in site.boards)
