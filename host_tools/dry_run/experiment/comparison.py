"""Compares a job's undisturbed plays with its interrupted ones, and says what differs."""

import ast
import math
import re
from collections.abc import Iterator

from host_tools.dry_run.app_code import Place, definition_of, is_library
from host_tools.dry_run.experiment.player import TAKEOVER_S, Inputs, Job, Play, Wait
from host_tools.dry_run.experiment.roles import Roles
from host_tools.dry_run.experiment.stage import Stage
from host_tools.dry_run.experiment.trace import EARLY_S, Amount, Event, Kind, Pulse, Subject, Trace
from host_tools.dry_run.findings import Findings
from host_tools.dry_run.process import UNLESS
from host_tools.text import times
from host_tools.toolchain.analysis.expressions import last_name
from host_tools.toolchain.apps.app_folder import APPS

HARMLESS = re.compile(r"#.*takeover: *harmless", re.IGNORECASE)
INPUTS = Inputs(0.5, None), Inputs(0.95, 1), Inputs(0.05, 0)
FAST_PULSES = 50  # in each round, for a meter that counts thousands
MORE = 1.25  # times the undisturbed amount is a repetition,
SLACK_S, SLACK_ROUNDS = 0.1, 3  # beyond these. A loop sees its sensor a few rounds late.
LONG_ROUNDS = 8000  # to see whether a loop with short sleeps comes round within EARLY_S
BOOKING_S = 1  # between a write and the pulse that it books

