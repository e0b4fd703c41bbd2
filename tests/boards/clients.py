"""Three nodes without PSRAM, client boards that watch, and client boards that sleep.

    python -m tests.boards.clients --minutes 60 --seed 1

Time is virtual (world.py). Nodes and watchers lose power and links as in the hour of boards, and a
sleeper's battery is pulled during one write in twelve. The exit status is 1 if a write is lost or
doubled, two boards do the exclusive job at once, a watcher ends with other values than the cluster,
or a board fails.
"""

import argparse
import sys
import tempfile
from collections import Counter
from dataclasses import replace
from itertools import cycle, pairwise
from pathlib import Path

from host_tools.client import Client
from host_tools.config import cluster
from host_tools.config.cluster import CLIENT_PORT, PORT
from host_tools.device.messages.log_parser import parse
from host_tools.raftlib import messages
from tests.boards import callers, deployed
from tests.boards.callers import Caller
from tests.boards.fill import OWN
from tests.boards.watched import Watched
from tests.boards.world import SCARCE_HEAP, Board, World
from tests.cluster.scenario import Checker, Faults
from tests.support.portable.dice import Dice

STEP_MS = 1000
PATIENCE_MS = 300_000
PULLED_ONE_IN = 12
FIRST_WATCHER, FIRST_SLEEPER = 11, 21


def section(number, app, **keys):
    """A [[client]] of cluster.toml. app, keys: as TOML."""
    keys |= {"id": number, "mac": f'"{deployed.mac(number)}"', "board": f'"{deployed.KIND}"'}
    return f"\n[[client]]\napp = {app}\n" + "".join(f"{k} = {v}\n" for k, v in keys.items())


class Site:
    """Three deployed nodes, and the client boards of these sections."""

    def __init__(
        self, folder, sections, seed=1, node_app="shared_settings", heap=SCARCE_HEAP, room_kb=0
    ):
        described = deployed.cluster(folder, 3, {})
        deployed.link_programs(folder)
        app = f'\n[app]\nname = "{node_app}"\npin = 4\n'
        described.path.write_text(described.to_toml() + app + sections)
        self.described = replace(cluster.load(described.path), room_kb=room_kb)
        self.world = World(seed)
        checker = Checker()
        self.watched = {}
        for number in self.described.everyone:
            board = Board(self.world, number, deployed.flash(self.described, number), heap)
            symbols = deployed.build(self.described, number).symbols
            self.watched[number] = Watched(board, symbols, checker)
        self.boards = {number: watched.board for number, watched in self.watched.items()}
        self.events = {number: [] for number in self.boards}
        self.tolerates_failures = False
        self._read = dict.fromkeys(self.boards, 0)
        callers.take_over(self.world)
        for board in self.boards.values():
            board.power_on()

    def __enter__(self):
        return self

    def __exit__(self, *exc_info):
        callers.give_back()
        for board in self.boards.values():
            if board.is_on:
                board.power_off()

    @property
    def now(self):
        return self.world.timeline.now

    def run(self, ms):
        end = self.now + ms
        while self.now < end:
            self.world.timeline.run_until(min(end, self.now + STEP_MS))
        for number, watched in self.watched.items():
            with watched.board.log.open("rb") as log:
                log.seek(self._read[number])
                lines = log.read().rpartition(b"\n")[0]
            self._read[number] += len(lines)
            self.events[number] += filter(None, map(parse, lines.decode().splitlines()))
            if watched.board.is_on and lines:
                watched.look()
            assert self.tolerates_failures or not watched.problems, watched.problems

    def until(self, condition):
        end = self.now + PATIENCE_MS
        while not condition():
            assert self.now < end, "\n".join(w.last_words() for w in self.watched.values())
            self.run(STEP_MS)

    def do(self, work):
        """The result of `work()`, on a computer of this world."""
        results = []
        Caller(self.world, lambda: results.append(work()))
        self.until(lambda: results)
        return results[0]

    def ask(self, work):
        """The same for `work(client)`."""

        def with_client():
            with Client(self.described.path, 30) as client:
                return work(client)

        return self.do(with_client)

    def told(self, number, what):
        return [event.facts for event in self.events[number] if event.what == what]

    def this_life(self, number, what):
        events = self.events[number]
        start = max((at for at, event in enumerate(events) if event.what == "start"), default=0)
        return [event.facts for event in events[start:] if event.what == what]

    def seen(self, number):
        """The dict `count` as that watcher has reported it in its present life."""
        found = {facts["key"]: facts["value"] for facts in self.this_life(number, "seen")}
        return {key: value for key, value in found.items() if value != "None"}


