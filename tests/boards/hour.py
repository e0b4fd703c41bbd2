"""An hour of boards that were deployed: whether their memory will do, and nothing is lost.

    python -m tests.boards.hour --minutes 60 --seed 1
    python -m tests.boards.hour --app everything --scarce --full

The boards go through the faults and checks of tests/cluster/scenario.py. Five clients write once a
second each, and every minute 24 new clients come at once. Values have 100 bytes; with `--full` they
have all lengths, and other keys fill the store. Time is virtual (world.py), and one seed decides
everything. The exit status is 1 if a check fails, a heap has outgrown its plan, or a radio had
too little memory left.
"""

import argparse
import sys
import tempfile
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from itertools import count, cycle
from pathlib import Path

from host_tools.client import Client, ClusterError, NotCommitted
from host_tools.config.cluster import CLIENT_PORT, PORT
from host_tools.config.model import BOTH, WIFI
from tests.boards import callers, deployed
from tests.boards.apps import umqtt
from tests.boards.apps.broker import Broker
from tests.boards.board import RELEASED_HEAP
from tests.boards.callers import Caller
from tests.boards.radio import boards_of
from tests.boards.station import AccessPoint
from tests.boards.watched import Watched
from tests.boards.world import BLOCKING, HEAP, SCARCE_HEAP, World
from tests.cluster.scenario import HEAL_MS, Checker, Counter, Faults
from tests.support.options import at_least_1, write_figures
from tests.support.portable.dice import Dice

START_MS = 5000  # of the boards, until somebody writes
WRITERS = 5
EVERY_MS = 1000  # a write of each
VALUE_BYTES = 100
LENGTHS = 1024, 16, 61, 300, 700, 60, 190  # of values, with `--full`
BURST = 24
FIRST_BURST_MS = 15_000
FILL_MS = 25_000  # when all clients have their keys, as far as there is room
BURSTS_MS = 60_000  # from one to the next
ROUTER_MS, OFF_MS = 480_000, 30_000  # with `--link both`: the router works, and is off
STEP_MS = 1000
LOOK_MS = 10_000
ROW_MS = 300_000
ROW = "{:>7} {:>12} {:>8} {:>9} {:>10} {:>10} {:>14}"
HEAD = ("minutes", "acknowledged", "refused", "restarts", "snapshots", "elections", "slowest burst")


