"""The time of day, in Unix seconds, which boards pass to each other through the key `_clock`.

A board counts it from its ticks and corrects it by its sources (readings.py). Locks never use it.

The key's value is the JSON list [state, utc, set_at, source]. A stored time is right only at the
moment of its write, and both writes and reads can be delayed, so it is passed on in two steps:

1. A board writes its time as OFFERED. The others note when that appears between two of their reads.
2. If that write was prompt, the board changes it to CONFIRMED, and the others adopt the time.

So a value from an old log or a backup sets no clock. A board that lacks the time, or has missed an
offer, writes ASKED. While no board knows the time, nothing more is written.
"""

import json

from raft import requests
from raft.app.daytime.timekeeper import CHIP, OWNER, STOPPED, Timekeeper
from raft.app.daytime.timetable import local_time
from raft.interpreter import sleep_ms, ticks_diff, ticks_ms
from raft.requests import ClusterError

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Any

KEY = b"_clock"
SIZE = 48  # fixed, because a full store refuses a value that grows
ASKED, OFFERED, CONFIRMED = 0, 1, 2

POLL_MS = 1000
PROMPT_MS = 1000  # for the write of an offer
GAP_MS = 2500  # between the two reads around it, at most
CONFIRM_MS = 3000  # after the offer
STALE_POLLS = 6  # until an offer is abandoned, or a board with an older time answers
ASK_POLLS = 15  # between two requests of a board
SETTLE_POLLS = 8  # until a request counts as unanswered


def clock_of(node):
    """The node's clock, which starts at the first call: see `start` in config.py."""
    node.time_of_day = node.time_of_day or Clock(node)
    return node.time_of_day


def packed(state: int, utc: int, set_at: int, source: str) -> bytes:
    text = json.dumps([state, utc, set_at, source])
    return (text + " " * (SIZE - len(text))).encode()


def unpacked(value) -> list:
    """[state, utc, set_at, source]. The state is None if the value is absent or malformed."""
    try:
        fields = json.loads(value)
        if len(value) <= SIZE and list(map(type, fields)) == [int, int, int, str]:
            return fields
    except (TypeError, ValueError, RuntimeError):
        pass
    return [None, 0, 0, ""]


class Clock(Timekeeper):
    """zone: see timetable.py."""

    _is_first = False  # whether the last read has shown that no board has ever had the time

    def __init__(self, node) -> None:
        super().__init__(node)
        config = node.clock_config
        self.zone = config.get("zone")
        self._offer: tuple | None = None  # (its utc, the time in ms, the ticks then)
        self._value: bytes | None = None
        self._read_at: Any = None  # ticks
        self._same_polls = self._ask_in = 0
        node.about["clock"] = None
        node.beside("clock", self._share)
        if "server" in config:
            from raft.app.daytime.sntp import keep_time

            node.beside("sntp", keep_time, self, *config["server"])

    def in_zone(self):
        """See `Node.local_time`."""
        utc = self.utc()
        return utc and local_time(self.zone, utc)

    def correct(self, utc_ms: int, source: str) -> bool:
        """Take a reading of one of this board's sources. Returns whether it is believed."""
        from raft.app.daytime.readings import settle, take_reading

        is_believed = take_reading(self, utc_ms, source)
        if is_believed and self._is_first and not self.is_settled:
            settle(self, 0)
        return is_believed

    def adopt(self, utc_ms: int, set_at: int, source: str) -> None:
        """Take a time that the cluster has had. A provisional one then counts as a reading."""
        self.seconds()
        own_ms, own = self.utc_ms, not self.is_settled and self.source
        self.step_to(utc_ms, set_at, source)
        self.is_settled, self.has_news = True, False
        if own and own != STOPPED:
            from raft.app.daytime.readings import weigh

            self.doubt = None
            weigh(self, own_ms, own, False)

    def pass_unticked(self, ms: int) -> None:
        """For a simulation: that much time has passed, though the ticks haven't moved."""
        self.utc_ms += ms
        if self._offer:
            self._offer = self._offer[0], self._offer[1] + ms, self._offer[2]

    async def _share(self) -> None:
        while True:
            try:
                await self._act(*await self._read())
            except ClusterError:
                self._read_at = self._offer = None
                self._is_first = False
            await self._pause()

    async def _pause(self) -> None:
        about, utc = self.node.about, self.seconds() and self.utc()
        about["clock"] = [utc, self.set_at, self.source] if utc and self.is_settled else None
        about.pop("doubted", None)
        if self.doubt:
            about["doubted"] = self.doubt
        await sleep_ms(POLL_MS)

    async def _read(self) -> tuple:
        """Follow the key, and return its state and `set_at`."""
        before, self._read_at = self._read_at, ticks_ms()
        value = requests.get_answer(await self.node.client().query(requests.get_query(KEY)))
        state, utc, set_at, source = unpacked(value)
        self._same_polls = min(self._same_polls + 1, SETTLE_POLLS)
        if value != self._value:
            now, offer = ticks_ms(), self._offer
            self._value, self._same_polls, self._offer = value, 0, None
            if state == OFFERED and before is not None and ticks_diff(now, before) < GAP_MS:
                # The middle of its second, and of the time between the reads
                self._offer = utc, 1000 * utc + 500 + ticks_diff(now, before) // 2, now
            elif state == CONFIRMED and offer and offer[0] == utc:
                utc_ms = offer[1] + ticks_diff(now, offer[2])
                # News that this board has yet to offer yields to the owner, and a chip's to SNTP.
                # A computer only answers requests, so its offer may just have crossed the news.
                is_outranked = source == OWNER or self.source == CHIP and source == "sntp"
                self.has_news &= self.is_settled and self.differs(utc_ms) and not is_outranked
                is_known = self.is_settled and (set_at, source) == (self.set_at, self.source)
                if not (self.has_news or is_known and not self.differs(utc_ms)):
                    self.adopt(utc_ms, set_at, source)
        return state, set_at

    async def _act(self, state, set_at: int) -> None:
        self._is_first = not set_at
        is_unanswered = self._is_first or state == ASKED and self._same_polls == SETTLE_POLLS
        if self.set_at and not self.is_settled and is_unanswered:
            from raft.app.daytime.readings import settle

            settle(self, set_at)
        is_current = self.is_settled and set_at == self.set_at
        is_stale = self._same_polls >= STALE_POLLS
        self._ask_in -= self._ask_in > 0
        if state == OFFERED and not is_stale:
            return
        if self.is_settled and (self.has_news or state == ASKED and (is_current or is_stale)):
            await self._publish()
        elif state != ASKED and not is_current and not self._ask_in:
            self._ask_in = ASK_POLLS  # also if the write is refused
            if not await self._swap(packed(ASKED, 0, set_at, "")):
                self._ask_in = 0

    async def _publish(self) -> None:
        began, fields = ticks_ms(), (self.seconds(), self.set_at, self.source)
        if await self._swap(packed(OFFERED, *fields)) and ticks_diff(ticks_ms(), began) < PROMPT_MS:
            for _ in range(CONFIRM_MS // POLL_MS):
                await self._pause()
            # A time that was corrected meanwhile is offered again.
            if fields[1] == self.set_at and await self._swap(packed(CONFIRMED, *fields)):
                self.has_news = fields[1] != self.set_at

    async def _swap(self, new: bytes) -> bool:
        began = ticks_ms()
        if await self.node.client().command(requests.cas(KEY, self._value, new)) != b"\1":
            return False
        self._value, self._read_at, self._same_polls, self._offer = new, began, 0, None
        return True
