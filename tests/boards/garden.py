"""Three plain ESP32s in virtual time, with a nearly full store, whose leader runs a pump."""

import json
from collections import defaultdict
from itertools import count, pairwise

from host_tools.client import Client, NotCommitted
from host_tools.config.board_settings import BoardSettings
from host_tools.config.cluster import CLIENT_PORT, PORT
from host_tools.device import heaps
from host_tools.device.messages.log_parser import parse
from host_tools.toolchain import building
from host_tools.toolchain.memory import costs
from tests.boards import callers, deployed
from tests.boards.board import RELEASED_HEAP
from tests.boards.greenhouse import START_MS, Greenhouse
from tests.boards.world import IN_WORLD, Board, World
from tests.support.clients import raw_http

PASSWORD = deployed.SECRETS.page
PAGE_PORT = 80
REPLY_S = 10
SPARE_KEYS = 4
TURN = 255  # as in micropython/browsed.py
BEDS = """
from raft import Node

node = Node.from_config()
soil = node.reading("soil", unit="%", min=0, max=100, max_age_s=60, measure=lambda: 30)
wet = node.setting("wet", 60, min=0, max=100, unit="%")
run_s = node.setting("run_s", 800, min=1, max=800, unit="s")
pump = node.output(26, lock="water", max_on_s=900)

async def water(run):
    if (soil.value or 0) > wet.value:
        run.skip("wet soil")
    pump.on()
    await run.sleep(run_s.value)

@node.schedule("front", at=node.setting("front_at", "06:00"), lock="water", resume=True)
async def front(run):
    await water(run)

@node.schedule("back", at=node.setting("back_at", "19:00"), lock="water", resume=True)
async def back(run):
    await water(run)

node.run()
"""
# A smaller app, which leaves room for the page. With `busy_ms`, its leader blocks most of the time.
BED = """
import asyncio, time
from raft import Node

node = Node.from_config()
run_s = node.setting("run_s", 800, min=1, max=800, unit="s")
pump = node.output(26, lock="front", max_on_s=900)

@node.schedule("front", every_s=86400, resume=True)
async def front(run):
    pump.on()
    await run.sleep(run_s.value)

busy_ms = node.setting("busy_ms", 0, min=0, max=999)

@node.leader_only
async def display():
    while True:
        time.sleep_ms(busy_ms.value)
        await asyncio.sleep_ms(10 if busy_ms.value else 1000)

node.run()
"""


class TimedBoard(Board):
    """longest_turn_ms: for which one task or one socket's handler has held its event loop.

    Writes to the flash don't count, since an erase falls into any turn by chance. halts has
    the start and the end of each.
    """

    longest_turn_ms = 0
    halts = ()
    _turn_ms = 0

    def _later(self, ms, *reply):
        """It stands still for a read, a flash operation or an import."""
        if self._halted_until <= self.world.timeline.now:
            self._turn_ms += ms
        else:
            self.halts += ((self.world.timeline.now, self._halted_until),)
        self.longest_turn_ms = max(self.longest_turn_ms, self._turn_ms)
        super()._later(ms, *reply)

    def _on_poll(self):
        self._turn_ms = 0

    def _answer_other(self, what, number, most):
        assert what == TURN
        self._turn_ms = 0


class Garden(Greenhouse):
    """leader: the board that leads, and holds the run of `front`."""

    def __init__(self, folder, has_page):
        (folder / "apps").mkdir()
        (folder / "apps" / "mine.py").write_text(BED if has_page else BEDS)
        building.forget()
        self.world = World(7, is_measured=False)
        self.world.program = IN_WORLD.with_name("browsed.py")
        self.world.air.lost = self.world.air.doubled = self.world.air.late = 0
        self.described = deployed.cluster(folder, 3, {"name": "mine"})
        self.change(settings=BoardSettings(page=PAGE_PORT if has_page else None))
        self.boards = [self._board(member) for member in self.described.nodes.values()]
        self._sent = defaultdict(list)  # by the address of the receiver: (time, datagram)
        self.world.air.hearer = self._hear
        callers.take_over(self.world)
        for board in self.boards:
            board.power_on()
        self.world.timeline.run_until(2 * START_MS)
        self.do(self._begin_run)

    def _board(self, member):
        heaps.save(self.described, member, heaps.Measured(is_released=True))
        flash = deployed.flash(self.described, member.id)
        board = TimedBoard(self.world, member.id, flash, RELEASED_HEAP)
        board.environment |= {"BOARD_RELEASED": "1", "BOARD_BALLAST": str(costs.CHIP_ALLOWANCE)}
        return board

    def _begin_run(self):
        with Client(self.described.path, 60) as client:
            self.leader = self.boards[client.members().leader - 1]
            if client.jobs()[-1].result != "running":  # A schedule with `every_s` starts at once.
                client.run_job("front")
            client.stop_job("front")  # The history now has a run.
            callers.sleep(START_MS)
            client.run_job("front", on=self.leader.id)
            callers.sleep(START_MS)
            for number in count():
                try:
                    client.put(f"beds/{number:03}/last-watering", bytes(50))
                except NotCommitted:
                    break
            for spare in range(SPARE_KEYS):
                client.delete(f"beds/{spare:03}/last-watering")

    def _hear(self, data, to):
        self._sent[to].append((self.world.timeline.now, data))

    def forget(self):
        """Measure from now on."""
        self._sent.clear()
        self.leader.longest_turn_ms, self.leader.halts = 0, ()
        self._lines = {board: len(board.log.read_text().splitlines()) for board in self.boards}

    def longest_gap_ms(self):
        """Between two datagrams of the leader to one follower, less its writes to the flash."""
        followers = [board for board in self.boards if board is not self.leader]
        sent = [self._sent[board.host, PORT] for board in followers]
        gaps = [(earlier[0], later[0]) for each in sent for earlier, later in pairwise(each)]
        return max(
            end - start - sum(b - a for a, b in self.leader.halts if start <= a and b <= end)
            for start, end in gaps
        )

    def requests(self):
        """The datagrams that were sent to the leader's client port."""
        return [data for _, data in self._sent[self.leader.host, CLIENT_PORT]]

    def events(self):
        lines = [
            line
            for board in self.boards
            for line in board.log.read_text().splitlines()[self._lines[board] :]
        ]
        return {event.what for event in map(parse, lines) if event}

    def browse(self, action, name="", value=""):
        """In a caller: the rows with which the leader's page replies."""
        address, browser = (self.leader.host, PAGE_PORT), callers.Socket()
        browser.settimeout(REPLY_S)
        browser.sendto(raw_http.request(address, f"{PASSWORD}\n{action}\n{name}\n{value}"), address)
        writes = {}
        while b"" not in writes.values() or len(writes) <= max(writes):
            data, _ = browser.recvfrom(0)
            writes[data[0]] = data[1:]
        browser.close()
        lines = b"".join(writes[number] for number in sorted(writes)).splitlines()
        return [json.loads(line) for line in lines if line.startswith(b"[")]
