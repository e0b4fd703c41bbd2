"""A sensor's value that all boards share (manual/readings.md).

The key `readings/NAME` expires with its value. It holds the JSON list [number, board, nonce, the
value's age in seconds when it was written]. The cluster's time stands still in an outage, so each
board also dates the value by its own clock.

A declaration is the row (name, unit, min, max, max_age_s). Each board's rows are in pages at
`_readings/BOARD/PAGE`, like those of settings (rules.py).
"""

import json

from raft import requests
from raft.interpreter import IS_CLIENT, draw, sleep_ms
from raft.requests import ClusterError

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Awaitable

    from raft.program import Node

PREFIX = b"readings/"
PAGES = b"_readings/"
NAME, UNIT, MIN, MAX, MAX_AGE_S = 0, 1, 2, 3, 4

LIMIT = 10**9  # of a value without MIN or MAX
WRITES = 4  # in `max_age_s`
MAX_INTERVAL_MS = 30000  # A board that has started has no value until the next write.
POLL_MS = 500
WRITE_MS = 6000  # that a value may have aged besides: by rounding, and within a write's timeout
RETRY_MS, REVIEW_MS = 3000, 60000  # The declarations may have been deleted since.
MAX_MISSING = 3  # that a status names
NEVER_MS = -(1 << 29)


def declare_reading(node: "Node", *arguments: "str | float | None") -> "Reading":
    """arguments: see `reading_form.checked_row`. Raises ValueError."""
    from raft.settings.reading_form import checked_row, known_reading

    row = checked_row(*arguments)  # type: ignore[arg-type]
    reading = known_reading(node, row)
    if not reading:
        if not node.readings:
            node.beside("readings", _follow, node)
            node.beside("readings", _keep_published, node)
        reading = Reading(node, row)
        node.readings += (reading,)
        node.beside("readings", reading.share)
    return reading


def fits(row: tuple, value: object) -> bool:
    low, high = -LIMIT if row[MIN] is None else row[MIN], LIMIT if row[MAX] is None else row[MAX]
    return isinstance(value, (int, float)) and low <= value <= high


def sample_in(row: tuple, stored: "bytes | None") -> tuple:
    """(number, board, age in seconds) of a stored value. The number is None if it has none."""
    try:
        number, board, _, age_s = json.loads(stored)  # type: ignore[type-var, unused-ignore]
        if fits(row, number) and type(board) is type(age_s) is int and age_s >= 0:
            return number, board, age_s
    except (TypeError, ValueError, RuntimeError):
        pass
    return None, 0, 0


class Reading:
    """See `Node.reading`. row: its declaration. Times are this board's uptimes."""

    _stored = _number = _reported = None
    _board = _age_s = _seen_ms = 0  # of the stored value; the last is when it arrived here
    # When the stored value was measured at the earliest, and when the copy was last known current
    _measured_ms = _current_ms = _written_ms = NEVER_MS

    def __init__(self, node: "Node", row: tuple) -> None:
        self._node = node
        self.row = row
        if IS_CLIENT:
            node.follow(PREFIX)

    @property
    def value(self) -> "float | None":
        """The latest number of any board; None if there is none, or if it may be too old."""
        age_ms = self._age_ms(self._measured_ms) + WRITE_MS
        return self._number if age_ms < 1000 * self.row[MAX_AGE_S] else None

    def report(self, value: "float | None") -> None:
        """Share that number soon, if the declaration allows it. This neither waits nor raises."""
        if fits(self.row, value):
            # The addition turns True into 1.
            self._reported = value + 0, self._node.events.uptime()  # type: ignore[operator]

    def refresh(self) -> None:
        """Call it every POLL_MS. A new value was written after the copy was last current."""
        node = self._node
        if IS_CLIENT or node.compaction.restored:
            stored = requests.own_value(node, PREFIX + self.row[NAME].encode())
            if stored != self._stored:
                self._number, self._board, self._age_s = sample_in(self.row, stored)
                self._stored, self._measured_ms = stored, self._current_ms - 1000 * self._age_s
                self._seen_ms = node.events.uptime()
            self._current_ms = node.events.uptime() - node.stale_ms()

    async def share(self) -> None:
        """The task that writes this board's latest report, and repeats it while it is current."""
        interval_ms = min(1000 * self.row[MAX_AGE_S] // WRITES, MAX_INTERVAL_MS)
        while True:
            await sleep_ms(POLL_MS)
            is_due = self._age_ms(self._written_ms) >= interval_ms
            if is_due and self._reported and self._board not in (0, self._node.id):
                is_due = self._take_over(self._reported[1], 2 * interval_ms)
            # Without a leader, the write could wait until its value is old.
            if self._reported and is_due and self._age_ms(self._current_ms) < 2 * interval_ms:
                await self._write(*self._reported)

    def _take_over(self, reported_ms: int, overdue_ms: int) -> bool:
        """Whether to replace another board's value: by a newer report, or else by a repeat."""
        if reported_ms > self._seen_ms - 1000 * self._age_s:
            return self._age_ms(self._measured_ms) >= overdue_ms
        if self._age_ms(self._seen_ms) < overdue_ms:
            return False
        if self.value is not None:
            self._reported = self._number, self._measured_ms
        return True

    async def _write(self, number: float, reported_ms: int) -> None:
        node, age_s = self._node, self._age_ms(reported_ms) // 1000
        ttl_s = self.row[MAX_AGE_S] - age_s
        if ttl_s > 0:
            value = json.dumps([number, node.id, draw(100000, 999999), age_s]).encode()
            try:
                put = requests.put(PREFIX + self.row[NAME].encode(), value, ttl_s)
                await node.client().command(put)
            except ClusterError as e:  # The verdict shows it if that lasts.
                if e.is_outage:
                    return
            self._written_ms = node.events.uptime()

    def _age_ms(self, since_ms: int) -> int:
        return self._node.events.uptime() - since_ms


async def _follow(node: "Node") -> None:
    """Keeps the readings current, and names those without a value in the status."""
    while True:
        missing, bits = [], 0
        for number, reading in enumerate(node.readings):
            reading.refresh()
            if reading.value is None:
                missing.append(reading.row[NAME])
                bits |= 1 << number
        # A status has no room for all names, so it also has a bit for each declaration.
        node.about["readings"], node.about["no_values"] = missing[:MAX_MISSING], bits
        await sleep_ms(POLL_MS)


async def _keep_published(node: "Node") -> None:
    pause_ms = RETRY_MS
    while True:
        await sleep_ms(pause_ms)
        try:
            await _publish(node)
            pause_ms = REVIEW_MS
        except (ClusterError, MemoryError):  # The readings work without their declarations.
            pass


def _publish(node: "Node") -> "Awaitable[None]":
    from raft.settings.publish import write_pages

    return write_pages(node, PAGES, node.readings)
