"""One board's time of day, which it counts from its ticks."""

from raft.interpreter import ticks_diff, ticks_ms

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Any

CHIP, OWNER = "app", "raftctl"  # the sources `Node.set_time` and `raftctl time --set`
STOPPED = "stopped"  # as a source: the chip that gave the time has turned out to stand still
STEP_MS = 2000  # a smaller difference is no news to the other boards
JUMP_S = 180  # a larger one needs confirmation (readings.py)


class Timekeeper:
    """set_at: when `source` gave the time; 0 while that is unknown. stepped_ms: the sum of steps.

    is_settled: the time isn't provisional. has_news: the other boards have yet to get it. doubt:
    None, or [the source whose last reading was a jump, that of the time which holds, the jump in
    seconds]. utc_ms: the time at the last call of `seconds`.
    """

    source = ""
    doubt: "Any" = None
    is_settled = has_news = False
    # For readings.py: the chip's last reading, with the steady time when it appeared; whether
    # a reading has been confirmed; whether this board's chip agrees with the time
    given = is_confirmed = has_own_chip = 0

    def __init__(self, node) -> None:
        self.node = node
        self.set_at = self.stepped_ms = self.utc_ms = 0
        self._ticks = ticks_ms()
        self.readings: dict = {}  # by source: (its offset from the steady time, that time then)

    def seconds(self):
        """The time, or None. It must be called more often than the ticks wrap."""
        now = ticks_ms()
        self.utc_ms += ticks_diff(now, self._ticks)
        self._ticks = now
        return self.utc_ms // 1000 if self.set_at else None

    def utc(self):
        """The same, but None also while there is reason not to use it."""
        is_unsure = self.source == STOPPED or self.doubt and not self.is_settled
        return None if is_unsure else self.seconds()

    def steady_ms(self) -> int:
        """A time that never steps."""
        self.seconds()
        return self.utc_ms - self.stepped_ms

    def differs(self, utc_ms: int) -> bool:
        return not self.seconds() or abs(utc_ms - self.utc_ms) >= STEP_MS

    def step_to(self, utc_ms: int, set_at: int, source: str) -> None:
        is_news, step_ms = self.differs(utc_ms), utc_ms - self.utc_ms
        is_jump = abs(step_ms) > 1000 * JUMP_S
        if is_news:
            step_s = step_ms // 1000 if self.set_at else 0
            self.node.events("clock_set", source=source, utc=utc_ms // 1000, step_s=step_s)
        if self.doubt and (is_jump or source in (OWNER, self.doubt[0])):
            self.doubt = None  # its source's next reading shows whether that still disagrees
        self.has_own_chip &= not is_jump
        self.stepped_ms += step_ms
        self.utc_ms, self.set_at, self.source = utc_ms, set_at, source