def pull_batteries(site, dice, sleepers):
    """Cut a sleeper's power within a few ms of some of its commands. Returns a list of the cuts."""
    world, send, cuts = site.world, site.world.send, []
    hosts = {site.boards[number].host: site.boards[number] for number in sleepers}
    # The writes are counted, since a short run could end without a cut if each drew lots.
    is_due = cycle([False] * (2 * PULLED_ONE_IN - 1) + [True])

    def pull(board):
        if board.is_on and not site.is_over:
            board.power_off()
            cuts.append(board.id)
            world.timeline.at(site.now + dice.draw(100, 20_000), board.power_on)

    def watch(data, sender, to):
        if sender[0] in hosts and data[1] & ~messages.HIDDEN == messages.WRITE and next(is_due):
            world.timeline.at(site.now + dice.draw(1, 40), pull, hosts[sender[0]])
        send(data, sender, to)

    world.send = watch
    return cuts


def check_counts(site, sleepers, final):
    """Each acknowledged write has counted, and none more than once."""
    for number in sleepers:
        possible = last = 0
        for event in site.events[number]:
            possible += (event.what == "attempt") - (event.what == "refused")
            if event.what == "added":
                assert last < int(event.facts["sum"]) <= possible, (number, last, event, possible)
                last = int(event.facts["sum"])
        assert 0 < last <= int(final[str(number)]) <= possible, (number, last, possible)


def check_watchers(site, watchers):
    """No value goes back within a life, and no two boards work at the same time."""
    for number in watchers:
        values = {}
        for event in site.events[number]:
            if event.what == "start":
                values = {}
            elif event.what == "seen":
                key, value = event.facts["key"], int(event.facts["value"])
                assert values.get(key, 0) <= value <= int(event.facts["local"]), (number, event)
                values[key] = value
    work = [(int(f["at"]), int(f["number"]), i) for i in watchers for f in site.told(i, "working")]
    for (_, before, one), (_, after, other) in pairwise(sorted(work)):
        assert before < after or (before, one) == (after, other), (one, other, before, after)
    return len({number for _, number, _ in work})


def live(folder, minutes, seed=1, watchers=6, sleepers=20, every_s=120, pace=1):
    """Run and check it; returns figures. Raises AssertionError."""
    watchers = range(FIRST_WATCHER, FIRST_WATCHER + watchers)
    sleepers = range(FIRST_SLEEPER, FIRST_SLEEPER + sleepers)
    sections = [
        section(i, '{ name = "watcher", competes = true }') if i % 3
        else section(i, '{ name = "watcher", competes = false }', role='"read"')
        for i in watchers
    ]  # fmt: skip
    app = f'{{ name = "sleeper", every_s = {every_s} }}'
    sections += [section(i, app, sleeps="true") for i in sleepers]
    with Site(folder, "".join(sections), seed) as site:
        site.is_over = False
        dice, air = Dice(seed * 65536), site.world.air
        faults = [
            Faults(air, dice, [site.watched[i] for i in group], (PORT, CLIENT_PORT, 7300), pace)
            for group in (site.described.nodes, watchers)
        ]
        cuts = pull_batteries(site, dice, sleepers)
        site.run(5000)
        for group in faults:
            group.begin()
        while site.now < minutes * 60_000:
            site.run(10_000)
        site.is_over = True
        for group in faults:
            group.end()
        site.run(21_000)  # until the last battery is back
        for number in sleepers:
            site.boards[number].power_off()
        site.run(10_000)
        final = site.ask(lambda c: {key[6:]: c.get(key).decode() for key in c.keys("count/")})
        site.until(lambda: all(site.seen(number) == final for number in watchers))
        check_counts(site, sleepers, final)
        holders = check_watchers(site, watchers)
        woken = [
            int(event.facts["sent"])
            for number in sleepers
            for before, event in pairwise(
                [e for e in site.events[number] if e.what in ("sleep", "added")]
            )
            if (before.what, event.what) == ("added", "sleep") and event.ms < 10_000
        ]

        def most(group):
            return max(site.watched[number].memory.most for number in group)

        return {
            "acknowledged writes": sum(len(site.told(i, "added")) for i in sleepers),
            "attempts": sum(len(site.told(i, "attempt")) for i in sleepers),
            "power cuts of nodes, watchers, sleepers": [*(f.power_cuts for f in faults), len(cuts)],
            "holders of the job": holders,
            "datagrams sent after a sleep, and how often": sorted(Counter(woken).items()),
            "most heap in use on a node": most(site.described.nodes),
            "the same on a watcher, above the REPL's": most(watchers) - OWN,
            "the same on a sleeper": most(sleepers) - OWN,
            "largest heap of a client": max(
                site.watched[i].memory.heap for i in [*watchers, *sleepers]
            ),
        }


def main():
    parser = argparse.ArgumentParser(description="Client boards on a virtual clock")
    parser.add_argument("--minutes", type=float, default=60, help="of virtual time")
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="raft-clients-") as folder:
        for name, figure in live(Path(folder), options.minutes, options.seed).items():
            print(f"{name}: {figure}")
    print("no board has failed, and nothing was lost or doubled")


if __name__ == "__main__":
    sys.exit(main())