UNREACHED = "the dry run never came to this wait, so no takeover was tried here"
MOVES = "moves to another board"
GUARD = 'write `node.output({pin}, lock="{lock}")` in place of its Pin'
FINALLY = "set it back in `finally:`, and switch its supply by a node.output()"
RESUME = "give the schedule resume=True, and the device a time limit of its own"
SCHEDULE = 'write `@node.schedule("{name}", ...)`, whose runs start only once'
LOOP = SCHEDULE + ", or put lasting work in `while True:`"
ONCE = "do it only `if not run.done_s:`, or remove resume=True"
MEASURE = (
    "a loop that measures must keep its count in the store (`raftctl manual outputs "
    "a-loop-that-measures`), or remove resume=True"
)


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

    def examine(self, name: str) -> bool:
        """Return whether the job could be played."""
        self._plays: dict[Inputs, Play] = {}
        if not (job := self._play_undisturbed(name)):
            return False
        self._job, plays = job, self._plays.values()
        exempt = self._stage.buses | {
            subject
            for play in plays
            for subject, events in play.trace.events.items()
            if any(self._marked.intersection(event.stack) for event in events)
        }
        self._roles = Roles(job, plays, exempt, self._stage.code.own, self._led)
        self._left_on, self._repeated = set[Subject](), set[Subject]()  # Each is told once.
        for inputs, play in self._plays.items():
            subjects = self._roles.compared(play)
            waits = (play.last_waits if play.trace.is_finished else play.waits).values()
            for wait in waits:
                self._cut_off(inputs, wait, [one for one in subjects if one in wait.sizes])
            for wait in reversed(waits):  # The later ones repeat more.
                if job.is_resumed and wait.stack or not job.is_run:
                    self._take_over(inputs, wait, [one for one in subjects if one in wait.sizes])
        self._tell_unreached()
        return True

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
                    pending += [inputs._replace(pulses=FAST_PULSES)] * (inputs.pulses == 1)
            if not play.has_inputs:
                break
        return found

    # An outage: the board runs on, and its pins keep their levels.

    def _cut_off(self, inputs: Inputs, wait: Wait, subjects: list[Subject]) -> None:
        usual, after = self._plays[inputs].trace, None
        for subject in subjects:
            is_guarded = subject.kind is Kind.GUARDED or subject.is_action
            if not (is_guarded or subject in self._left_on):
                if pulse := _pulse_at(usual, subject, wait):
                    after = after or self._stage.play(self._job.name, inputs, cut_at=wait.number)[1]
                    if not all(one.is_whole for one in after.trace.pulses(subject, usual)):
                        self._tell_left_on(subject, wait, pulse, usual)

    def _tell_left_on(self, subject: Subject, wait: Wait, pulse: Pulse, usual: Trace) -> None:
        job, remedy = self._job, RESUME if subject.kind is Kind.REMOTE else FINALLY
        if subject.kind is Kind.PIN and job.method != "leader_only":
            lock = job.options.get("lock") or job.name
            remedy = GUARD.format(pin=subject.name.split()[-1], lock=lock)
        state = "stays on" if subject.kind in (Kind.PIN, Kind.PWM) else "stays as this line sets it"
        when = f"is interrupted at line {self._own(wait.stack).line}" if wait.stack else MOVES
        otherwise = "while the next board switches its own"
        if pulse.is_whole:
            otherwise = f"and otherwise {_seconds(pulse.length_s)}"
        self._left_on.add(subject)
        text = f"{subject.name} {state} for ever if the job {when}, {otherwise}: {remedy}"
        self._tell(pulse.start, text, self._roles.is_load(subject, usual.pulses(subject), True))

    # A takeover: another board starts with nothing but the store.

    def _take_over(self, inputs: Inputs, wait: Wait, subjects: list[Subject]) -> None:
        usual, name = self._plays[inputs].trace, self._job.name
        if not (subjects := [one for one in subjects if self._can_repeat(one, usual, wait)]):
            return
        until_s = wait.moment.utc + EARLY_S if usual.is_finished else usual.end_s
        until_s = math.inf if self._job.is_run else until_s
        taken = self._stage.play(name, inputs, wait.moment, until_s=until_s)[1]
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
                longer = self._stage.play(name, inputs, rounds=LONG_ROUNDS, until_s=until_s)[
                    1
                ].trace
                excess = self._excess(subject, wait, longer, seen)
            if excess:
                # A job may rightly give up on a device that is silent here.
                is_sure = _reaches(longer, until_s) and bool(wait.stack or not taken.was_silent)
                self._tell_repeated(subject, wait, longer, seen, excess, is_sure)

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

    def _tell_repeated(
        self, subject: Subject, wait: Wait, usual: Trace, seen: Amount, excess: Pulse, is_sure: bool
    ) -> None:
        job, pulses = self._job, usual.pulses(subject)
        end_s = math.inf if job.is_run and usual.is_finished else excess.end_s
        amounts = Amount(subject, pulses).at(end_s + EARLY_S), seen.at(end_s)
        said = [times(round(one)) if subject.is_action else _seconds(one) for one in amounts]
        verb = (
            "happens" if subject.is_action else "moves" if subject.kind is Kind.SERVO else "is on"
        )
        when = f" at line {self._own(wait.stack).line}" if wait.stack else ", as after a return"
        remedy = MEASURE if subject.kind is Kind.GUARDED else ONCE
        if not job.is_run:
            name = "NAME" if job.method == "leader_only" else job.name
            remedy = (SCHEDULE if wait.stack else LOOP).format(name=name)
        self._repeated.add(subject)
        self._tell(
            pulses[0].start if job.is_run or not excess.start.stack else excess.start,
            f"{subject.name} {verb} {said[0]} if nothing fails, but {said[1]} if another board "
            f"takes over{when}: {remedy}",
            is_sure and self._roles.is_load(subject, pulses, False),
        )

    # Findings

    def _tell(self, event: Event, text: str, is_certain: bool) -> None:
        self._findings.add(self._own(event.stack), text + UNLESS, is_certain)

    def _own(self, stack: tuple[Place, ...]) -> Place:
        """The innermost line that isn't a driver's."""
        own = (place for place in stack if place.path in self._stage.code.own)
        return next(own, definition_of(self._job.function) or Place(self._stage.code.main, 1))

    def _tell_unreached(self) -> None:
        start = definition_of(self._job.function)
        reached = self._marked.union(*(play.reached for play in self._plays.values()))
        if start and not (self._findings.warnings or is_library(start.path)):
            for line in _sleeps(self._stage.code.around(start)[-1]):
                if Place(start.path, line) not in reached:
                    return self._findings.add_warning(Place(start.path, line), UNREACHED)


def _pulse_at(trace: Trace, subject: Subject, wait: Wait) -> Pulse | None:
    event = trace.events[subject][wait.sizes[subject] - 1]
    if subject.is_action or event.value in (trace.rest(subject), None):
        return None
    return [one for one in trace.pulses(subject) if one.start.at_s <= event.at_s][-1]


def _reaches(trace: Trace, at_s: float) -> bool:
    return trace.is_finished or trace.end_s >= at_s


def _sleeps(node: ast.AST) -> Iterator[int]:
    """The lines of its sleeps, apart from those after a failure."""
    if isinstance(node, ast.Await) and last_name(getattr(node.value, "func", node))[:5] == "sleep":
        yield node.lineno
    for child in ast.iter_child_nodes(node):
        yield from () if isinstance(child, ast.ExceptHandler) else _sleeps(child)


def _seconds(seconds: float) -> str:
    return f"for {seconds:.3g} s" if seconds < 100 else f"for {seconds:.0f} s"
