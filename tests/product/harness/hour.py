"""An hour of five simulated boards with all their habits, in a minute or two.

    python -m tests.product.harness.hour --minutes 60 --seed 1

The boards are those of host_tools/simulation, and each runs apps/counting.py. The faults and checks
are those of `tests/cluster/scenario.py`; also, all nodes must have the same state at each index.
The exit status is 1 if a check fails.
"""

import argparse
import sys
from collections import Counter as Counts
from pathlib import Path
from types import SimpleNamespace

from host_tools.config.cluster import Cluster, Member
from host_tools.config.model import CLIENT_PORT, PORT
from host_tools.device.messages import log_parser
from host_tools.simulation import Simulation
from host_tools.virtual.habits import HABITS
from tests.cluster.scenario import HEAL_MS, Checker, Counter, Faults
from tests.product.harness.replicas import Replicas, values_of
from tests.support.portable.dice import Dice

APP = Path(__file__).with_name("apps") / "counting.py"
BOARDS = 5
VALUE_BYTES = 200
SAMPLE_S = 0.01


class Violation(Exception):
    """A check has failed."""


class Plug:
    """A board as `scenario.Faults` wants it. Every other power cut tears a write."""

    def __init__(self, board):
        self.host, self.lose_link = board.host, board.lose_link
        self.is_on = True
        self._board = board

    def cut_power(self):
        self.is_on = False
        board = self._board
        board.random.choice((board.cut_power, board.cut_power_in_a_write))()

    def restore_power(self):
        self.is_on = True
        self._board.cut_power()  # if it still waits for a write
        self._board.restore_power()


class Hour:
    def __init__(self, simulation, seed, pace, habits, trace, edit):
        self.counts = Counts()
        self._simulation = simulation
        self._boards = list(simulation.boards.values())
        self._trace = trace
        self._checker = Checker()
        self._replicas = Replicas(self._checker.problems.append, lambda *counted: None)
        self._counters = {
            board.id: Counter(self._checker, b"count-%d" % board.id, VALUE_BYTES)
            for board in self._boards
        }
        plugs = [Plug(board) for board in self._boards]
        self._faults = Faults(simulation.network, Dice(seed), plugs, (PORT, CLIENT_PORT), pace)
        self._is_over = False
        self._samples = Counts()  # since the first leader: "leader", or why there is none
        self._gap, self._gap_ms, self._longest_ms = "", 0, 0
        for board in self._boards:
            board.habits, board.edit = set(habits), edit or board.edit
            board.modules["hour"] = self._module
            board.on_line, board.on_node = self._read, self._replicas.watch
            board.deploy(simulation.config(board.id) | {"state_kb": 8}, APP)
            board.restore_power()

    def live(self, seconds):
        """So long with all faults; then they end, and all must be well again."""
        simulation, problems = self._simulation, self._checker.problems
        self._faults.begin()
        while simulation.now < 1000 * seconds and not problems:
            self._sample()
        self._is_over = True
        self._faults.end()
        healed = simulation.now + HEAL_MS
        while self._what_ails() and not problems:
            if simulation.now > healed:
                problems.append(f"after the last fault: {self._what_ails()}")
            self._sample()
        if problems:
            raise Violation(f"by {simulation.now} ms: {problems[0]}")

    def figures(self):
        """Shares are of the time since there first was a leader."""
        shares = {name: count / self._samples.total() for name, count in self._samples.items()}
        return {
            "seconds": self._simulation.now // 1000, "leader": 0,
            "longest without leader, ms": self._longest_ms, "commits": self._replicas.logs[0].last,
            "power failures": self._faults.power_cuts, "links lost": self._faults.links_lost,
        } | shares | self.counts | self._simulation.network.counts  # fmt: skip

    def _module(self, boot):
        return SimpleNamespace(
            counter=self._counters[boot.board.id],
            is_over=lambda: self._is_over,
            count=lambda what: self.counts.update([what]),
        )

    def _read(self, board, line, time):
        event = log_parser.parse(line)
        if event is None:
            self._checker.problems.append(f"node {board.id}: {line}")
        elif event.what != "stat":
            self.counts["elections"] += event.what == "leader"
            self._checker.see(board.id, event.what, event.facts, line)
            if self._trace:
                print(f"{time / 1000:10.3f} {line}")

    def _sample(self):
        self._simulation.run(SAMPLE_S)
        if self._has_leader():
            self._gap, self._gap_ms = "", 0
        elif self._samples:
            if 2 * sum(not board.is_deaf() for board in self._boards) <= BOARDS:
                self._gap = "no leader: no majority was there"  # and until the next election
            self._gap = self._gap or "no leader: an election"
            self._gap_ms += round(1000 * SAMPLE_S)
            self._longest_ms = max(self._longest_ms, self._gap_ms)
        else:
            return
        self._samples[self._gap or "leader"] += 1

    def _has_leader(self):
        """Whom a majority follows."""
        cores = [board.node.core for board in self._boards if board.node]
        return any(
            2 * sum((core.leader, core.term) == (one.node, one.term) for core in cores) > BOARDS
            for one in cores
            if one.leading
        )

    def _what_ails(self):
        nodes = [board.node for board in self._boards if board.node]
        if len(nodes) < BOARDS or not self._has_leader():
            return f"{len(nodes)} boards run, or none leads"
        ends = {(node.core.log.last, node.applied) for node in nodes}
        if ends != {(nodes[0].applied, nodes[0].applied)}:
            return f"the logs end at {ends}"
        for id, counter in self._counters.items():
            if counter.is_unknown():
                return f"board {id} doesn't know what it has"
        for node in nodes:
            for counter in self._counters.values():
                counter.check_copy(node.id, values_of(node).get(counter.key))
        return ""


def run(seconds, seed, pace=1, habits=HABITS, trace=False, edit=None):
    """The figures. edit: see `Board`. Raises Violation."""
    nodes = {id: Member(id, "", PORT, CLIENT_PORT) for id in range(1, BOARDS + 1)}
    cluster = Cluster(Path("cluster.toml"), "hour", nodes, 100, (400, 800))
    with Simulation(cluster, seed) as simulation:
        hour = Hour(simulation, seed, pace, habits, trace, edit)
        hour.live(seconds)
        return hour.figures()


def table(figures: dict[str, float]) -> str:
    return "\n".join(f"{_shown(name, figures[name]):>12}  {name}" for name in sorted(figures))


def _shown(name: str, figure: float) -> str:
    is_share = name == "leader" or name.startswith("no leader")
    return f"{figure:.3%}" if is_share else f"{figure:,.0f}"


def main() -> int:
    parser = argparse.ArgumentParser(description="Simulated boards; see the module's text.")
    parser.add_argument("--minutes", type=float, default=60, help="of virtual time")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--pace", type=int, default=1, help="so many times as much goes wrong")
    parser.add_argument(
        "--interpreter", choices=["cpython"], help="for MicroPython, run tests.boards.hour"
    )
    parser.add_argument("--habit", action="append", help="these alone; `none`: none at all")
    parser.add_argument("--trace", action="store_true", help="print what nodes tell")
    options = parser.parse_args()
    habits = [name for name in options.habit or HABITS if name != "none"]
    try:
        figures = run(60 * options.minutes, options.seed, options.pace, habits, options.trace)
    except Violation as e:
        print(e)
        return 1
    print(table(figures))
    return 0


if __name__ == "__main__":
    sys.exit(main())
