"""Compares a job's undisturbed plays with its interrupted ones, and finds what differs."""

import math
import re
from collections.abc import Iterable, Iterator

from host_tools.dry_run.app_code import Place
from host_tools.dry_run.experiment.player import TAKEOVER_S, Inputs, Job, Moment, Play, Wait
from host_tools.dry_run.experiment.report import Report
from host_tools.dry_run.experiment.roles import Roles
from host_tools.dry_run.experiment.stage import Stage
from host_tools.dry_run.experiment.trace import EARLY_S, Amount, Event, Kind, Pulse, Subject, Trace
from host_tools.dry_run.findings import Findings
from host_tools.toolchain.apps.app_folder import APPS

HARMLESS = re.compile(r"#.*takeover: *harmless", re.IGNORECASE)
INPUTS = Inputs(0.5, None), Inputs(0.95, 1), Inputs(0.05, 0)
FASTER, MAX_PULSES = 50, 2500  # A meter may count hundreds for each litre.
MORE = 1.25  # times the undisturbed amount is a repetition,
SLACK_S, SLACK_ROUNDS = 0.1, 3  # beyond these. A loop sees its sensor a few rounds late.
LONG_ROUNDS = 8000  # to see whether a loop with short sleeps comes round within EARLY_S
BOOKING_S = 1  # between a write and the pulse that it books


