"""Repeats each event that recurs in a board's life, and fails if anything grows with the cycles.

    python -m tests.boards.ageing --cycles 300

Three deployed boards run in virtual time (world.py), and are never reset. In each cycle a board
loses its link, a leader is elected, the commit index is saved, and all boards are asked for their
status and logs. Over Wi-Fi alone, the app also takes a guarded lock, starts a task, and fails.
"""

import argparse
import sys
import tempfile
from pathlib import Path

from host_tools.client import Client
from host_tools.config.model import BOTH, WIFI
from host_tools.device import heaps
from host_tools.ops import remote_logs
from host_tools.ops.ota import Updater
from tests.boards import callers, deployed
from tests.boards.board import RELEASED_HEAP
from tests.boards.radio import ON_AIR, RadioBoard
from tests.boards.station import AccessPoint
from tests.boards.world import HEAP, World
from tests.support.options import at_least_1, write_figures

APPS = {WIFI: "ageing", BOTH: "shared_settings"}  # a lock doesn't fit beside both links
ROUND = 3  # cycles, in which each board has led once
WARM_UP = 2 * ROUND
CHECKPOINT_MS = 36_000
UNLOADED_MS = 20_000  # after a request, until the code for status and logs is gone
SAMPLES, SAMPLE_MS = 16, 500
PATIENCE_MS = 240_000
# How much each may differ between the first round and the last. The heap holds the latest entries.
ALLOWED = {
    "heap_used": 500, "heap_size": 0, "radio_used": 0,
    "nvs_handles": 0, "timer_starts": 0, "sockets": 0, "espnow_peers": 0,
}  # fmt: skip
PLANNED = "error=OSError('planned'"
# What boards print at each event, and which links it occurs with
EVENTS = {
    " leader last=": APPS, " wifi_down ": APPS, "watering": [WIFI], PLANNED: [WIFI],
}  # fmt: skip


class Ageing:
    """samples: for each cycle and board, the least that it has used of each resource."""

    def __init__(self, folder, link, is_released):
        self.described = deployed.cluster(folder, 3, deployed.settings_of(APPS[link]), link)
        heap = RELEASED_HEAP if is_released else HEAP
        for member in self.described.nodes.values() if is_released else ():
            heaps.save(self.described, member, heaps.Measured(is_released=True))
        self.world = World(1)
        self.world.program = ON_AIR
        router = AccessPoint(6)
        self.boards = [
            RadioBoard(self.world, node, deployed.flash(self.described, node), heap, [router])
            for node in self.described.nodes
        ]
        for board in self.boards if is_released else ():
            board.environment["BOARD_RELEASED"] = "1"
        self.samples = []
        self._refusals = set()

    def run(self, cycles):
        callers.take_over(self.world)
        try:
            for board in self.boards:
                board.power_on()
            caller = callers.Caller(self.world, self._repeat, WARM_UP + cycles)
            while not caller.is_done:
                self.world.timeline.run_until(self.world.timeline.now + 1000)
        finally:
            callers.give_back()
            for board in self.boards:
                board.power_off()

    def _repeat(self, cycles):
        with Client(self.described.path, 60) as client:
            for cycle in range(cycles):
                began = self.world.timeline.now
                client.put("settings/cycle", f"{cycle:06}")
                self._depose(client, self.boards[cycle % ROUND])
                self._until(lambda: len(client.statuses()) == len(self.boards))
                self._read_logs()
                took_ms = self.world.timeline.now - began + SAMPLES * SAMPLE_MS
                callers.sleep(max(UNLOADED_MS, CHECKPOINT_MS - took_ms))
                self._sample()

    def _read_logs(self):
        with Updater(self.described, 10) as updater:  # each time a new client, as raftctl
            for board in self.boards:
                try:
                    remote_logs.page(updater, board.id, 0)
                except remote_logs.Unreadable as e:  # go on, to find what has taken its memory
                    self._refusals.add(f"node {board.id} {e}")

    def _depose(self, client, board):
        """Make it the leader, and take its links away."""
        self._until(lambda: len(client.statuses()) == len(self.boards))
        client.transfer(board.id)
        board.station.lose_link()
        board.deaf_until = self.world.timeline.now + 2000
        self._until(lambda: all(one.station.is_online for one in self.boards))

    def _until(self, condition):
        end = self.world.timeline.now + PATIENCE_MS
        while not condition():
            assert self.world.timeline.now < end, self.said()[-3000:]
            callers.sleep(1000)

    def _sample(self):
        seen = []
        for _ in range(SAMPLES):
            callers.sleep(SAMPLE_MS)
            seen.append([_used(board.memory) for board in self.boards])
        self.samples.append(_least(seen))

    def said(self):
        return "".join(board.log.read_text() for board in self.boards)

    def growth(self):
        """Of each resource, on the board where it is greatest."""
        first = _least(self.samples[WARM_UP - ROUND : WARM_UP])
        # Two rounds, since a board may lead or hold the lock in all samples of one.
        last = _least(self.samples[WARM_UP:][-2 * ROUND :])
        pairs = list(zip(first, last, strict=True))
        return {name: max(new[name] - old[name] for old, new in pairs) for name in ALLOWED}

    def problems(self):
        said, growth = self.said(), self.growth()
        found = [f"{name} grew by {n}" for name, n in growth.items() if n > ALLOWED[name]]
        if said.count(" boot ") != len(self.boards):
            found.append("a board has restarted")
        if said.count(" failure ") != said.count(PLANNED):
            found.append("a task has failed that wasn't meant to")
        for text, links in EVENTS.items():
            if self.described.link in links and said.count(text) < len(self.samples):
                found.append(f"{text.strip()!r} didn't occur in each cycle")
        return found + sorted(self._refusals)


def _used(memory):
    sizes = {"heap_used": memory.lives, "heap_size": memory.heap, "radio_used": -memory.left}
    return memory._asdict() | sizes


def _least(samples):
    """One sample of all boards, with the minimum of each resource."""
    by_board = zip(*samples, strict=True)
    return [{name: min(one[name] for one in own) for name in ALLOWED} for own in by_board]


def aged(folder, link, cycles, is_released=False):
    """An `Ageing` after so many cycles. With `is_released`, the heaps have Bluetooth's memory."""
    deployed.link_programs(folder)
    ageing = Ageing(folder, link, is_released)
    ageing.run(cycles)
    return ageing


def main():
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("--cycles", type=at_least_1, default=300)
    parser.add_argument("--link", choices=APPS, help="only this one")
    parser.add_argument("--json", type=Path, help="write all figures there")
    options = parser.parse_args()
    figures, problems = {}, []
    for link in [options.link] if options.link else APPS:
        with tempfile.TemporaryDirectory(prefix="raft-ageing-") as folder:
            ageing = aged(Path(folder), link, options.cycles)
            print(f"growth in {options.cycles} cycles, link {link}: {ageing.growth()}", flush=True)
            figures |= {f"ageing.{link}.{name}": n for name, n in ageing.growth().items()}
            problems += [f"link {link}: {problem}" for problem in ageing.problems()]
    write_figures(figures, options.json)
    sys.exit("\n".join(problems) or 0)


if __name__ == "__main__":
    main()
