"""One seed: a cluster with its apps and clients, and the checks that hold at all times."""

import asyncio
from collections import Counter
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from random import Random
from types import SimpleNamespace

from host_tools.device.messages import log_parser
from host_tools.folders import FIRMWARE
from tests.product.harness import age, bounds, calls
from tests.product.harness.durability import Durability
from tests.product.harness.faults import Faults
from tests.product.harness.observers import Job, Watcher
from tests.product.harness.plan import MOST_SKEW
from tests.product.harness.probe import Probe
from tests.product.harness.replicas import Replicas
from tests.product.harness.runs import Runs

APP = Path(__file__).with_name("apps") / "mixed.py"
# Events that no fault of this simulation may lead to
TROUBLE = "alarm", "blamed", "safe_mode", "swapped"
# The same, except on a board whose flash was damaged. None stands for a line of a traceback.
AFTER_DAMAGE = None, "crash", "damage", "failure", "old_copy", "reset", "restarted"
RESTART_MS = 1000
COUNTED = {
    "overfull": "nodes overfull", "reclaimed": "rings reclaimed", "repaired": "bits repaired",
    "damage": "damage reported", "trusted": "nodes trusted again", "lock_lost": "locks lost",
    "stuck": "leaders stuck", "old_copy": "old copies noticed",
}  # fmt: skip


class Violation(Exception):
    """The product has broken a promise."""


