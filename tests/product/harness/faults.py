"""Faults that strike at random, while a run is stormy."""

from host_tools.simulation.boot import FREE_BYTES
from raft.limits import MARGIN_BYTES
from tests.product.harness.observers import RELAY
from tests.product.harness.replicas import runner_of
from tests.product.harness.runs import VALVE

STOP_MS = 2800
SHORT_HEAP_MS = 1500
PAUSE_MS = (100, 4000)  # for which a fault lasts


class Faults:
    """Each public method without an argument is a fault of plan.FAULTS."""

    def __init__(self, run):
        self._run = run
        self._random = run.simulation.random
        self._network = run.simulation.network
        self._timeline = run.simulation.timeline
        self._interrupted = []

    def start(self):
        plan, network = self._run.plan, self._network
        network.lost, network.doubled, network.late = plan.lost, plan.doubled, plan.late
        if plan.faults:
            self._schedule()

    def end(self):
        self._network.lost = self._network.doubled = self._network.late = 0
        self._network.cuts.clear()
        self._network.max_bytes.clear()
        for board, boot in self._interrupted:
            if board.boot is boot:
                board.cut_power()
        for board in self._run.installed:
            board.restore_power()
            if not board.is_in_range():
                board.lose_link(0)

    def _schedule(self):
        pause_ms = self._random.randint(1, 2000 * self._run.plan.fault_s)
        self._timeline.at(self._timeline.now + pause_ms, self._strike)

    def _strike(self):
        if self._run.is_stormy:
            if self._run.installed:
                getattr(self, self._random.choice(self._run.plan.faults))()
            self._schedule()

    def _begin(self, what, boards):
        """Returns for how many ms."""
        ms = self._random.randint(*PAUSE_MS)
        self._run.note(f"{what} {' '.join(str(board.id) for board in boards)}, for {ms} ms")
        self._run.count(what)
        return ms

    def _any(self):
        return self._random.choice(self._run.installed)

    def _cut(self, what, boards, is_torn=False):
        ms = self._begin(what, boards)
        for board in boards:
            board.cut_power_in_a_write() if is_torn else board.cut_power()
            self._end_after(ms, self._restore, board)

    def _end_after(self, ms, function, *arguments):
        """Unless `end` has come first: then it might undo a fault that is meant to stay."""
        run = self._run
        self._timeline.at(self._timeline.now + ms, lambda: run.is_stormy and function(*arguments))

    def _restore(self, board):
        if board in self._run.installed:
            board.restore_power()

    def _part(self, what, boards, ways):
        """Computers are on the side of the other boards."""
        inside = {board.host for board in boards}
        pairs = [(a, b) for a in inside for b in self._network.boards.keys() - inside]
        cuts = {pair[::way] for pair in pairs for way in ways}
        self._network.cuts |= cuts
        self._end_after(self._begin(what, boards), self._network.cuts.difference_update, cuts)

    def cut_power(self):
        self._cut("power cuts", [self._any()])

    def cut_leader(self):
        self._cut("power cuts", [self._run.leader() or self._any()])

    def tear_write(self):
        self._cut("power cuts", [self._any()], is_torn=True)

    def blackout(self):
        self._cut("blackouts", self._run.installed, is_torn=self._random.random() < 0.5)

    def stall(self):
        board = self._any()
        # Stalls in a row would end in the watchdog, which takes the app for the cause.
        if board.boot and board.boot.loop.busy_until < self._timeline.now - 1000:
            # So would one with an output that is on: see pump.py.
            if not (board.pins.get(RELAY) or board.pins.get(VALVE)):
                board.stall(self._begin("stalls", [board]))

    def interrupt(self):
        """Ctrl-C, and a reset when the board has come to its REPL."""
        board = self._any()
        boot = board.boot
        if runner_of(board.node):
            board.interrupt()
            back_at = boot.loop.now() + STOP_MS + self._begin("interrupts", [board])
            self._timeline.at(back_at, lambda: board.boot is boot and board.reset())
            self._interrupted.append((board, boot))

    def lose_link(self):
        board = self._any()
        board.lose_link(self._begin("links lost", [board]))

    def isolate(self):
        self._part("partitions", [self._run.leader() or self._any()], (1, -1))

    def split(self):
        boards = self._run.installed
        self._part("partitions", self._random.sample(boards, (len(boards) + 1) // 2), (1, -1))

    def cut_one_way(self):
        self._part("partitions", [self._any()], (self._random.choice((1, -1)),))

    def lose_long_datagrams(self):
        board, network = self._any(), self._network
        way, longest = self._random.choice((1, -1)), self._random.choice((100, 300, 600))
        network.max_bytes |= {(board.host, host)[::way]: longest for host in network.boards}
        self._end_after(self._begin("poor links", [board]), network.max_bytes.clear)

    def snapshot(self):
        """As the order COMPACT does. On a small heap, the gate then evicts and refuses a while."""
        board = self._any()
        if board.node and not board.member.is_client:
            board.node.compaction.wanted = board.node.applied
            board.boot.heap_free = MARGIN_BYTES - 1
            ends_at = self._timeline.now + SHORT_HEAP_MS
            self._timeline.at(ends_at, setattr, board.boot, "heap_free", FREE_BYTES)
