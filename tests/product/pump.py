"""One seed of the pump: no two boards may ever have their relay closed at the same instant.

The other checks of this package take every crash and reset for a fault of the product. Here the job
causes them on purpose, and only the pins count.
"""

import time
from collections import Counter
from pathlib import Path
from random import Random
from types import SimpleNamespace

from host_tools.config.cluster import Cluster, Member
from host_tools.config.model import CLIENT_BOARD_PORT, CLIENT_PORT, PORT
from host_tools.folders import FIRMWARE
from host_tools.raftlib import limits
from host_tools.simulation import Simulation
from host_tools.simulation.hardware import DEAF, NO_ADDRESS
from host_tools.virtual.habits import HABITS
from tests.product.mutants import PUMP_MUTANTS, edited
from tests.product.observers import RELAY, relay_overlap, relay_periods
from tests.product.seeds import Result

APP = Path(__file__).with_name("apps") / "pump.py"
CLIENT = 11
DEEDS = (
    "pauses", "sleeps", "hangs", "loops", "raises", "nests", "swallows", "leaves_a_task", "resets",
    "crashes", "goes_to_sleep",
)  # fmt: skip
FAULTS = (
    "cut_power", "reset", "isolate", "lose_link", "stall", "interrupt", "deploy", "update",
    "deafen", "starve_radio", "stop_clock",
)  # fmt: skip
STORM_S = 40
FAULT_MS = 500, 15000  # that a fault lasts, and between two
BOOT_MS = 300, 2800  # with the imports of main.py, less than outputs.RESTART_MS
HEAL_S = 660  # the fourth node restarts after eight minutes if its radio has no memory


class Pump:
    """A cluster with that app. deeds: what its job may do. Each public method that takes a board
    and a number of ms is a fault."""

    def __init__(self, simulation, safe, trace=None, firmware=FIRMWARE, app=APP):
        self.simulation = simulation
        self.boards = list(simulation.boards.values())
        self.safe = safe
        self.deeds = ["works"]
        self.happened = Counter()
        self.lines = []
        self._trace = trace
        self._version = app, firmware
        self._random = simulation.random
        for board in self.boards:
            board.modules["probe"] = self._probe
            board.on_line = self._read

    def start(self):
        for board in self.boards:
            board.deploy(self.simulation.config(board.id), *self._version)
            board.restore_power()

    def holder(self):
        """A board whose relay is closed, or None."""
        return next((b for b in self.boards if b.pins.get(RELAY) == 1 - self.safe), None)

    def strike(self, faults):
        board = self._random.choice([self.holder(), self.holder(), None])
        board = board or self._random.choice(self.boards)
        fault, ms = self._random.choice(faults), self._random.randint(*FAULT_MS)
        if self._trace:
            self._trace(f"{self.simulation.now:7} -- {fault} {board.id}, for {ms} ms")
        self.happened[fault] += 1
        getattr(self, fault)(board, ms)

    def cut_power(self, board, ms):
        board.cut_power()
        self._after(ms, board.restore_power)

    def reset(self, board, ms):
        board.press_reset()

    def isolate(self, board, ms):
        network = self.simulation.network
        pairs = [(board.host, other.host) for other in self.boards]
        cuts = {pair[::way] for pair in pairs for way in self._random.choice(((1, -1), (-1,)))}
        network.cuts |= cuts
        self._after(ms, network.cuts.difference_update, cuts)

    def lose_link(self, board, ms):
        board.lose_link(ms)

    def deafen(self, board, ms):
        """This fault and the next two last until the board heals itself."""
        board.break_radio(self._random.choice((DEAF, NO_ADDRESS)))

    def starve_radio(self, board, ms):
        if board.boot:
            board.boot.idf_free = self._random.choice((0, 9000))

    def stop_clock(self, board, ms):
        if board.node:
            board.boot.loop.call_soon(board.boot.stop_clock)

    def stall(self, board, ms):
        board.stall(ms)

    def interrupt(self, board, ms):
        """Somebody stays at the REPL for that long."""
        board.interrupt(after_reads=self._random.choice((0, self._random.randint(1, 50))))
        self._after(3000 + ms, board.press_reset)

    def deploy(self, board, ms):
        board.interrupt()
        self._after(3000 + ms, board.deploy, self.simulation.config(board.id), *self._version)

    def update(self, board, ms):
        if board.node and "trial" not in board.node.about:
            board.update(self.simulation.config(board.id), *self._version)

    def _after(self, ms, function, *arguments):
        self.simulation.timeline.at(self.simulation.now + ms, function, *arguments)

    def _probe(self, boot):
        def next_deed():
            deed = self._random.choice(["works", *self.deeds])
            self.happened[f"job {deed.replace('_', ' ')}"] += 1
            boot.write(f"the job of board {boot.board.id} {deed}\n")
            return deed

        return SimpleNamespace(next_deed=next_deed, hang=lambda s: boot.block(1000 * s))

    def _read(self, board, line, time):
        if " stat " not in line:
            self.lines.append(line)
            self.happened["watchdog resets"] += "restarted after=watchdog" in line
            if self._trace:
                self._trace(f"{time:7} {line}")


