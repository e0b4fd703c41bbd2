"""Tells loads and orders from signals and reports, by how an undisturbed job treats them."""

from collections.abc import Collection, Set
from itertools import pairwise
from statistics import median

from host_tools.dry_run.experiment.player import Job, Play
from host_tools.dry_run.experiment.trace import EARLY_S, Event, Kind, Pulse, Subject, Trace
from host_tools.dry_run.experiment.witness import DATA

SIGNAL_S = 1  # A buzzer or a blinking LED keeps no level for longer.
STEPS, STEP_S = 50, 0.02  # So many pulses that are shorter turn a motor.
LATCHED_S = 10  # between two such pulses, for which the first has probably left something on
BUS_CHANGES = 4  # in one instant


class Roles:
    """exempt: the subjects that are known to be harmless."""

    def __init__(
        self, job: Job, plays: Collection[Play], exempt: Set[Subject], led: Subject
    ) -> None:
        self._job, self._exempt, self._led = job, exempt, led
        subjects = (one for play in plays for one in play.trace.subjects())
        self._switched = {one for one in subjects if not one.is_action}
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
            case _ if self._exempt & {subject, subject._replace(part=DATA)}:
                return False
            case Kind.KEY:  # That is where a lasting job keeps its state.
                return self._job.is_run
            case Kind.MESSAGE:
                return self._is_order(events, play)
            case Kind.REMOTE:
                return len({event.value for event in events}) == 2
            case Kind.PORT:
                holds = [pulse.held_s for pulse in play.trace.pulses(subject)]
                return not _bursts(events) and max(holds, default=0) > SIGNAL_S
            case Kind.PIN:
                return not _is_of_bus(events, play.trace)
        return True

    def _is_order(self, events: list[Event], play: Play) -> bool:
        """Frequent messages report a state, and one at a lasting job's start announces it."""
        gaps = [b.at_s - a.at_s for a, b in pairwise(events) if b.at_s > a.at_s + SIGNAL_S]
        if self._job.is_run:
            return not gaps
        first = next(iter(play.waits.values()), None)
        is_greeting = not gaps and first and first.stack and events[0].at_s <= first.moment.utc
        return min(gaps, default=EARLY_S + 1) > EARLY_S and not is_greeting

    def latch(self, play: Play) -> tuple[Subject, Subject, Event] | None:
        """The outputs that set and reset a latching load, and the event that sets it."""
        coils = [one for one in self.compared(play) if one.kind is Kind.GUARDED]
        pulses = [(pulse, one) for one in coils for pulse in play.trace.pulses(one)]
        if len(coils) == len(pulses) == 2 and all(p.length_s <= SIGNAL_S for p, _ in pulses):
            (first, sets), (second, resets) = sorted(pulses, key=lambda one: one[0].end_s)
            if second.start.at_s - first.end_s > LATCHED_S:
                return sets, resets, first.start
        return None

    def is_load(self, subject: Subject, pulses: list[Pulse], is_left_on: bool) -> bool:
        """Otherwise it may be a signal, or a guarded output may switch its supply."""
        if subject.kind is Kind.GUARDED or subject.is_action:
            return True
        holds = [one.held_s for one in pulses if one.is_whole] or [one.held_s for one in pulses]
        is_motion = subject.kind is Kind.SERVO or len(holds) >= STEPS and max(holds) < STEP_S
        if is_motion and not is_left_on:
            return True
        is_signal = median(holds or [0]) <= SIGNAL_S and not self._is_purpose(subject, pulses)
        if subject == self._led or is_signal:
            return False
        # A plain pin needs no such supply, since it could be guarded itself.
        supplies = self._guarded * (subject.kind is not Kind.PIN)
        alone = (one for one in pulses if not any(map(one.overlaps, supplies)))
        return not self._guarded or any(pulse.is_whole for pulse in alone)

    def _is_purpose(self, subject: Subject, pulses: list[Pulse]) -> bool:
        """A signal comes often, or accompanies something else that the job switches."""
        is_rare = all(b.start.at_s - a.end_s > EARLY_S for a, b in pairwise(pulses))
        return is_rare and subject.kind is Kind.PIN and self._switched <= {subject, self._led}


def _is_of_bus(events: list[Event], trace: Trace) -> bool:
    """A data line may end at any level. The call that sets it also has a clock or a transfer."""
    pins = (each for one, each in trace.events.items() if one.kind is Kind.PIN)
    signs = [*trace.transfers, *(event for each in pins for event in _bursts(each))]
    calls = {(event.at_s, event.stack[-1:]) for event in signs if event.stack[1:]}
    return bool(_bursts(events)) or all((one.at_s, one.stack[-1:]) in calls for one in events)


def _bursts(events: list[Event]) -> list[Event]:
    return [a for a, b in zip(events, events[BUS_CHANGES - 1 :], strict=False) if a.at_s == b.at_s]
