"""What a board of a world (world.py) has said, and how its memory was, over all its lives."""

import sys

from host_tools.device.messages.log_parser import LogParser as Line
from host_tools.toolchain.symbols import Symbols
from tests.boards.board import Memory
from tests.boards.world import Board
from tests.cluster.scenario import Checker

RADIO_LEAST = 10000  # as in micropython/memory.py

LAST = 12  # lines that are shown of a board that has failed


class Watched:
    """memory: the worst of all lives, and what lived last. problems: what was wrong, for people.

    checker: one for all boards of a cluster also finds two leaders in a term.
    """

    def __init__(self, board: Board, symbols: Symbols, checker: Checker | None = None) -> None:
        self._checker = checker or Checker()
        self.board = board
        self.memory = Memory(0, sys.maxsize, 0, 0)
        self.growth = 0  # of its heap, after the first time: that takes what the radio needs
        self.elections = 0  # that it has won
        self.snapshots = 0  # that it has caught up by
        self._own = 0  # index of the one that it has started with
        self._symbols = symbols
        self._line = Line(f"node {board.id}")
        self._read = 0

    # As tests/cluster/scenario.py wants a board

    @property
    def host(self) -> str:
        return self.board.host

    @property
    def is_on(self) -> bool:
        return self.board.is_on

    def cut_power(self) -> None:
        self.look()
        self.board.power_off()

    def restore_power(self) -> None:
        self.board.power_on()

    def lose_link(self, ms: int) -> None:
        self.board.deaf_until = self.board.world.timeline.now + ms

    def look(self) -> None:
        """To be called before its power fails, too: the next life forgets the memory of this."""
        now = self.board.world.timeline.now
        with self.board.log.open("rb") as log:
            log.seek(self._read)
            said = log.read()
        self._read += len(said)
        for item in (*self._line.feed(said, now), *self._line.rest(now, 0)):
            self.elections += item.what == "leader"
            if item.what == "recovered":
                self._own = item.facts["snapshot"]
            self.snapshots += item.what == "restored" and item.facts["index"] != self._own
            is_failure = item.kind == "traceback" or "MemoryError" in item.text
            what = "failure" if is_failure else item.what
            self._checker.see(self.board.id, what, item.facts, self._symbols.read(item).text)
        seen, worst = self.board.memory, self.memory
        self.growth = max(self.growth, seen.regrown)
        heap, left = max(seen.heap, worst.heap), min(seen.least_left, worst.left)
        self.memory = Memory(heap, left, seen.lives, max(seen.most, worst.most), seen.all)

    @property
    def problems(self) -> list[str]:
        found = [f"its interpreter ended {end}" for end in self.board.ends]
        if self.growth:
            found.append(f"its heap has grown by {self.growth} bytes, to {self.memory.heap}")
        if self.memory.left < RADIO_LEAST:
            found.append(f"its radio is deaf, with {self.memory.left} bytes left")
        return self._checker.problems + [f"node {self.board.id}: {problem}" for problem in found]

    def last_words(self) -> str:
        return "\n".join(self.board.log.read_text().splitlines()[-LAST:])