def cluster(nodes=3, has_client=False, **settings):
    app = {"name": "pump", "safe": 0, "ttl_s": 10} | settings
    members = {id: Member(id, "", PORT, CLIENT_PORT, app=app) for id in range(1, 1 + nodes)}
    client = Member(CLIENT, "", 0, CLIENT_BOARD_PORT, role="write", app=app)
    return Cluster(
        Path("cluster.toml"), "simulated", members, heartbeat_ms=100, election_ms=(400, 800),
        clients={CLIENT: client} if has_client else {},
    )  # fmt: skip


def simulate(seed, trace=None, firmware=FIRMWARE, mutant=None):
    """As `seeds.simulate`."""
    random, began = Random(seed), time.process_time()

    def some(choices):
        share = random.choice((0.2, 0.5, 1))
        return [one for one in choices if random.random() < share] or [random.choice(choices)]

    safe, ttl_s = random.randrange(2), random.choice((10, 10, 15))
    described = cluster(random.choice((3, 3, 3, 4)), random.random() < 0.4, safe=safe, ttl_s=ttl_s)
    with Simulation(described, seed) as simulation:
        pump = Pump(simulation, safe, trace, firmware)
        habits = {habit for habit in HABITS if habit != "nvs" and random.random() < 0.5}
        for board in pump.boards:
            board.habits, board.boot_ms = habits, random.choice(BOOT_MS)
            board.clock_rate = random.choice((0.95, 1.05))
            board.edit = edited(PUMP_MUTANTS[mutant] if mutant else ())
        simulation.network.lost = random.choice((0, 10, 80))
        pump.deeds, faults = some(DEEDS), some(FAULTS)
        pump.start()
        simulation.run(4)
        while simulation.now < 1000 * STORM_S:
            pump.strike(faults)
            simulation.run(random.randint(*FAULT_MS) / 1000)
        pump.deeds, calm_at = ["works"], simulation.now
        failure = _failure(pump, calm_at)
        pump.happened["relays closed"] = len(relay_periods(pump.boards, safe))
        return Result(
            seed, failure, simulation.now / 1000, time.process_time() - began, pump.happened
        )


def _failure(pump, calm_at):
    """Runs until the pump has worked undisturbed: a board that hangs shows only afterwards."""
    simulation = pump.simulation
    while simulation.now < calm_at + 1000 * HEAL_S:
        simulation.run(1)
        if overlap := relay_overlap(pump.boards, pump.safe, simulation.now):
            return overlap
        board = pump.holder()
        is_running = board and board.node and board.boot.loop.busy_until < simulation.now
        is_healing = any(one.boot and not _has_sound_radio(one.boot) for one in pump.boards)
        if is_running and not is_healing and simulation.now > calm_at + FAULT_MS[1]:
            return ""
    return f"at {simulation.now} ms: no board pumps, or one hasn't healed, after {HEAL_S} s"


def _has_sound_radio(boot):
    return not boot.radio_faults and boot.idf_free >= limits.RADIO_BYTES