class Hour:
    """boards: what is known of each. The rest is counted."""

    def __init__(self, folder: Path, options: argparse.Namespace) -> None:
        app = deployed.settings_of(options.app) if options.app else {}
        self._broker, libraries = None, {}
        if "broker" in app:
            self._broker, libraries = Broker(folder), umqtt.files()
            app["port"] = self._broker.port
        cluster = deployed.cluster(folder, options.nodes, app, options.link)
        cluster = replace(cluster, room_kb=options.room_kb)
        heap = SCARCE_HEAP if options.scarce else HEAP
        if options.released:
            cluster, heap = deployed.released(cluster), RELEASED_HEAP
        symbols = deployed.build(cluster, 1).symbols
        self.world = world = World(options.seed)
        if self._broker:
            world.program = BLOCKING
        checker = Checker()
        self._router = AccessPoint(6)
        boards = boards_of(world, cluster, heap, self._router, libraries)
        self.boards = [Watched(board, symbols, checker) for board in boards]
        if options.link == BOTH:
            world.timeline.at(ROUTER_MS // 2, self._switch_router)
        self.acknowledged = self.refused = self.slowest_ms = 0
        self._file = cluster.path
        dice = Dice(options.seed * 65536)
        self._faults = Faults(world.air, dice, self.boards, (PORT, CLIENT_PORT), options.pace)
        self._is_over = False
        self._fills = options.full
        self._callers: list[Caller] = []

        def counters(name: bytes, keys: int) -> list[Counter]:
            lengths = cycle(LENGTHS if options.full else [VALUE_BYTES])
            return [Counter(checker, b"%s-%d" % (name, i), next(lengths)) for i in range(keys)]

        self._writers = counters(b"writer", WRITERS)
        self._others = counters(b"other", options.more_keys)
        self._guests = counters(b"guest", BURST)
        callers.take_over(world)

    def run(self, ms: int) -> None:
        """So long, and until all is well again; or until a board fails."""
        timeline = self.world.timeline
        if self._broker:
            self._broker.switch_on()
        for watched in self.boards:
            watched.board.power_on()
        timeline.at(START_MS, self._begin)
        timeline.at(FIRST_BURST_MS, self._burst)
        if self._fills:
            timeline.at(FILL_MS, self._call, self._fill)
        print(ROW.format(*HEAD))
        while timeline.now < ms and not self.problems():
            timeline.run_until(min(ms, timeline.now + LOOK_MS))
            self.look()
            if timeline.now % ROW_MS == 0 or timeline.now == ms or self.problems():
                self._show()
        if self.problems():
            return
        self._is_over = True
        self._faults.end()
        self._router.is_on = True
        self._let_end()
        self._call(self._check)
        self._let_end()
        self.look()

    def end(self) -> None:
        for watched in self.boards:
            if watched.board.is_on:
                watched.board.power_off()
        if self._broker:
            self._broker.switch_off()

    def look(self) -> None:
        for watched in self.boards:
            watched.look()

    def problems(self) -> list[str]:
        return list(dict.fromkeys(text for watched in self.boards for text in watched.problems))

    def figures(self) -> dict[str, float]:
        return {
            "boards.hour.acknowledged": self.acknowledged,
            "boards.hour.refused": self.refused,
            "boards.hour.restarts": self._faults.power_cuts,
            "boards.hour.snapshots": sum(watched.snapshots for watched in self.boards),
            "boards.hour.elections": sum(watched.elections for watched in self.boards),
            "boards.hour.slowest_burst_ms": self.slowest_ms,
            "boards.hour.heap_bytes": max(watched.memory.heap for watched in self.boards),
            "boards.hour.most_bytes": max(watched.memory.most for watched in self.boards),
        }

    def _show(self) -> None:
        minutes = f"{self.world.timeline.now / 60_000:.1f}"
        elections = sum(watched.elections for watched in self.boards)
        slowest = f"{self.slowest_ms / 1000:.1f} s"
        snapshots = sum(watched.snapshots for watched in self.boards)
        counts = self.acknowledged, self.refused, self._faults.power_cuts, snapshots, elections
        print(ROW.format(minutes, *counts, slowest), flush=True)

    def _switch_router(self) -> None:
        """Off, and after a while on again, on another channel."""
        router, timeline = self._router, self.world.timeline
        if not router.is_on:
            router.channel = router.channel % 11 + 1
        router.is_on = not router.is_on or self._is_over
        timeline.at(timeline.now + (ROUTER_MS if router.is_on else OFF_MS), self._switch_router)

    # Clients

    def _call(self, work: Callable[..., None], *arguments: object) -> None:
        self._callers.append(Caller(self.world, work, *arguments))

    def _let_end(self) -> None:
        while not all(caller.is_done for caller in self._callers):
            self.world.timeline.run_until(self.world.timeline.now + STEP_MS)

    def _begin(self) -> None:
        self._call(self._write_others)
        for counter in self._writers:
            self._call(self._write, counter)
        self._faults.begin()

    def _write_others(self) -> None:
        with Client(self._file) as client:
            for counter in self._others:
                self._count_up(counter, client)

    def _fill(self) -> None:
        """With long values until the flash has no room for them, then with short ones."""
        keys = (f"filler-{number}" for number in count())
        with Client(self._file) as client:
            for length in (max(LENGTHS), min(LENGTHS)):
                while not self._is_over:
                    try:
                        client.put(next(keys), bytes(length))
                    except ClusterError as e:
                        if is_full(e):
                            break

    def _write(self, counter: Counter) -> None:
        with Client(self._file) as client:
            while not self._is_over:
                due = self.world.timeline.now + EVERY_MS
                self._count_up(counter, client)
                callers.sleep(max(1, due - self.world.timeline.now))

    def _count_up(self, counter: Counter, client: Client) -> bool:
        """Returns whether the store was too full for it."""
        try:
            if not client.cas(counter.key, *counter.attempt()):
                counter.check_mismatch(client.get(counter.key))
            counter.acknowledge()
            self.acknowledged += 1
        except ClusterError as e:
            self.refused += 1
            if is_full(e):
                counter.withdraw()
                return True
        return False

    def _burst(self) -> None:
        if not self._is_over:
            for counter in self._guests:
                self._call(self._visit, counter)
            self.world.timeline.at(self.world.timeline.now + BURSTS_MS, self._burst)

    def _visit(self, counter: Counter) -> None:
        began = self.world.timeline.now
        with Client(self._file) as client:
            self._count_up(counter, client)
        self.slowest_ms = max(self.slowest_ms, self.world.timeline.now - began)

    # The end

    def _check(self) -> None:
        """All boards have all that was acknowledged, or will before long."""
        end = self.world.timeline.now + HEAL_MS
        counters = self._writers + self._guests + self._others
        with Client(self._file) as client:
            for counter in counters:
                self._settle(counter, client, end)
            for watched in self.boards:
                for counter in counters:
                    self._find(counter, client, watched.board.id, end)

    def _settle(self, counter: Counter, client: Client, end: int) -> None:
        """Let nothing be in doubt."""
        while counter.is_unknown():
            if self.world.timeline.now > end:
                raise ClusterError("no write is acknowledged after the last fault")
            if self._count_up(counter, client):
                counter.settle(client.get(counter.key))

    def _find(self, counter: Counter, client: Client, node: int, end: int) -> None:
        found = None
        while self.world.timeline.now <= end:
            with suppress(ClusterError):  # its board is starting
                if (found := client.local(counter.key, node).value) == counter.value():
                    break
            callers.sleep(STEP_MS)
        counter.check_copy(node, found)


def is_full(error: ClusterError) -> bool:
    return isinstance(error, NotCommitted) and "no memory left" in str(error)


def main() -> int:
    parser = argparse.ArgumentParser(description="Boards on a virtual clock; see the module's text")
    parser.add_argument("--minutes", type=float, default=60, help="of virtual time")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--pace", type=at_least_1, default=1, help="so many times as many faults")
    parser.add_argument("--nodes", type=at_least_1, default=5)
    parser.add_argument("--app", default="shared_settings", help="or another program; '': none")
    parser.add_argument("--more-keys", type=int, default=0, help="than the clients write")
    parser.add_argument("--room-kb", type=int, default=0, help="as in cluster.toml")
    parser.add_argument("--link", choices=(WIFI, BOTH), default=WIFI)
    parser.add_argument("--json", type=Path, help="write all figures there")
    parser.add_argument("--full", action="store_true", help="a full store, values of all lengths")
    parser.add_argument("--released", action="store_true", help="boards as `up` installs them")
    parser.add_argument("--scarce", action="store_true", help="with a heap that can't grow")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="raft-hour-") as folder:
        deployed.link_programs(Path(folder))
        hour = Hour(Path(folder), options)
        lost = ""
        try:
            hour.run(round(options.minutes * 60_000))
        except ClusterError as e:
            lost = str(e)
        finally:
            hour.end()
        write_figures(hour.figures(), options.json)
        return report(hour, lost)


def report(hour: Hour, lost: str) -> int:
    """Print how it went; the exit status."""
    print("\n   node    heap    left   lives    most")
    for watched in hour.boards:
        print(("{:>7} " * 5).format(watched.board.id, *watched.memory).rstrip())
    problems = hour.problems() + ([lost] if lost else [])
    if not problems:
        print("\nno board has failed, and nothing was lost")
        return 0
    for watched in hour.boards:
        print(f"\nnode {watched.board.id} said last:\n{watched.last_words()}")
    print(f"\nat {hour.world.timeline.now / 1000} s:", *problems, sep="\n")
    return 1


if __name__ == "__main__":
    sys.exit(main())