class Comparison:
    """led: the pin of the board's own LED."""

    def __init__(self, stage: Stage, findings: Findings, led: int | None) -> None:
        self._stage, self._findings, self._led = stage, findings, Subject(Kind.PIN, f"pin {led}")
        self._marked = {
            Place(path, number)
            for path in stage.code.trees
            if (file := stage.files / APPS / path).exists()
            for number, line in enumerate(file.read_text("latin-1").split("\n"), 1)
            if HARMLESS.search(line)
        }

    def examine(self, name: str, others: Iterable[str]) -> bool:
        """Return whether the job could be played. It may need what one of the others stores."""
        for start, ending in self._starts(others):
            self._stage.start, self._ending = start, ending
            self._plays: dict[Inputs, Play] = {}
            if not (job := self._play_undisturbed(name)):
                return False
            if job.is_run or any(play.trace.subjects() for play in self._plays.values()):
                break
        assert job
        self._job, plays = job, self._plays.values()
        exempt = self._stage.buses | {
            subject
            for play in plays
            for subject, events in play.trace.events.items()
            if any(self._marked.intersection(event.stack) for event in events)
        }
        self._roles = Roles(job, plays, exempt, self._led)
        self._report = Report(self._findings, self._stage.code, job, plays)
        self._left_on, self._repeated = set[Subject](), set[Subject]()  # Each is told once.
        for inputs, play in self._plays.items():
            subjects = self._roles.compared(play)
            waits = (play.last_waits if play.trace.is_finished else play.waits).values()
            for wait in waits:
                self._cut_off(inputs, wait, [one for one in subjects if one in wait.sizes])
                self._leave_tasks(inputs, wait)
            if self._ending and play is next(iter(plays)):
                self._leave_store(inputs, subjects, self._ending)
            if "create_task" in self._stage.code.mentioned and not job.is_run:
                self._leave_own_tasks(inputs, subjects)
            if job.is_run and not job.is_resumed and (latch := self._roles.latch(play)):
                self._report.left_open(*latch)
            for wait in reversed(waits):  # The later ones repeat more.
                if job.is_resumed and wait.stack or not job.is_run:
                    self._take_over(inputs, wait, [one for one in subjects if one in wait.sizes])
        self._report.untried(self._marked)
        return True

    def _starts(self, others: Iterable[str]) -> Iterator[tuple[Moment, Moment | None]]:
        """An empty store, and then those that these jobs have at their first and last waits.

        One that a cut run would leave for good comes with the store at that run's usual end.
        """
        yield (blank := self._stage.blank), None
        for name in others:
            self._stage.start = blank
            job, play = self._stage.play(name, INPUTS[0])
            stores = [blank._replace(logs=wait.moment.logs) for wait in play.waits.values()]
            is_left = job and job.is_run and not (job.is_resumed or play.trace.has_expiring_key)
            if stores[1:]:
                yield stores[0], stores[-1] if is_left and play.trace.is_finished else None
            if stores:
                yield stores[-1], None

    def _play_undisturbed(self, name: str) -> Job | None:
        """Keep the plays that differ."""
        found, seen, pending = None, set(), [*INPUTS]
        while pending:
            job, play = self._stage.play(name, inputs := pending.pop(0))
            if not job:
                break
            found, course = job, (*play.waits, play.trace.is_finished, inputs.pulses)
            if course not in seen:
                seen.add(course)
                self._plays[inputs] = play
                if job.is_resumed and play.has_handlers and not play.trace.is_finished:
                    faster = inputs._replace(pulses=FASTER * inputs.pulses)
                    pending += [faster] * (faster.pulses <= MAX_PULSES)
            if not play.has_inputs:
                break
        return found

    # An outage: the board runs on, and its pins keep their levels.

    def _cut_off(self, inputs: Inputs, wait: Wait, subjects: list[Subject]) -> None:
        usual, after = self._plays[inputs].trace, None
        for subject in subjects:
            if self._can_stay_on(subject) and (pulse := _pulse_at(usual, subject, wait)):
                after = after or self._stage.play(self._job.name, inputs, cut_at=wait.number)[1]
                if not all(one.is_whole for one in after.trace.pulses(subject, usual)):
                    self._left_on.add(subject)
                    is_load = self._roles.is_load(subject, usual.pulses(subject), True)
                    self._report.left_on(subject, wait, pulse, usual.rest(subject), is_load)

    def _leave_tasks(self, inputs: Inputs, wait: Wait) -> None:
        """A run may switch a load by a variable or a key, which other code follows."""
        usual = self._plays[inputs].trace
        others = {one for one in usual.before if one.kind in (Kind.PIN, Kind.PWM)}
        others -= {*usual.subjects(), *usual.lingering, *self._left_on}
        if others and usual.is_finished and self._job.is_run and wait.stack:
            after = self._stage.play(self._job.name, inputs, cut_at=wait.number)[1].trace
            for subject, event in after.lingering.items():
                if subject in others and not self._marked.intersection(event.stack):
                    self._left_on.add(subject)
                    is_load = self._roles.is_load(subject, [Pulse(event, 0, False, math.inf)], True)
                    self._report.left_to_task(subject, wait, event, is_load)

    def _leave_own_tasks(self, inputs: Inputs, subjects: list[Subject]) -> None:
        """The tasks that a job starts aren't cancelled with it."""
        usual = self._plays[inputs].trace
        if subjects := [one for one in subjects if one.kind is not Kind.GUARDED]:
            after = self._stage.play(self._job.name, inputs, cut_at=0)[1]
            for subject in {*subjects} - self._left_on:
                pulses = (one for one in after.trace.pulses(subject, usual) if one.start.stack)
                if len(late := [one for one in pulses if one.start.at_s > after.returned_s]) > 1:
                    self._left_on.add(subject)
                    is_load = self._roles.is_load(subject, late, False)
                    self._report.outlived(subject, late[0].start, is_load)

    def _leave_store(self, inputs: Inputs, subjects: list[Subject], ending: Moment) -> None:
        """A run may switch a load by a key, which this job follows."""
        stage, name, start = self._stage, self._job.name, self._stage.start
        left = stage.play(name, inputs, rounds=LONG_ROUNDS, until_s=start.utc + EARLY_S)[1].trace
        stage.start = ending
        usual, stage.start = stage.play(name, inputs)[1].trace, start
        for subject in {*subjects} - {*usual.subjects(), *self._left_on}:
            if (pulses := left.pulses(subject)) and not pulses[0].is_whole:
                self._left_on.add(subject)
                is_load = self._roles.is_load(subject, pulses, True)
                self._report.left_in_store(subject, pulses[0].start, is_load)

    def _can_stay_on(self, subject: Subject) -> bool:
        if subject.kind is Kind.GUARDED or subject.is_action or subject in self._left_on:
            return False
        # The next board can switch a remote device off, if it goes on with the job.
        return subject.kind is not Kind.REMOTE or self._job.is_run and not self._job.is_resumed

    # A takeover: another board starts with nothing but the store.

    def _take_over(self, inputs: Inputs, wait: Wait, subjects: list[Subject]) -> None:
        usual, name = self._plays[inputs].trace, self._job.name
        subjects = [one for one in subjects if self._can_repeat(one, usual, wait)]
        is_step = bool(wait.moment.progress and wait.moment.progress.left_s)
        may_skip = is_step and "done_s" in self._stage.code.mentioned
        if not (subjects or may_skip):
            return
        until_s = wait.moment.utc + EARLY_S if usual.is_finished else usual.end_s
        until_s = math.inf if self._job.is_run else until_s
        taken = self._stage.play(name, inputs, wait.moment, until_s=until_s)[1]
        if may_skip and taken.trace.is_finished and wait.stack[0] not in taken.reached:
            self._report.skipped_step(wait)
        both, longer = Trace(end_s=taken.trace.end_s), usual
        for subject in subjects:
            both.events[subject] = [
                *usual.events[subject][: wait.sizes[subject]],
                *[Event(wait.moment.utc - TAKEOVER_S, None)] * (not subject.is_action),
                *taken.trace.events[subject],
            ]
            seen = Amount(subject, both.pulses(subject, usual))
            excess = self._excess(subject, wait, longer, seen)
            if excess and not _reaches(longer, until_s := excess.end_s + EARLY_S):
                _, again = self._stage.play(name, inputs, rounds=LONG_ROUNDS, until_s=until_s)
                longer = again.trace
                excess = self._excess(subject, wait, longer, seen)
            if excess:
                # A job may rightly give up on a device that is silent here.
                is_sure = _reaches(longer, until_s) and bool(wait.stack or not taken.was_silent)
                self._tell(subject, inputs, wait, longer, seen, excess, is_sure)

    def _can_repeat(self, subject: Subject, usual: Trace, wait: Wait) -> bool:
        pulse = _pulse_at(usual, subject, wait)
        if subject in self._repeated or not any(one.is_whole for one in usual.pulses(subject)):
            return False
        if self._job.is_run:
            return subject.kind is not Kind.GUARDED or wait.number >= SLACK_ROUNDS
        # A job that has booked a pulse in the store decides itself what a takeover does about it.
        writes = (e for one in wait.sizes if one.kind is Kind.KEY for e in usual.events[one])
        return not (pulse and any(0 <= pulse.start.at_s - one.at_s < BOOKING_S for one in writes))

    def _excess(self, subject: Subject, wait: Wait, usual: Trace, seen: Amount) -> Pulse | None:
        """The first pulse that the undisturbed job wouldn't have had an hour later either."""
        expected = Amount(subject, usual.pulses(subject))
        is_stepped = self._job.is_run and subject.kind is Kind.GUARDED
        slack = 0 if subject.is_action else SLACK_S + SLACK_ROUNDS * wait.length_s * is_stepped
        for pulse in seen.pulses:
            end_s = pulse.end_s if usual.is_finished else min(pulse.end_s, usual.end_s)
            if seen.at(end_s) > MORE * expected.at(end_s + EARLY_S) + slack:
                return pulse._replace(end_s=end_s)
        return None

    def _tell(
        self, subject: Subject, inputs: Inputs, wait: Wait, usual: Trace, seen: Amount,
        excess: Pulse, is_sure: bool,
    ) -> None:  # fmt: skip
        is_run, pulses = self._job.is_run, usual.pulses(subject)
        end_s = math.inf if is_run and usual.is_finished else excess.end_s
        amounts = Amount(subject, pulses).at(end_s + EARLY_S), seen.at(end_s)
        waits = self._plays[inputs].waits.values()
        steps = [one for one in waits if one.moment.progress and one.moment.progress.steps]
        is_first = not steps or steps[0].sizes.get(subject) == len(usual.events[subject])
        event = pulses[0].start if is_run or not excess.start.stack else excess.start
        is_certain = is_sure and self._roles.is_load(subject, pulses, False)
        self._repeated.add(subject)
        self._report.repeated(subject, wait, event, amounts, is_first, is_certain)


def _pulse_at(trace: Trace, subject: Subject, wait: Wait) -> Pulse | None:
    event = trace.events[subject][wait.sizes[subject] - 1]
    if subject.is_action or event.value in (trace.rest(subject), None):
        return None
    return [one for one in trace.pulses(subject) if one.start.at_s <= event.at_s][-1]


def _reaches(trace: Trace, at_s: float) -> bool:
    return trace.is_finished or trace.end_s >= at_s
