"""Three deployed boards that run a test's own app in virtual time, while a client writes."""

import textwrap
from itertools import pairwise

import pytest

from host_tools.client import Client, ClusterError
from host_tools.device.messages.log_parser import parse
from host_tools.toolchain import building
from tests.boards import callers, deployed
from tests.boards.apps import umqtt
from tests.boards.board import HEAP
from tests.boards.callers import Caller
from tests.boards.greenhouse import Greenhouse
from tests.boards.world import BLOCKING

WRITE_MS = 2000
HEAD = """
import asyncio, time
from raft import Node
node = Node.from_config()

def is_broken():
    return time.ticks_ms() < 1000 * node.settings["broken_s"]  # of the world, over all resets
"""


class House(Greenhouse):
    """With a client that writes all the time. acknowledged: when it was answered, in s."""

    def __init__(self, folder, app, files=None, heap=HEAP, **settings):
        self.acknowledged = []
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(deployed, "settings_of", lambda name, _: {"name": name, **settings})
            files = (files or {}) | (umqtt.files() if "port" in settings else {})
            super().__init__(folder, 3, files, heap, app=app, program=BLOCKING)
        Caller(self.world, self._count)

    @property
    def now(self):
        return self.world.timeline.now / 1000

    def _count(self):
        with Client(self.described.path, timeout=60) as client:
            while True:
                try:
                    count = client.add("count")
                    self.acknowledged.append(self.now)
                    assert count == len(self.acknowledged), "a write is lost, or applied twice"
                except ClusterError as e:
                    pytest.fail(f"no write for a minute, at {self.now} s: {e}\n{self.said()}")
                callers.sleep(WRITE_MS)

    def pass_time(self, seconds):
        self.world.timeline.run_until(self.world.timeline.now + 1000 * seconds)

    def until(self, condition, seconds):
        end = self.now + seconds
        while not condition():
            assert self.now < end, self.said()
            self.pass_time(1)

    def ask(self, method, *args):
        answers = []

        def call():
            with Client(self.described.path) as client:
                answers.append(getattr(client, method)(*args))

        self.do(call)
        return answers[0]

    def events(self, what, board=None):
        lines = [line for b in ([board] if board else self.boards) for line in self.lines(b)]
        return [event.facts for event in map(parse, lines) if event and event.what == what]

    def lines(self, board):
        return board.log.read_text().splitlines()

    def outages(self):
        """The lengths of the times in which no write was acknowledged, in s."""
        times = [*self.acknowledged, self.now]
        pauses = [later - earlier for earlier, later in pairwise(times)]
        return [round(pause) for pause in pauses if pause > 3 * WRITE_MS / 1000]


@pytest.fixture
def build(tmp_path):
    houses = []

    def build(program, app="mine", **settings):
        if program:
            text = HEAD + textwrap.dedent(program) + "node.run()\n" * ("serve()" not in program)
            (tmp_path / "apps").mkdir()
            (tmp_path / "apps" / "mine.py").write_text(text)
        building.forget()
        houses.append(House(tmp_path, app, **settings))
        return houses[0]

    yield build
    for house in houses:
        print("outages:", house.outages(), "resets:", len(house.events("restarted")))
        house.end()
