"""The faults, the workload and the checks of an hour of boards.

Two kinds of boards go through it: simulated ones (hour.py), which are quick, and deployed
boards in an interpreter each (tests/boards/hour.py), which have an ESP32's memory.
"""

from host_tools.virtual.lwip import MOST_BYTES

LIFE_MS = (60_000, 600_000)  # until a board loses its power
DOWN_MS = (200, 20_000)
LONG_DOWN_MS = 300_000  # more: the others overwrite what it lacks, so it needs a snapshot
LONG_EVERY = 8  # power cuts, from the second one on
LINK_MS = (60_000, 600_000)  # until a board loses its link
OFF_MS = (200, 4000)
RETRY_MS = 50  # of a power cut that would leave no majority
ATTACK_MS = (1, 400)  # between two datagrams of the attacker
ATTACKER = ("10.0.0.99", 5000)
RECORDED = 64  # datagrams that the attacker keeps to replay them
HEAL_MS = 60_000  # after the last fault, until all must be well

# Events that report a failure. A power cut is none.
TROUBLE = (
    "alarm", "crash", "damage", "failure", "flash_fault", "learner", "reset", "restarted",
    "safe_mode", "swapped", "wiped",
)  # fmt: skip


class Faults:
    """Cuts the power and the links of boards, while an attacker without a key sends datagrams.

    boards: each has `host`, `is_on`, `cut_power()`, `restore_power()` and `lose_link(ms)`. ports:
    of their nodes. pace: faults are so many times as frequent.
    """

    def __init__(self, air, dice, boards, ports, pace=1):
        self.power_cuts = self.links_lost = 0
        self._air = air
        self._dice = dice
        self._boards = boards
        self._ports = ports
        self._pace = pace
        self._is_over = False
        self._without_power = []
        self._recorded = []

    def begin(self):
        self._air.hearer = self._record
        self._after(1000, self._attack)
        for board in self._boards:
            self._after(self._paced(LIFE_MS), self._cut_power, board)
            self._after(self._paced(LINK_MS), self._cut_link, board)

    def end(self):
        """No more faults, and all boards have power."""
        self._is_over = True
        self._air.lost = 0
        while self._without_power:
            self._without_power.pop().restore_power()

    def _paced(self, span_ms):
        return self._dice.draw(*span_ms) // self._pace

    def _after(self, ms, fault, *arguments):
        timeline = self._air.timeline
        timeline.at(timeline.now + ms, lambda: self._is_over or fault(*arguments))

    def _cut_power(self, board):
        others = [other for other in self._boards if other is not board and other.is_on]
        if not board.is_on or 2 * len(others) <= len(self._boards):
            self._after(RETRY_MS, self._cut_power, board)
            return
        board.cut_power()
        self._without_power.append(board)
        self.power_cuts += 1
        is_long = self.power_cuts % LONG_EVERY == 2
        down_ms = self._dice.draw(*DOWN_MS) + is_long * LONG_DOWN_MS // self._pace
        self._after(down_ms, self._restore_power, board)

    def _restore_power(self, board):
        self._without_power.remove(board)
        board.restore_power()
        self._after(self._paced(LIFE_MS), self._cut_power, board)

    def _cut_link(self, board):
        board.lose_link(self._dice.draw(*OFF_MS))
        self.links_lost += 1
        self._after(self._paced(LINK_MS), self._cut_link, board)

    def _record(self, data, to):
        if self._dice.one_in(50):
            self._recorded.append((data, to))
            if len(self._recorded) > RECORDED:
                self._recorded.pop(self._dice.below(RECORDED))

    def _attack(self):
        dice = self._dice
        to = dice.pick(self._boards).host, dice.pick(self._ports)
        kind = dice.below(4)
        if kind == 0:
            data = b""
        elif kind == 1:
            data = bytes(MOST_BYTES + 1)
        elif kind == 2 or not self._recorded:
            data = dice.bytes(dice.draw(1, 100))
        else:
            data, to = dice.pick(self._recorded)
        self._air.carry(data, ATTACKER, to, self._air.timeline.now, False)
        self._after(dice.draw(*ATTACK_MS), self._attack)


class Checker:
    """Collects what must not happen, in `problems`."""

    def __init__(self):
        self.problems = []
        self._leaders = {}  # by term

    def see(self, node, what, facts, text):
        """Check an event of a node. text: the event, for people."""
        if what in TROUBLE:
            self.problems.append(f"node {node}: {text}")
        elif what == "leader" and self._leaders.setdefault(facts["term"], node) != node:
            self.problems.append(f"term {facts['term']} has two leaders")


class Counter:
    """A key that one client at a time counts up, by compare-and-set.

        if not client.cas(counter.key, *counter.attempt()):
            counter.check_mismatch(client.get(counter.key))
        counter.acknowledge()

    A write that was lost or applied twice makes a later one fail.
    """

    def __init__(self, checker, key, value_bytes):
        self.key = key
        self.acknowledged = self._attempted = 0
        self._checker = checker
        self._value_bytes = value_bytes
        self._is_retry = False

    def is_unknown(self):
        """Whether the last attempt may take effect without having been acknowledged."""
        return self._attempted != self.acknowledged

    def attempt(self):
        """The expected value and the new one."""
        self._is_retry = self.is_unknown()
        self._attempted = self.acknowledged + 1
        return self.value(), self._value_of(self._attempted)

    def check_mismatch(self, found):
        """The key had another value. Only an earlier attempt may have put it there."""
        if not self._is_retry or found != self._value_of(self._attempted):
            self._report("the leader", found)

    def withdraw(self):
        """The last attempt has had no effect."""
        if not self._is_retry:
            self._attempted = self.acknowledged

    def settle(self, found):
        """No attempt is under way any more, and the key has that value."""
        if found == self._value_of(self._attempted):
            self.acknowledge()
        self._attempted = self.acknowledged
        self.check_copy("that leads", found)

    def acknowledge(self):
        self.acknowledged = self._attempted

    def check_copy(self, node, found):
        """A node that has applied the whole log has found that in its own copy."""
        if found != self.value():
            self._report(f"node {node}", found)

    def value(self):
        return self._value_of(self.acknowledged)

    def _value_of(self, number):
        digits = b"%d " % number
        return digits + b"." * (self._value_bytes - len(digits)) if number else None

    def _report(self, where, found):
        has = repr(found and found[:12])
        self._checker.problems.append(
            f"{self.key.decode()} is {has} on {where}, and {self.acknowledged} was acknowledged"
        )
