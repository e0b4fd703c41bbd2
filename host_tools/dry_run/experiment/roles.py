"""Tells loads and orders from signals and reports, by how an undisturbed job treats them."""

from collections.abc import Collection, Set
from itertools import pairwise
from statistics import median

from host_tools.dry_run.app_code import Place
from host_tools.dry_run.experiment.player import Job, Play
from host_tools.dry_run.experiment.trace import EARLY_S, Event, Kind, Pulse, Subject, Trace

SIGNAL_S = 1  # A buzzer or a blinking LED keeps no level for longer.
STEPS, STEP_S = 50, 0.02  # So many pulses that are shorter turn a motor.
BUS_CHANGES = 4  # in one instant; two are enough in a driver


class Roles:
    """exempt: the subjects that are known to be harmless. own: the files that aren't drivers."""

    def __init__(
        self, job: Job, plays: Collection[Play], exempt: Set[Subject], own: Set[str], led: Subject
    ) -> None:
        self._job, self._exempt, self._own, self._led = job, exempt, own, led
        self._guarded = [
            pulse
            for play in plays
            for subject in play.trace.subjects()
            if subject.kind is Kind.GUARDED
            for pulse in play.trace.pulses(subject)
        ]

    def compared(self, play: Play) -> list[Subject]:
        return [one for one in play.trace.subjects() if self._matters(one, play)]

    def _matters(self, subject: Subject, play: Play) -> bool:
        events = play.trace.events[subject]
        match subject.kind:
            case _ if self._exempt & {subject, subject._replace(register=None)}:
                return False
            case Kind.KEY:  # That is where a lasting job keeps its state.
                return self._job.is_run
            case Kind.MESSAGE:
                return self._is_order(events, play)
            case Kind.REMOTE:  # No board sends the "off" of a run that is cut.
                is_cut = self._job.is_run and not self._job.is_resumed
                return is_cut and not self._guarded and len({one.value for one in events}) == 2
            case Kind.PIN | Kind.PORT:
                return not self._is_of_bus(events, play.trace)
        return True

    def _is_order(self, events: list[Event], play: Play) -> bool:
        """Frequent messages report a state, and one at a lasting job's start announces it."""
        gaps = [b.at_s - a.at_s for a, b in pairwise(events) if b.at_s > a.at_s + SIGNAL_S]
        if self._job.is_run:
            return not gaps
        first = next(iter(play.waits.values()), None)
        is_greeting = not gaps and first and first.stack and events[0].at_s <= first.moment.utc
        return min(gaps, default=EARLY_S + 1) > EARLY_S and not is_greeting

    def _is_of_bus(self, events: list[Event], trace: Trace) -> bool:
        """Its data line may end at any level. The call that changes it has a clock's changes."""
        calls = {_call(event) for event in events}
        for other in trace.events.values():
            is_driver = (
                any(place.path not in self._own for place in other[0].stack[:1]) if other else 0
            )
            later = other[1 if is_driver else BUS_CHANGES - 1 :]
            bursts = {_call(a) for a, b in zip(other, later, strict=False) if a.at_s == b.at_s}
            if bursts & calls:
                return True
        return False

    def is_load(self, subject: Subject, pulses: list[Pulse], is_left_on: bool) -> bool:
        """Otherwise it may be a signal, or a guarded output may switch its supply."""
        if subject.kind is Kind.GUARDED or subject.is_action:
            return True
        holds = [one.held_s for one in pulses if one.is_whole] or [one.held_s for one in pulses]
        is_motion = subject.kind is Kind.SERVO or len(holds) >= STEPS and max(holds) < STEP_S
        if is_motion and not is_left_on:
            return True
        if subject == self._led or median(holds or [0]) <= SIGNAL_S:
            return False
        alone = (one for one in pulses if not any(map(one.overlaps, self._guarded)))
        return not self._guarded or any(pulse.is_whole for pulse in alone)


def _call(event: Event) -> tuple[float, tuple[Place, ...]]:
    return event.at_s, event.stack[1:]