class Run:
    """installed: the boards that get their power back after a cut. happened: counts, by name.

    is_stormy: whether faults strike. is_writing: whether callers and apps write. disturbances: odd
    while an administrator replaces keys. trace: gets each line, if it isn't None. damaged: the
    ids of the boards whose flash may be damaged now.
    """

    def __init__(self, simulation, plan, trace=None, firmware=FIRMWARE, edit=None):
        self.simulation = simulation
        self.plan = plan
        self.happened = Counter()
        self.is_stormy = self.is_writing = True
        self.disturbances = 0
        self.installed = []
        self.probes = {}
        self.callers, self.watchers = [], []  # on computers
        self.waits_for_room = set()  # the boards that have said so of their job
        self.damaged = set()
        self.led_at = {}  # by id: when the leader-only task took its last step
        self.durability = Durability(self)
        self.history = calls.History()
        self.replicas = Replicas(self.fail, self.count)
        self.job = Job(self.fail, self.count)
        self.runs = Runs(simulation, plan.timing, MOST_SKEW, self.fail, self.count)
        self.replicas.on_record = self.runs.recorded
        self.room_kb = dict(plan.room_kb)
        self._trace = trace
        self._firmware = firmware
        self._problems = []
        self._faults = Faults(self)
        self._callers = 0
        self.computer = simulation.computer()
        self.admin = self.computer.client(timeout=2)
        for board in simulation.boards.values():
            board.habits = plan.habits
            board.has_small_heap = board.id in plan.small_heaps or board.member.is_client
            board.clock_rate = plan.clock_rates[board.id]
            board.modules["probe"] = partial(Probe, self)
            # board/logs.py replaces `print` there, and must not get the host's.
            board.modules["builtins"] = lambda boot: SimpleNamespace()
            board.wraps_after_ms = plan.wraps_after_ms[board.id]
            board.on_line, board.on_node = self._read, self._watch
            board.edit = edit or board.edit

    def start(self):
        if self.plan.is_old:
            age.make_old(self)
        self._faults.start()
        for board in self.simulation.boards.values():
            if not board.member.join:
                self.install(board)
        for _ in range(self.plan.callers):
            self.callers.append(self.new_caller(self.computer.loop))
            self.computer.start(self._keep_calling(self.callers[-1]))
        for number in range(self.plan.watchers):
            self.watchers.append(self.new_watcher(f"watch {number} of the computer"))
            self.computer.start(self._follow(self.watchers[-1]))

    def end_storm(self):
        if self.is_stormy:
            self.note("the faults end")
            self.is_stormy = False
            self._faults.end()

    def install(self, board):
        board.deploy(*self.version(board))
        board.restore_power()
        if board not in self.installed:
            self.installed.append(board)

    def uninstall(self, board):
        board.cut_power()
        if board in self.installed:
            self.installed.remove(board)

    def version(self, board, more_kb=0):
        """The arguments of `Board.deploy`."""
        config = self.simulation.config(board.id)
        if not board.member.is_client:
            config["state_kb"] = self.room_kb[board.id] + more_kb
            config["flash_kb"] = self.plan.long_kb
        return config, APP, self._firmware

    @contextmanager
    def disturbing(self):
        self.disturbances += 1
        yield
        self.disturbances += 1

    def nodes(self):
        return [board for board in self.installed if not board.member.is_client]

    def leader(self):
        """The board that leads in the newest term; None if there is none."""
        leaders = [board for board in self.nodes() if board.node and board.node.core.leading]
        return max(leaders, key=lambda board: board.node.core.term, default=None)

    # Time, and what is wrong

    def wait(self, seconds, until=None):
        """Returns whether `until` has become true. Raises Violation."""
        end = self.simulation.now + 1000 * seconds
        while not (until and until()) and self.simulation.now < end:
            self.simulation.run(0.05)
            self.check()
        return bool(until and until())

    def expect(self, seconds, what_is_missing):
        """Wait until the function returns nothing."""
        if not self.wait(seconds, lambda: not what_is_missing()):
            self.fail(f"{seconds} s without faults, and {what_is_missing()}")
            self.check()

    def fail(self, problem):
        self._problems.append(f"at {self.simulation.now} ms: {problem}")

    def check(self):
        if self._problems:
            raise Violation(self._problems[0])
        if self.computer.errors:
            raise Violation("a client has failed") from self.computer.errors[0]

    def count(self, what, number=1):
        self.happened[what] += number

    def note(self, text):
        if self._trace:
            self._trace(f"{self.simulation.now:7} -- {text}")

    def _watch(self, board, node):
        if board.member.is_client:
            return
        open_ = node.open

        def open_and_watch(*arguments):
            open_(*arguments)
            self.durability.watch(board, node)
            self.replicas.watch_reads(node)
            self.replicas.watch_replies(node)
            bounds.watch(board, node, self.fail, self.count)

        node.open = open_and_watch
        self.replicas.watch(board, node)

    def _read(self, board, line, time):
        if " stat " in line:
            return
        if self._trace:
            self._trace(f"{time:7} {line}")
        event = log_parser.parse(line)
        what = event and event.what
        if what == "start":  # a pin keeps its level through a reset
            self.runs.holdups.append((board.id, time - RESTART_MS, time))
        if what in TROUBLE or what in AFTER_DAMAGE and board.id not in self.damaged:
            self.fail(f"board {board.id} says: {line}")
        elif what == "leader":
            self.count("elections")
            self.replicas.see_leader(board, int(event.facts["term"]))
        elif what in COUNTED:
            self.count(COUNTED[what])
        elif what == "lock_failed" and "store_is_full" in line:
            self.waits_for_room.add(board.id)

    # Clients

    def new_caller(self, loop):
        self._callers += 1
        random = Random(self.simulation.random.getrandbits(64))
        return calls.Caller(
            self._callers, self.history, self.plan, random, lambda: loop.now() / 1000
        )

    def new_watcher(self, name):
        return Watcher(name, calls.PREFIX, self.replicas.logs, self.fail, self.count)

    def recorded_client(self):
        """A blocking client whose writes are in the history."""
        client = self.computer.client(timeout=2)
        calls.record_writes(client, self.new_caller(self.computer.loop))
        return client

    async def _keep_calling(self, caller):
        async with self.computer.async_client(timeout=caller.timeout_s) as client:
            await caller.keep_calling(client, lambda: self.is_writing)

    async def _follow(self, watcher):
        await asyncio.sleep(self.simulation.random.uniform(0, 3))
        client = self.computer.async_client(timeout=600)
        async with client, client.watch(calls.PREFIX) as watch:
            await watcher.follow(watch)
