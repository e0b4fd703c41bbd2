"""An hour of the bridge on deployed boards: whether it causes an election, and what it costs them.

    python -m tests.boards.bridge_hour --minutes 60
    python -m tests.boards.bridge_hour --minutes 10 --more-keys 50 --scarce --off 1

Three boards without PSRAM run an app, and a client writes a sensor's key every two seconds. After
ten seconds the bridge joins them, with its default settings, and gets a command every ten
seconds. Time is virtual (world.py), so a stand-in takes the broker's place. The exit status is 1 if
a board stands for election or fails, or if a value doesn't reach the broker.
"""

import argparse
import asyncio
import random
import statistics
import sys
import tempfile
from contextlib import suppress
from pathlib import Path

from host_tools.bridge.connection import Message
from host_tools.bridge.election import LeaderClient
from host_tools.bridge.session import Session
from host_tools.client import Client
from host_tools.config import bridge_settings
from tests.boards import callers, deployed
from tests.boards.callers import Caller
from tests.boards.greenhouse import Greenhouse
from tests.boards.watched import Watched
from tests.boards.world import HEAP, SCARCE_HEAP
from tests.support.clients import world_loop

ALONE_S = 10
SENSOR_MS = 2000
COMMAND_S = 10
SETTINGS = """
[mqtt]
host = "127.0.0.1"

[[entity]]
key = "settings/blink_ms"
type = "number"
min = 100
max = 1099

[[entity]]
key = "level"
type = "sensor"
"""
BLINK, LEVEL = "raft/home/number/settings-2fblink_ms", "raft/home/sensor/level"
ROW = "{:>4} {:>9} {:>13} {:>13} {:>13} {:>13}"


class Broker:
    """Stands in for a `Connection`. seen: (topic, payload) -> when it was last published, in ms."""

    def __init__(self, timeline):
        self.seen = {}
        self.commands = {}  # the same of the states that commands ask for
        self._timeline = timeline

    def publish(self, topic, payload):
        self.seen[topic, payload] = self._timeline.now

    async def subscribe(self, topics):
        pass

    async def receive(self):
        await asyncio.sleep(COMMAND_S)
        payload = b"%d" % (100 + len(self.commands) % 1000)
        self.commands[BLINK, payload] = self._timeline.now
        return Message(BLINK + "/set", payload, False)


class Hour(Greenhouse):
    def __init__(self, folder, options):
        heap = SCARCE_HEAP if options.scarce else HEAP
        super().__init__(folder, 3, {}, heap, options.app, is_measured=True)
        self.more_keys = options.more_keys
        if options.off:
            self.boards.pop(options.off - 1).power_off()
        file = self.described.path
        file.write_text(file.read_text() + SETTINGS)
        symbols = deployed.build(self.described, 1).symbols
        self.watched = [Watched(board, symbols) for board in self.boards]
        self.timeline = self.world.timeline
        self.broker = Broker(self.timeline)
        self.levels = {}  # as `Broker.seen`: when they were acknowledged
        self.reports = []

    def sense(self):
        with Client(self.described.path) as client:
            for number in range(self.more_keys):
                client.put(f"other-{number}", bytes(100))
            while not self.is_over:
                level = b"%d" % self.written
                client.put("level", level)
                self.levels[LEVEL, level] = self.timeline.now
                self.written += 1
                callers.sleep(SENSOR_MS + random.randint(-100, 100))

    async def bridge(self, seconds):
        async with LeaderClient(self.described.path) as client:
            own = bridge_settings.load(self.described.path)
            settings = own, self.broker, "0123abcd", set(), self.reports.append
            with suppress(TimeoutError):
                await asyncio.wait_for(Session(client, *settings).run(), seconds)

    def heaps(self, seconds):
        """Let that time pass; for each board, the bytes in use after each second."""
        found = [[] for _ in self.boards]
        for _ in range(seconds):
            self.timeline.run_until(self.timeline.now + 1000)
            for used, watched in zip(found, self.watched):
                watched.look()
                used.append(watched.memory.lives)
        return found

    def do(self, work):
        """Without the greenhouse's limit of time."""
        caller = Caller(self.world, work)
        while not caller.is_done:
            self.heaps(1)

    def candidacies(self):
        return sum(board.log.read_text().count("candidate") for board in self.boards)

    def delays(self, sent, start, end):
        """From when they were sent until they were at the broker, in ms; None: never."""
        seen = self.broker.seen
        return [seen[k] - at if k in seen else None for k, at in sent.items() if start < at < end]


def run(hour, seconds):
    """Print the figures; the problems."""
    Caller(hour.world, hour.sense)
    alone = hour.heaps(ALONE_S)
    start, candidacies = hour.timeline.now, hour.candidacies()
    assert candidacies, "the first election isn't seen"
    bridge = Caller(hour.world, world_loop.run, hour.world, lambda: hour.bridge(seconds))
    bridged = hour.heaps(seconds)
    hour.is_over = True
    hour.heaps(3)
    assert bridge.is_done
    candidacies = hour.candidacies() - candidacies

    print(*hour.reports, sep="\n")
    print(f"\nelections in {seconds / 60:g} minutes of the bridge: {candidacies}")
    problems = [text for watched in hour.watched for text in watched.problems]
    problems += ["a board stood for election"] * bool(candidacies)
    problems += ["the bridge wasn't active throughout"] * (len(hour.reports) != 1)
    for name, sent in ("write", hour.levels), ("command", hour.broker.commands):
        delays = hour.delays(sent, start + 3000, start + 1000 * seconds - 3000)
        if None in delays or not delays:
            problems.append(f"{delays.count(None)} of {len(delays)} {name}s were never shown")
        else:
            print(
                f"{len(delays)} {name}s shown after {statistics.median(delays):.0f} ms, "
                f"at most {max(delays)}"
            )
    print("\nbytes of heap in use")
    print(ROW.format("node", "role", "alone: median", "most", "with: median", "most"))
    for (node, status), *heaps in zip(hour.statuses().items(), alone, bridged):
        figures = [f(used) for used in heaps for f in (statistics.median_low, max)]
        print(ROW.format(node, status["role"], *figures))
        if (f"raft/home/node/{node}/role", status["role"].encode()) not in hour.broker.seen:
            problems.append(f"the role of node {node} was never shown")
    own = status["flash"]["entries"] - hour.written - hour.more_keys - len(hour.broker.commands)
    print(f"\nlog entries beside writes and commands: {own}")
    return problems


def main():
    parser = argparse.ArgumentParser(description="The bridge on boards; see the module's text")
    parser.add_argument("--minutes", type=float, default=60, help="of virtual time")
    parser.add_argument("--seed", type=int, default=1, help="of the clients' timing")
    parser.add_argument("--app", default="shared_settings")
    parser.add_argument("--more-keys", type=int, default=0, help="of 100 bytes; 50 fill the store")
    parser.add_argument("--scarce", action="store_true", help="with a heap that can't grow")
    parser.add_argument("--off", type=int, choices=(1, 2, 3), help="a board that has no power")
    options = parser.parse_args()
    random.seed(options.seed)
    with tempfile.TemporaryDirectory(prefix="raft-hour-") as folder:
        hour = Hour(Path(folder), options)
        try:
            problems = run(hour, round(60 * options.minutes))
        finally:
            hour.end()
    print(*problems, sep="\n")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
