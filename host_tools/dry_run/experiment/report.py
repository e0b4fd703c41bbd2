"""Puts what a comparison has seen into words, each with its line and its remedy."""

import ast
from collections.abc import Collection, Iterator, Set

from host_tools.dry_run.app_code import AppCode, Place, definition_of, is_library
from host_tools.dry_run.experiment.player import Job, Play, Stack, Wait
from host_tools.dry_run.experiment.trace import Event, Kind, Pulse, Subject
from host_tools.dry_run.findings import Findings
from host_tools.dry_run.process import UNLESS
from host_tools.text import times
from host_tools.toolchain.analysis.expressions import last_name

GUARD = 'write `node.output({pin}, lock="{lock}"{safe})` in place of its Pin'
FINALLY = "set it back in `finally:`, and switch its supply by a node.output()"
RESUME = "give the schedule resume=True, and the device a time limit of its own"
FOLLOW = (
    "keep a node.output() on in an exclusive job that follows the time (`raftctl manual recipes`)"
)
SCHEDULE = 'write `@node.schedule("{name}", ...)`, whose runs start only once'
LOOP = SCHEDULE + ", or put lasting work in `while True:`"
ONCE = "do it only `if not run.done_s:`, with no run.sleep() in that block, or remove resume=True"
AT_THE_END = "move it behind the last run.sleep(), or remove resume=True"
MEASURE = (
    "a loop that measures must keep its count in the store (`raftctl manual recipes "
    "a-meter`), or remove resume=True"
)
UNREACHED = "the dry run never came to this wait, so no takeover was tried here"
NEVER_ON = (
    "{name} was never on in the dry run, so no takeover was tried: a load needs node.output()"
)
TOO_LATE = (
    "{name} goes off at once, since its run ends: wait with run.sleep() after switching it on"
)
SKIPPED = (
    "a takeover cuts the run, since a resumed one leaves this step out: use asyncio.sleep() here"
)


