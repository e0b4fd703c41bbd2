"""Deployed boards whose router fails, while their apps write and 20 % of all frames are lost.

    python -m tests.boards.outages --minutes 10 --seed 1

The link is "both", and time is virtual (world.py, radio.py). Each outage runs on a cluster of its
own. The exit status is 1 if a board fails, the apps' history isn't linearizable, the cluster takes
no writes during the outage, or the boards don't return to UDP by themselves.
"""

import argparse
import math
import sys
import tempfile
from contextlib import contextmanager
from dataclasses import replace
from itertools import pairwise
from pathlib import Path

from host_tools.config.model import BOTH
from host_tools.device import heaps
from host_tools.device.messages.log_parser import parse
from tests.boards import deployed
from tests.boards.board import RELEASED_HEAP
from tests.boards.radio import boards_of
from tests.boards.station import AccessPoint
from tests.boards.watched import Watched
from tests.boards.world import HEAP, World
from tests.cluster import linearizability
from tests.cluster.history import ADD, GET, LOCK, PUT, UNLOCK, Operation
from tests.cluster.scenario import Checker

LOST = 200  # per mille
STEP_MS = 1000
PATIENCE_MS = 240_000
CALM_MS = 5000


class Site:
    """Boards, and the access points in their range. lost: per mille of all frames.

    expected: parts of the texts of those problems that a test causes on purpose.
    is_released: the boards have Bluetooth's memory, as `up` installs them.
    """

    expected = ()

    def __init__(
        self, folder, seed=1, nodes=3, link=BOTH, lost=LOST, app="ledger", is_released=False
    ):
        self.described = deployed.cluster(folder, nodes, deployed.settings_of(app), link)
        for member in self.described.nodes.values() if is_released else ():
            heaps.save(self.described, member, heaps.Measured(is_released=True))
        symbols = deployed.build(self.described, 1).symbols
        self.world = world = World(seed)
        world.air.lost = lost
        self.router = AccessPoint(6)
        self.boards = boards_of(
            world, self.described, RELEASED_HEAP if is_released else HEAP, self.router
        )
        for board in self.boards if is_released else ():
            board.environment["BOARD_RELEASED"] = "1"
        checker = Checker()
        self.watched = [Watched(board, symbols, checker) for board in self.boards]
        self.events = {board.id: [] for board in self.boards}
        self._read = dict.fromkeys(self.events, 0)

    @property
    def now(self):
        return self.world.timeline.now

    def power_on(self):
        for board in self.boards:
            board.power_on()

    def power_off(self):
        for watched in self.watched:
            if watched.is_on:
                watched.cut_power()

    def run(self, ms):
        end = self.now + ms
        while self.now < end:
            self.world.timeline.run_until(min(end, self.now + STEP_MS))
            for watched in self.watched:
                self._look(watched)

    def _look(self, watched):
        board = watched.board
        if not board.log.exists():
            return
        watched.look()
        problems = [
            one for one in watched.problems if not any(text in one for text in self.expected)
        ]
        assert not problems, (problems, watched.last_words())
        with board.log.open("rb") as log:
            log.seek(self._read[board.id])
            lines = log.read().rpartition(b"\n")[0]
        self._read[board.id] += len(lines)
        self.events[board.id] += filter(None, map(parse, lines.decode().splitlines()))

    def until(self, condition, what):
        """Run until it holds; how many ms that took."""
        began = self.now
        while not condition():
            assert self.now - began < PATIENCE_MS, f"no {what}:\n{self.said()}"
            self.run(STEP_MS)
        return self.now - began

    def said(self):
        noise = "call", "return", "own", "stat"
        return "\n".join(
            str(event) for events in self.events.values()
            for event in [event for event in events if event.what not in noise][-12:]
        )  # fmt: skip

    def last(self, node, what):
        """The facts of that node's latest event of that name."""
        return next((e.facts for e in reversed(self.events[node]) if e.what == what), {})

    def leader(self):
        leading = [b for b in self.boards if self.last(b.id, "stat").get("role") == "leader"]
        return max(leading, key=lambda board: int(self.last(board.id, "stat")["term"]))

    def await_writes(self, boards=None):
        """Run until the app of each board has had a write acknowledged; how many ms that took."""
        since = {board.id: len(self.events[board.id]) for board in boards or self.boards}

        def has_written(node):
            return any(one.kind != GET and not one.is_open for one in self._of(node, since[node]))

        return self.until(lambda: all(map(has_written, since)), "write of each board")

    def await_udp(self):
        """Run until all boards are on an access point, and none has needed ESP-NOW for a while."""
        self.until(lambda: all(board.station.is_online for board in self.boards), "network")
        lost, self.world.air.lost = self.world.air.lost, 0

        def is_silent():
            frames = [board.frames for board in self.boards]
            self.run(5000)
            is_online = all(board.station.is_online for board in self.boards)
            return is_online and frames == [board.frames for board in self.boards]

        self.until(is_silent, "return to UDP")
        self.await_writes()
        self.world.air.lost = lost

    def _of(self, node, since, until=None):
        """The operations of that node's app, between its events of those numbers."""
        events = self.events[node][since:until]
        calls = [event for event in events if event.what in ("call", "return", "refused")]
        for call, after in pairwise([*calls, None]):
            if call.what == "call" and (after is None or after.what != "refused"):
                is_done = after is not None and after.what == "return"
                yield _operation(node, call.facts, after.facts if is_done else None)

    def history(self):
        found = []
        for node, events in self.events.items():
            boots = [at for at, event in enumerate(events) if event.what == "boot"]
            for since, until in pairwise([*boots, None]):
                found += _voided(list(self._of(node, since, until)))
        return [one for one in found if not (one.is_open and one.kind == GET)]

    def writes(self):
        return [one for one in self.history() if one.kind != GET and not one.is_open]

    def longest_pause_ms(self, since_ms):
        """Without an acknowledged write of any board."""
        times = sorted(1000 * write.returned for write in self.writes())
        times = [since_ms, *(time for time in times if time > since_ms), self.now]
        return round(max(later - earlier for earlier, later in pairwise(times)))

    def check(self):
        violations = linearizability.check(self.history())
        assert not violations, violations[0]


