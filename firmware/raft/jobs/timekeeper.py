"""One board's time of day, and which readings of its sources it believes.

A wrong time reaches all boards alike, so a known time yields to a reading only by these rules:

- A step of more than JUMP_S needs a second reading that has advanced in step with the first.
- So does any step by a clock chip, since the chip may have stopped.
- A chip ranks below all other sources. It never makes their time jump, and corrects it only after
  a day without them. It makes another chip's time jump only once that one has long been silent.

A board's first reading is provisional until clock.py has learned whether the cluster has a time.
"""

from raft.interpreter import ticks_diff, ticks_ms

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Any

CHIP, OWNER = "app", "raftctl"  # the sources `Node.set_time` and `raftctl time --set`
STEP_MS = 2000  # a smaller difference is no news to the other boards
REFRESH_S = 3600  # unless their time is so old
JUMP_S = 180
ADVANCE_MS = 10000  # between two readings, at least, for the second to confirm the first
DAY_S = 86400
MAX_OUTAGE_S = 400 * DAY_S  # a first reading that is later than that needs confirmation
EARLIEST_DAY, LATEST_DAY = 20089, 47482  # 2025 and 2100


class Timekeeper:
    """set_at: when `source` gave the time; 0 while that is unknown. stepped_ms: the sum of steps.

    is_settled: the time isn't provisional. doubt: None, or [the source whose last reading was a
    jump, that of the time which holds, the jump in seconds].
    """

    source = ""
    doubt: "Any" = None
    is_settled = _has_news = _is_confirmed = _has_own_chip = False

    def __init__(self, node) -> None:
        self.node = node
        self.set_at = self.stepped_ms = self._given = self._utc_ms = 0
        self._ticks = ticks_ms()
        self._readings: dict = {}  # by source: (its offset from the steady time, that time then)

    def seconds(self):
        """The time, or None. It must be called more often than the ticks wrap."""
        now = ticks_ms()
        self._utc_ms += ticks_diff(now, self._ticks)
        self._ticks = now
        return self._utc_ms // 1000 if self.set_at else None

    def correct(self, utc_ms: int, source: str) -> bool:
        """Take a reading of one of this board's sources. Returns whether it is believed."""
        utc = utc_ms // 1000
        has_stopped, self._given = utc == self._given and self._differs(utc_ms), utc
        if has_stopped and source == CHIP or not EARLIEST_DAY <= utc // DAY_S < LATEST_DAY:
            self.node.events("clock_refused", source=source, utc=utc)
            return False
        is_confirmed = self._confirms(utc_ms, source)
        if self.is_settled or source == CHIP and self.source not in ("", CHIP):
            return self._weigh(utc_ms, source, is_confirmed)
        if is_confirmed or source != self.source or self._differs(utc_ms):
            self._is_confirmed = is_confirmed
            self._take(utc_ms, source)
        return True

    def adopt(self, utc_ms: int, set_at: int, source: str) -> None:
        """Take a time that the cluster has had. A provisional one then counts as a reading."""
        self.seconds()
        own_ms, own = self._utc_ms, not self.is_settled and self.source
        self._has_own_chip &= abs(utc_ms - own_ms) <= 1000 * JUMP_S
        self._set(utc_ms, set_at, source)
        self.is_settled, self._has_news = True, False
        if own:
            self.doubt = None
            self._weigh(own_ms, own, False)

    def settle(self, last_set_at: int) -> None:
        """The cluster has no time, so a provisional one holds. last_set_at: of its last, or 0."""
        step_s = self._utc_ms // 1000 - (last_set_at or self.set_at)
        if self._is_confirmed or -JUMP_S <= step_s <= MAX_OUTAGE_S:
            self.is_settled, self.doubt = True, None
        else:
            self._doubt(self.source, "before", step_s)

    def _confirms(self, utc_ms: int, source: str) -> bool:
        """Note that reading. Returns whether an earlier one of its source foretold it."""
        self.seconds()
        steady_ms = self._utc_ms - self.stepped_ms
        offset_ms, at_ms = self._readings.get(source, (0, steady_ms))
        passed_ms = steady_ms - at_ms
        if abs(utc_ms - steady_ms - offset_ms) <= STEP_MS + passed_ms // 1000:
            return passed_ms >= ADVANCE_MS
        self._readings[source] = utc_ms - steady_ms, steady_ms
        return False

    def _weigh(self, utc_ms: int, source: str, is_confirmed: bool) -> bool:
        step_s, age_s = (utc_ms - self._utc_ms) // 1000, self._utc_ms // 1000 - self.set_at
        is_chip, was_chip = source == CHIP, self.source == CHIP
        if abs(step_s) > JUMP_S:
            may_jump = not is_chip or was_chip and (self._has_own_chip or age_s > 2 * REFRESH_S)
            if not (is_confirmed and may_jump):
                self._doubt(source, self.source, step_s)
                return False
        if self.doubt and self.doubt[0] == source:
            self.doubt = None
        self._has_own_chip |= is_chip
        if is_chip and not (is_confirmed and (was_chip or age_s >= DAY_S)):
            return True
        if self._differs(utc_ms) or age_s >= REFRESH_S or was_chip and not is_chip:
            self._take(utc_ms, source)
        return True

    def _doubt(self, source: str, against: str, step_s: int) -> None:
        if not self.doubt:
            self.node.events("clock_doubted", source=source, against=against, step_s=step_s)
        self.doubt = [source, against, step_s]

    def _differs(self, utc_ms: int) -> bool:
        return not self.seconds() or abs(utc_ms - self._utc_ms) >= STEP_MS

    def _take(self, utc_ms: int, source: str) -> None:
        self._set(utc_ms, utc_ms // 1000, source)
        self._has_news, self._has_own_chip = True, source == CHIP

    def _set(self, utc_ms: int, set_at: int, source: str) -> None:
        is_news, step_ms = self._differs(utc_ms), utc_ms - self._utc_ms
        if is_news:
            step_s = step_ms // 1000 if self.set_at else 0
            self.node.events("clock_set", source=source, utc=utc_ms // 1000, step_s=step_s)
        if self.doubt and (source in (OWNER, self.doubt[0]) or abs(step_ms) > 1000 * JUMP_S):
            self.doubt = None  # its source's next reading shows whether that still disagrees
        self.stepped_ms += step_ms
        self._utc_ms, self.set_at, self.source = utc_ms, set_at, source
