"""A board's one radio, and the access points that it may join, on a virtual clock.

A failed scan takes 2.4 s, in which 18 % of the frames on a channel arrive. A lost access point is
noticed after 6 to 22 s. A failed scan leaves the radio on another channel, which no emulated chip
did.
"""

from dataclasses import dataclass

SCAN_MS = 2400
HEARD_IN_SCAN = 18  # per cent
ADDRESS_MS = 400  # to associate, and for DHCP
BEACON_TIMEOUT_MS = 6000, 22_000  # emulated chips that get frames by ESP-NOW took so long
LAST_CHANNEL = 13
LEFT, BEACON_TIMEOUT, NO_AP_FOUND = 8, 200, 201  # ESP-IDF's reasons


@dataclass(eq=False)
class AccessPoint:
    """isolates: its stations can't reach each other."""

    channel: int
    is_on: bool = True
    isolates: bool = False


class Station:
    """in_range: the access points that it hears, the strongest first.

    channel: that it is on. point: the access point that it believes to have joined. reason: of the
    last failure. is_jammed: ESP-NOW can't send until a reset. is_deaf: UDP doesn't pass until it
    joins again.
    """

    def __init__(self, timeline, in_range, dice):
        self._patience_ms = dice.draw(*BEACON_TIMEOUT_MS)
        self.in_range = list(in_range)
        self._timeline = timeline
        self._turn = 0
        self.reset()

    def reset(self):
        """Its board starts."""
        self.channel = 1
        self.is_jammed = False
        self._end(0)

    def _end(self, reason):
        self._turn += 1
        self.point = None
        self.is_scanning = self.is_joining = self.is_deaf = False
        self.reason = reason

    def _after(self, ms, step, *arguments):
        turn = self._turn
        self._timeline.at(self._timeline.now + ms, lambda: turn == self._turn and step(*arguments))

    def _hears(self, point):
        return point.is_on and point in self.in_range and point.channel == self.channel

    def connect(self):
        """Whether an attempt has begun."""
        if self.is_joining or self.point:
            return False
        self.is_scanning = self.is_joining = True
        self._after(SCAN_MS, self._end_scan)
        return True

    def _end_scan(self):
        point = next((point for point in self.in_range if point.is_on), None)
        self.is_scanning = False
        self.channel = point.channel if point else LAST_CHANNEL
        if point:
            self._after(ADDRESS_MS, self._join, point)
        else:
            self._end(NO_AP_FOUND)

    def _join(self, point):
        self._end(0)
        self.point = point
        self._watch(0)

    def _watch(self, silent_ms):
        silent_ms = 0 if self._hears(self.point) else silent_ms + 500
        if silent_ms > self._patience_ms:
            self._end(BEACON_TIMEOUT)
        else:
            self._after(500, self._watch, silent_ms)

    def disconnect(self):
        if self.is_joining or self.point:
            self._end(LEFT)

    def lose_link(self):
        self._end(BEACON_TIMEOUT)

    def tune(self, channel):
        """Whether it was free to."""
        if self.is_joining or self.point:
            return False
        self.channel = channel
        return True

    @property
    def is_online(self):
        return self.point is not None and self._hears(self.point) and not self.is_deaf

    def reaches(self, other, dice):
        """Whether a frame of ESP-NOW gets there."""
        for station in (self, other):
            if station.is_scanning and dice.below(100) >= HEARD_IN_SCAN:
                return False
        return self.channel == other.channel or self.is_scanning or other.is_scanning

    def routes_to(self, other):
        """Whether a UDP datagram gets there."""
        return self.is_online and other.is_online and not self.point.isolates