def _voided(operations):
    """Of one session. A command of unknown outcome can't take effect after a later one is done."""
    done_at = math.inf
    for one in reversed(operations):
        if one.is_open:
            yield replace(one, void_after=done_at)
        else:
            done_at = done_at if one.kind == GET else one.returned
            yield one


def _operation(node, call, returned):
    kind = call["kind"]
    arguments = {GET: (), ADD: (1,)}.get(kind, (call["value"],))
    result = at = None
    if returned:
        at, told = (int(returned["at"]) + 0.5) / 1000, returned["result"]
        convert = {ADD: int, LOCK: int, UNLOCK: "True".__eq__}.get(kind, str)
        result = None if kind == PUT or told == "none" else convert(told)
    return Operation(node, kind, call["key"], arguments, result, int(call["at"]) / 1000, at)


@contextmanager
def site_in(folder, **options):
    deployed.link_programs(folder)
    site = Site(folder, **options)
    try:
        yield site
    finally:
        site.power_off()


def start(site):
    site.power_on()
    site.await_writes()
    site.run(CALM_MS)


# Each outage returns its longest pauses of writes, in ms.


def router_returns_on_another_channel(site, ms):
    start(site)
    site.router.is_on, died = False, site.now
    site.run(ms)
    site.await_writes()
    pauses = {"without the router": site.longest_pause_ms(died)}
    site.router.channel, site.router.is_on, returned = 11, True, site.now
    site.await_udp()
    return pauses | {"at its return": site.longest_pause_ms(returned)}


def power_fails_and_the_router_stays_off(site, ms):
    start(site)
    site.power_off()
    site.router.is_on, began = False, site.now
    site.power_on()
    site.await_writes()
    site.run(ms)
    pauses = {"from power-on": site.longest_pause_ms(began)}
    site.router.is_on = True
    site.await_udp()
    return pauses


def one_board_loses_the_router(site, ms):
    start(site)
    pauses = {}
    for name in "the leader", "a follower":
        leader, began = site.leader(), site.now
        board = leader if name == "the leader" else site.boards[leader.id % len(site.boards)]
        board.station.in_range = []
        site.run(ms // 2)
        site.await_writes()
        pauses[name] = site.longest_pause_ms(began)
        board.station.in_range = [site.router]
        site.await_udp()
    return pauses


def two_access_points_fail(site, ms):
    other = AccessPoint(1)
    site.boards[0].station.in_range = [other]
    start(site)
    site.router.is_on = other.is_on = False
    began = site.now
    site.run(ms)
    site.await_writes()
    pauses = {"without them": site.longest_pause_ms(began)}
    site.router.is_on = other.is_on = True
    site.await_udp()
    return pauses


OUTAGES = (
    router_returns_on_another_channel, power_fails_and_the_router_stays_off,
    one_board_loses_the_router, two_access_points_fail,
)  # fmt: skip


def main():
    parser = argparse.ArgumentParser(description="Boards whose router fails; see the module's text")
    parser.add_argument("--minutes", type=float, default=10, help="of each outage, in virtual time")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--nodes", type=int, default=3)
    parser.add_argument("--lost", type=int, default=LOST, help="per mille of all frames")
    parser.add_argument("--only", type=int, help="the outage of that number, from 1")
    options = parser.parse_args()
    for outage in OUTAGES[options.only - 1 : options.only] if options.only else OUTAGES:
        with (
            tempfile.TemporaryDirectory(prefix="raft-outage-") as folder,
            site_in(
                Path(folder), seed=options.seed, nodes=options.nodes, lost=options.lost
            ) as site,
        ):
            pauses = outage(site, round(options.minutes * 60_000))
            site.check()
            told = ", ".join(f"{name} {ms / 1000:.1f} s" for name, ms in pauses.items())
            most = max(watched.memory.most for watched in site.watched)
            print(f"{outage.__name__.replace('_', ' ')}: {len(site.history())} operations;")
            print(f"    longest pause {told}; at most {most:,} bytes of heap", flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
