"""Three deployed boards with a long log, whose power is cut, and whose status is polled."""

import statistics
from collections.abc import Callable
from contextlib import suppress
from itertools import count
from pathlib import Path

from host_tools.client import Client, NotCommitted
from host_tools.device.messages.log_parser import Event, parse
from host_tools.ops.memory.capacity import Rooms
from host_tools.raftlib import kv
from tests.boards import callers
from tests.boards.board import HEAP
from tests.boards.callers import Caller
from tests.boards.greenhouse import Greenhouse
from tests.boards.world import Board

WRITERS = 4
LOOK_MS = 20
PATIENCE_MS = 60_000
ENTRY_BYTES = 32  # in the flash, of the shortest command


class Restarting(Greenhouse):
    def __init__(self, folder: Path, heap: str = HEAP) -> None:
        super().__init__(folder, 3, {}, heap)

    def log_entries(self, entries: int) -> None:
        """Write so many of the shortest commands."""

        def write() -> None:
            with Client(self.described.path, 60) as client:
                for _ in range(entries // WRITERS):
                    client.put("s", "")

        writers = [Caller(self.world, write) for _ in range(WRITERS)]
        while not all(writer.is_done for writer in writers):
            self.pass_time(1000)

    def fill_store(self) -> int:
        """Let each log begin with a snapshot of a full store, which allows the longest log.

        Returns the number of the shortest commands after which the first snapshot is due.
        """

        def fill() -> None:
            with Client(self.described.path, 60) as client:
                client.add("n")
                client.put("s", "")
                with suppress(NotCommitted):
                    for number in count():
                        client.put(f"long/{number}", bytes(kv.MAX_VALUE))
            with Rooms(self.described, 60) as rooms:
                for node in self.described.nodes:
                    rooms.compact(node)

        self.do(fill)
        size = min(status["flash"]["snapshot_bytes"] for status in self.statuses().values())
        return size * 16 // 18 // ENTRY_BYTES  # see `haste` in compaction.py

    def backlogs(self) -> list[int]:
        """The entries that each board would replay."""
        return [one["last"] - one["flash"]["snapshot"] for one in self.statuses().values()]

    def blackout(self) -> int:
        """Cut all power for a moment; ms until the next write is acknowledged."""
        for board in self.boards:
            board.power_off()
            board.power_on()
        began, done = self.now, []

        def write() -> None:
            with Client(self.described.path, 60) as client:
                client.add("n")
                done.append(self.now)

        self.do(write)
        return done[0] - began

    @property
    def now(self) -> int:
        return self.world.timeline.now

    def pass_time(self, ms: int) -> None:
        self.world.timeline.run_until(self.now + ms)

    def leader(self) -> Board:
        told = self.statuses()
        return self.boards[next(node for node in told if told[node]["role"] == "leader") - 1]

    def restart(self, board: Board) -> int:
        """Cut its power if it has any, and give it back; ms until it knows its leader."""
        if board.is_on:
            board.power_off()
        began, start = self.now, len(board.log.read_text())
        board.power_on()
        self._until(lambda: any("leader" in e.facts for e in self.events(board, start)))
        return self.now - began

    def replay_rate(self, board: Board) -> float:
        """Entries a second that it applies, from now on until it has caught up."""
        began, first = self.now, self.statuses()[board.id]
        while (status := self.statuses()[board.id])["applied"] < first["last"]:
            self.pass_time(100)
        return 1000 * (status["applied"] - first["applied"]) / (self.now - began)

    def cut(self, leader: Board) -> int:
        """Cut its power; ms until the next write is acknowledged."""
        took = []

        def write() -> None:
            with Client(self.described.path, 60) as client:
                client.add("n")
                leader.power_off()
                began = self.now
                client.add("n")
                took.append(self.now - began)

        self.do(write)
        return took[0]

    def poll(self, rounds: int) -> tuple[float, float]:
        """Ask each node for its status once a second; the median ms of that, and of a read."""
        statuses, reads = [], []

        def ask() -> None:
            with Client(self.described.path) as client:
                for _ in range(rounds):
                    reads.append(self._timed(lambda: client.get("n")))
                    for node in self.described.nodes:
                        statuses.append(self._timed(lambda node=node: client.statuses([node])))  # type: ignore[misc]
                    callers.sleep(1000)

        self.do(ask)
        return statistics.median(statuses), statistics.median(reads)

    def events(self, board: Board, start: int = 0) -> list[Event]:
        return [event for event in map(parse, board.log.read_text()[start:].splitlines()) if event]

    def _timed(self, call: Callable[[], object]) -> int:
        began = self.now
        call()
        return self.now - began

    def _until(self, condition: Callable[[], object]) -> None:
        end = self.now + PATIENCE_MS
        while not condition():
            assert self.now < end, self.said()
            self.pass_time(LOOK_MS)