class Report:
    """plays: the job's undisturbed ones."""

    def __init__(
        self, findings: Findings, code: AppCode, job: Job, plays: Collection[Play]
    ) -> None:
        self._findings, self._code, self._job, self._plays = findings, code, job, plays
        self._start = definition_of(job.function) or Place(code.main, 1)
        self._changed: dict[Place, dict[str, None]] = {}  # by line: the names of its subjects
        for play in plays:
            for subject, events in play.trace.events.items():
                for place in {place for event in events for place in event.stack}:
                    if subject.kind not in (Kind.GUARDED, Kind.REMOTE):
                        self._changed.setdefault(place, {})[subject.name] = None

    def left_on(
        self, subject: Subject, wait: Wait, pulse: Pulse, rest: object, is_certain: bool
    ) -> None:
        job, remedy = self._job, RESUME if subject.kind is Kind.REMOTE else FINALLY
        if job.is_run and not wait.stack:
            remedy = FOLLOW
        elif subject.kind is Kind.PIN and job.method != "leader_only":
            pin, lock = subject.name.split()[-1], job.options.get("lock") or job.name
            remedy = GUARD.format(pin=pin, lock=lock, safe=", safe=1" * (rest == 1))
            remedy += ", value(0) for its off(), and value(1) for its on()" * (rest == 1)
            remedy += ", with safe=1 if low means on" * (rest == 0 and not pulse.is_whole)
        is_plain = subject.kind in (Kind.PIN, Kind.PWM)
        state = "stays on" if is_plain else "stays as this line sets it"
        when = f"is interrupted {self._at(wait)}" if wait.stack else "moves to another board"
        otherwise = "while the next board switches its own"
        if pulse.is_whole:
            otherwise = f"and otherwise {_seconds(pulse.length_s)}"
        text = f"{subject.name} {state} for ever if the job {when}, {otherwise}: {remedy}"
        self._add(subject, pulse.start, text, is_certain)

    def left_to_task(self, subject: Subject, wait: Wait, event: Event, is_certain: bool) -> None:
        text = (
            f"this line keeps {subject.name} on for ever if the job is interrupted "
            f"{self._at(wait)}, and otherwise not: let the job switch a node.output(), or reset "
            "in `finally:` a variable that this line follows"
        )
        self._add(subject, event, text, is_certain)

    def left_in_store(self, subject: Subject, event: Event, is_certain: bool) -> None:
        text = (
            f"this line keeps {subject.name} on by a key that stays set if a scheduled run is cut: "
            "set that key with ttl_s, or let the run switch a node.output()"
        )
        self._add(subject, event, text, is_certain)

    def outlived(self, subject: Subject, event: Event, is_certain: bool) -> None:
        text = (
            f"this line goes on with {subject.name} after the job is interrupted, beside the next "
            "board: await its function in the job, or cancel its task in `finally:`"
        )
        self._add(subject, event, text, is_certain)

    def left_open(self, sets: Subject, resets: Subject, event: Event) -> None:
        text = (
            f"a pulse on {resets.name} follows this one on {sets.name}, but never if the run is "
            "cut, so a latching valve would stay open: put a normally closed valve in series, on "
            "a node.output() that the run keeps on"
        )
        self._add(sets, event, text, True)

    def repeated(
        self, subject: Subject, wait: Wait, event: Event, amounts: tuple[float, float],
        is_first: bool, is_certain: bool,
    ) -> None:  # fmt: skip
        """amounts: without and with the takeover. is_first: it all comes before a run's steps."""
        said = [times(round(one)) if subject.is_action else _seconds(one) for one in amounts]
        verb = (
            "moves" if subject.kind is Kind.SERVO else "happens" if subject.is_action else "is on"
        )
        when = f" {self._at(wait)}" if wait.stack else ", as after a return"
        remedy = MEASURE if subject.kind is Kind.GUARDED else ONCE if is_first else AT_THE_END
        if not self._job.is_run:
            name = "NAME" if self._job.method == "leader_only" else self._job.name
            remedy = (SCHEDULE if wait.stack else LOOP).format(name=name)
        text = (
            f"{subject.name} {verb} {said[0]} if nothing fails, but {said[1]} if another board "
            f"takes over{when}: {remedy}"
        )
        self._add(subject, event, text, is_certain)

    def skipped_step(self, wait: Wait) -> None:
        self._findings.add(self._own(wait.stack)[0], SKIPPED, False)

    def untried(self, marked: Set[Place]) -> None:
        """Name one thing that the plays haven't shown, unless a warning may explain that."""
        if not (self._findings.warnings or is_library(self._start.path)):
            for place, text in self._untried():
                if place not in marked:
                    return self._findings.add_warning(place, text)

    def _untried(self) -> Iterator[tuple[Place, str]]:
        traces = [play.trace for play in self._plays]
        for subject in dict.fromkeys(one for trace in traces for one in trace.subjects()):
            pulses = [pulse for trace in traces for pulse in trace.pulses(subject)]
            if self._job.is_run and subject.kind is Kind.GUARDED and pulses:
                if not any(pulse.length_s for pulse in pulses):
                    yield self._own(pulses[0].start.stack)[0], TOO_LATE.format(name=subject.name)
        reached = set[Place]().union(*(play.reached for play in self._plays))
        for line in self._sleeps(self._code.around(self._start)[-1], set()):
            if Place(self._start.path, line) not in reached:
                yield Place(self._start.path, line), UNREACHED
        if not any(trace.subjects() for trace in traces):
            for subject, stack in traces[0].unchanged.items():
                yield self._own(stack)[0], NEVER_ON.format(name=subject.name)

    def _sleeps(self, node: ast.AST, seen: set[ast.AST]) -> Iterator[int]:
        """Their lines, also in the functions of its file that it awaits, but not after failures."""
        if isinstance(node, ast.Await):
            name = last_name(getattr(node.value, "func", node))
            yield from [node.lineno] * name.startswith("sleep")
            for other in self._code.trees[self._start.path].body:
                if isinstance(other, ast.AsyncFunctionDef) and other.name == name:
                    yield from () if other in seen else self._sleeps(other, seen | {other})
        for child in ast.iter_child_nodes(node):
            yield from () if isinstance(child, ast.ExceptHandler) else self._sleeps(child, seen)

    def _add(self, subject: Subject, event: Event, text: str, is_certain: bool) -> None:
        """The comment exempts all that its line changes, so prefer a line with nothing else."""
        others = {
            place: [name for name in self._changed.get(place, ()) if subject.name not in name]
            for place in self._own(event.stack)
        }
        place = min(others, key=lambda place: len(others[place]))
        also = f" (this line also changes {', '.join(others[place])})" * bool(others[place])
        self._findings.add(place, text + also + UNLESS, is_certain)

    def _own(self, stack: Stack) -> list[Place]:
        """The lines that aren't a driver's."""
        return [place for place in stack if place.path in self._code.own] or [self._start]

    def _at(self, wait: Wait) -> str:
        return f"at line {self._own(wait.stack)[0].line}"


def _seconds(seconds: float) -> str:
    return f"for {seconds:.3g} s" if seconds < 100 else f"for {seconds:.0f} s"
