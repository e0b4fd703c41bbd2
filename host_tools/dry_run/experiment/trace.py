"""What the world has seen of a job, and how much of each thing that amounts to."""

from bisect import bisect_right
from collections import Counter, defaultdict
from dataclasses import dataclass, field
from enum import Enum
from itertools import accumulate, groupby, pairwise
from typing import NamedTuple

from host_tools.dry_run.app_code import Place

EARLY_S = 3600  # What an undisturbed job would do within that time is no repetition.
SHORTEST_S = 0.001  # of a pulse, such as a stepper's


class Kind(Enum):
    """The last three are actions, which are counted. The others have levels, which are timed."""

    GUARDED, PIN, PWM, SERVO, PORT, REMOTE, KEY, COUNTER, MESSAGE = range(9)


class Subject(NamedTuple):
    kind: Kind
    name: str  # such as "pin 26"
    part: object = None  # a port's register, or a receiver's switch or path

    @property
    def is_action(self) -> bool:
        return self.kind in (Kind.KEY, Kind.COUNTER, Kind.MESSAGE)


class Event(NamedTuple):
    """value: a level, or None without power. Actions with equal values are the same one.

    stack: the app's lines that have led to it, from the innermost; empty if the job didn't.
    """

    at_s: float
    value: object
    stack: tuple[Place, ...] = ()


class Pulse(NamedTuple):
    """An action, or a time for which a thing is on."""

    start: Event
    end_s: float
    is_whole: bool = True  # whether the play has seen its end
    held_s: float = 0  # the longest time at one level

    @property
    def length_s(self) -> float:
        return self.end_s - self.start.at_s

    def overlaps(self, other: "Pulse") -> bool:
        return max(self.start.at_s, other.start.at_s) <= min(self.end_s, other.end_s)


@dataclass
class Trace:
    """is_finished: nothing would follow after `end_s`. before: the levels at the job's start.

    unchanged: where the job has first set a pin to the level that it had. transfers: by SPI.
    lingering: where something was switched on that is on at any time after the job's end.
    """

    events: dict[Subject, list[Event]] = field(default_factory=lambda: defaultdict(list))
    before: dict[Subject, object] = field(default_factory=dict)
    unchanged: dict[Subject, tuple[Place, ...]] = field(default_factory=dict)
    transfers: set[Event] = field(default_factory=set)
    lingering: dict[Subject, Event] = field(default_factory=dict)
    end_s: float = 0
    is_finished: bool = False
    has_expiring_key: bool = False

    def subjects(self) -> list[Subject]:
        return [one for one, events in self.events.items() if any(e.stack for e in events)]

    def rest(self, subject: Subject) -> object:
        """The level at which that is off: the one that the job has found, or else keeps longest."""
        if subject.kind in (Kind.GUARDED, Kind.PWM):
            return 0
        if subject.kind is Kind.PIN and subject in self.before:
            return self.before[subject]
        held: Counter[object] = Counter()
        for event, following in self._holds(subject):
            held[event.value] += round(1000 * (following.at_s - event.at_s))
        is_switched_once = subject.kind is Kind.PIN and len(+held) < 2
        return 0 if is_switched_once or not held else held.most_common(1)[0][0]

    def pulses(self, subject: Subject, usual: "Trace | None" = None) -> list[Pulse]:
        """usual: says at which level it is off, if this trace doesn't."""
        if subject.is_action:
            first: dict[object, Pulse] = {}
            for event in self.events[subject]:
                first.setdefault(event.value, Pulse(event, event.at_s))
            return [*first.values()]
        off, pulses = ((usual or self).rest(subject), None), []
        for is_off, group in groupby(self._holds(subject), lambda hold: hold[0].value in off):
            if not is_off and (holds := [*group]):
                end, held_s = holds[-1][1], max(b.at_s - a.at_s for a, b in holds)
                pulses.append(Pulse(holds[0][0], end.at_s, end.value is not ..., held_s))
        return pulses

    def _holds(self, subject: Subject) -> "pairwise[tuple[Event, Event]]":
        return pairwise([*self.events[subject], Event(self.end_s, ...)])


class Amount:
    """How often an action has happened up to a time, or for how many seconds a thing was on."""

    def __init__(self, subject: Subject, pulses: list[Pulse]) -> None:
        self.pulses = pulses
        self._starts = [pulse.start.at_s for pulse in pulses]
        least = 1 if subject.is_action else SHORTEST_S
        self._sums = [*accumulate(max(least, pulse.length_s) for pulse in pulses)]

    def at(self, at_s: float) -> float:
        last = bisect_right(self._starts, at_s) - 1
        return self._sums[last] - max(0, self.pulses[last].end_s - at_s) if last >= 0 else 0
