"""Watches a simulation's apps: their exceptions, resets, jobs and outputs."""

import asyncio
import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import wraps
from pathlib import Path
from typing import Any

from host_tools.device.messages import healing
from host_tools.device.messages.log_parser import ROUTINE_EVENTS, parse, split_line
from host_tools.simulation import Board, Simulation, pins
from host_tools.simulation.boot import Boot
from host_tools.simulation.instrument import TURN
from host_tools.testing import findings
from host_tools.testing.findings import LOST, OVERLAP, RESET, STUCK, TRACEBACK, Finding
from host_tools.testing.journal import SHOWN_CHARACTERS, Entry, Journal, printable
from host_tools.testing.probe import Probe
from host_tools.testing.runs import Function, Runs
from host_tools.testing.sources import Place, Sources, shown
from host_tools.text import listed

MAX_FINDINGS = 100
# A stall that was caused from outside may make the watchdog bite that much later, as it should.
STALL_EXCUSES_MS = 20_000
MEANT_LOSS = re.compile("_pin_|was_paused")  # of a lock: by an output's limit, or by a pause
RESET_CAUSES = {
    "watchdog": "its watchdog: a task has blocked for too long",
    "panic": "machine.reset()",
    "crash": "an exception in its node",
    **{cause: f"itself: {what}" for cause, (what, _) in healing.CAUSES.items()},
}
PROOF_ADVICE = {
    "no_proof": "was on without proof, so its board gave way: leave the proof's pin unset in "
    "desk/wiring.py, and check that a proof's function neither raises nor is async",
    "stuck": "has proof while it is off, like a stuck contact: leave the proof's pin unset in "
    "desk/wiring.py",
}


@dataclass
class Job:
    """A function under `exclusive`, `schedule` or `leader_only`.

    ttl_s: of its lock. boards: whose apps have it. running: on which it runs. starts: how often
    it has begun. returned: on which it has come to its end by itself. has_loop: it has a `while`.
    broken_off: by board, the start and end in ms of its last run, if that raised or was cancelled.
    """

    name: str
    ttl_s: int
    boards: set[int] = field(default_factory=set)
    running: list[int] = field(default_factory=list)
    starts: int = 0
    returned: set[int] = field(default_factory=set)
    has_loop: bool = False
    rotates: bool = False
    broken_off: dict[int, tuple[int, int]] = field(default_factory=dict)


class Observer:
    """findings: the first of each subject. guarded: the boards by (pin, active level, lock).

    apps: the file of each board's. on_line: gets each line that a board prints, and its id.
    warnings: by subject, what may be a mistake. overruns: by lock, the first one of `max_on_s`.
    lost_locks: by lock, the first time that a board couldn't keep it. job_functions: the name of
    each, by where it starts.
    """

    def __init__(
        self,
        simulation: Simulation,
        apps: Mapping[int, Path | None],
        journal: Journal,
        runs: Runs,
        on_line: Callable[[int, str], None],
    ) -> None:
        self.findings: dict[str, Finding] = {}
        self.jobs: dict[str, Job] = {}
        self.guarded: dict[tuple[int, int, str], set[int]] = {}
        self.warnings: dict[str, str] = {}
        self.overruns: dict[str, Finding] = {}
        self.lost_locks: dict[str, Finding] = {}
        self.job_functions: dict[Place, str] = {}
        self.sources = Sources(app for app in apps.values() if app)
        self._failed_tasks: dict[str, tuple[Any, Finding]] = {}  # that nothing awaited, by subject
        self._simulation = simulation
        self._apps = apps
        self._journal = journal
        self._runs = runs
        self._on_line = on_line
        for board in simulation.boards.values():
            board.on_line, board.on_error = self._read_output, self._read_error
            board.on_boot, board.on_import["raft.program"] = self._watch_boot, self._watch_program

    def report(self, finding: Finding) -> None:
        if len(self.findings) < MAX_FINDINGS:
            self.findings.setdefault(finding.subject, finding)

    def report_now(
        self, type: str, subject: str, message: str, detail: tuple[str, ...] = ()
    ) -> None:
        if subject not in self.findings:
            ms = self._simulation.now
            self.report(Finding(type, subject, message, ms, self._journal.before(ms), detail))

    def report_line(self, type: str, place: Place, message: str) -> None:
        """A mistake that the line itself shows, so it needs no timeline."""
        places = [(*place, "")]
        where, lines = findings.stack(places, self.app_of(places))
        self.report(Finding(type, where, message, self._simulation.now, (), lines))

    def warn_of_line(self, place: Place, text: str) -> None:
        self.warn(shown(place), f"{shown(place)}: {text}")

    def warn(self, subject: str, text: str) -> None:
        if len(self.warnings) < MAX_FINDINGS:
            self.warnings.setdefault(subject, printable(text[: 2 * SHOWN_CHARACTERS]))

    def app_of(self, places: list[tuple[str, int, str]]) -> Path | None:
        """The main file of the app that those frames belong to."""
        apps = (self.sources.apps.get(file) for file, _, _ in places)
        return next(filter(None, (*apps, *self._apps.values())), None)

    def all_findings(self) -> list[Finding]:
        """By time. A task's exception no longer counts once the app has awaited that task."""
        self.check_guarded()
        lost = {key: one for key, (task, one) in self._failed_tasks.items() if _is_unread(task)}
        return sorted((lost | self.findings).values(), key=lambda finding: finding.ms)

    def periods(self, pin: int, level: int, ids: set[int] | None = None) -> list[pins.Period]:
        """In which boards have driven that level. ids: of the boards; by default all."""
        boards = self._simulation.boards
        found = pins.periods({id: boards[id].pins for id in ids or boards}, pin, level)
        return [period for period in found if period.start <= self._simulation.now]

    def overlap(self, pin: int, level: int, ids: set[int] | None = None) -> Finding | None:
        """The first time that two of them have driven it at once."""
        if not (both := pins.first_overlap(self.periods(pin, level, ids))):
            return None
        start, end = int(both[1].start), int(min(both[0].end, both[1].end, self._simulation.now))
        boards = sorted(period.board for period in both)
        message = f"boards {listed(boards)} both drive pin {pin} to {level}, for {end - start} ms"
        timeline = self._journal.before(start, self._changes(pin, boards))
        return Finding(OVERLAP, f"pin {pin}", message, start, timeline)

    def check_guarded(self) -> None:
        for (pin, level, _), ids in self.guarded.items():
            if finding := self.overlap(pin, level, ids):
                self.report(finding)

    def _changes(self, pin: int, ids: list[int]) -> Iterator[Entry]:
        for id in ids:
            for ms, changed, level in self._simulation.boards[id].pins.changes:
                if changed == pin and level is not None:
                    yield Entry(ms, id, f"drives pin {pin} to {level}")

    # What boards print and raise

    def _read_output(self, board: Board, line: str, ms: int) -> None:
        for part in split_line(line):
            self._read_line(board, part, ms)

    def _read_line(self, board: Board, line: str, ms: int) -> None:
        self._on_line(board.id, line)
        event = parse(line)
        if event is None:
            self._journal.add(ms, board.id, line, is_printed=True)
        elif event.what == "leader":
            self._journal.add(ms, board.id, "becomes the leader")
        elif event.what not in ROUTINE_EVENTS:
            self._journal.add(ms, board.id, line.split(" ", 3)[3])
        if event and event.what == "gave_way" and "max_on_s" in event.facts.get("reason", ""):
            lock = event.facts["name"]
            message = f"board {board.id} kept an output of {lock} on for longer than max_on_s"
            finding = Finding(STUCK, f"max_on_s of {lock}", message, ms, self._journal.before(ms))
            self.overruns.setdefault(lock, finding)
        if event and event.what == "proof" and (fault := event.facts["fault"]) in PROOF_ADVICE:
            pin = event.facts["pin"]
            self.warn(f"{fault} of pin {pin}", f"pin {pin} {PROOF_ADVICE[fault]}")
        if event and event.what == "lock_lost" and not MEANT_LOSS.search(event.facts["error"]):
            lock = printable(event.facts["name"])
            message = (
                f"board {board.id} lost the lock {lock} without any fault, so its job starts again "
                "and again: wait with `await asyncio.sleep()`, and block only in node.in_thread()"
            )
            finding = Finding(LOST, f"lock {lock}", message, ms, self._journal.before(ms))
            self.lost_locks.setdefault(lock, finding)
        if event and event.what == "restarted" and ms > board.stalled_at + STALL_EXCUSES_MS:
            if event.facts["after"] in (*healing.LINK_CAUSES, "app"):
                return  # a fault of the network, or an exception that is a finding already
            cause = RESET_CAUSES.get(event.facts["after"], event.facts["after"])
            message = f"board {board.id} was reset by {cause}"
            self.report(Finding(RESET, f"reset by {cause}", message, ms, self._journal.before(ms)))

    def _read_error(self, board: Board, error: BaseException) -> None:
        finding = self._as_finding(board, error)
        if findings.is_missed_renewal(error):
            advice = "restarts its task in an outage: catch raft.requests.ClusterError"
            self.warn(finding.subject.partition(" ")[2], f"{finding.subject} {advice}")
        else:
            self.report(finding)
        self.print_error(board, error, "raises")

    def check_task(self, board: Board, task: Any) -> None:
        """It has failed. MicroPython prints that at once; CPython only when the task is freed."""
        if _is_unread(task):
            finding = self._as_finding(board, task._exception)
            earlier = self._failed_tasks.get(finding.subject)
            if not (earlier and _is_unread(earlier[0])):
                self._failed_tasks[finding.subject] = task, finding
            self.print_error(board, task._exception, "raises")

    def print_error(self, board: Board, error: BaseException, verb: str) -> None:
        _, summary, lines = findings.describe(error, self._apps[board.id])
        for line in ("Traceback (most recent call last):", *(f"  {one}" for one in lines), summary):
            self._on_line(board.id, line)
        self._journal.add(self._now(board), board.id, f"{verb} {summary}")

    def _as_finding(self, board: Board, error: BaseException) -> Finding:
        subject, summary, lines = findings.describe(error, self._apps[board.id])
        ms, message = self._now(board), f"board {board.id}: {summary}"
        known = self.findings.get(subject)
        return known or Finding(TRACEBACK, subject, message, ms, self._journal.before(ms), lines)

    def _now(self, board: Board) -> int:
        return board.boot.loop.now() if board.boot else self._simulation.now

    def _watch_boot(self, boot: Boot) -> None:
        Probe(boot, self)

    # What apps declare

    def _watch_program(self, boot: Boot, program: Any) -> None:
        node = program.Node
        exclusive, leader_only, output = node.exclusive, node.leader_only, node.output
        schedule = node.schedule

        def watch_schedule(*arguments: Any, **options: Any) -> Callable[[Function], Function]:
            made = schedule(*arguments, **options)

            def start(function: Function) -> Function:
                job = self._watched(boot, function, made.name, made.ttl_s)
                made(self._runs.watch(boot, made, job))
                return function

            return start

        def watch_exclusive(
            own: Any, name: str, ttl_s: int = 10, *, rotate: bool = False
        ) -> Callable[[Function], Function]:
            def start(function: Function) -> Function:
                watched = self._watched(boot, function, name, ttl_s)
                self.jobs[name].rotates |= rotate
                exclusive(own, name, ttl_s, rotate=rotate)(watched)
                return function

            return start

        def watch_leader_only(own: Any, function: Function) -> Function:
            leader_only(own, self._watched(boot, function, "", 0))
            return function

        def watch_output(
            own: Any, pin: int, lock: str, safe: int = 0, *more: Any, **options: Any
        ) -> Any:
            made = output(own, pin, lock, safe, *more, **options)
            active_low = more[0] if more else options.get("active_low")
            self.guarded.setdefault((pin, 0 if active_low else 1 - safe, lock), set()).add(own.id)
            return made

        node.exclusive, node.leader_only = watch_exclusive, watch_leader_only
        node.output, node.schedule = watch_output, watch_schedule

    def _watched(self, boot: Boot, function: Function, lock: str, ttl_s: int) -> Function:
        """All functions under one lock count as one job, since they exclude each other."""
        name = printable(getattr(function, "__name__", "task")) + "()"
        job = self.jobs.setdefault(lock or name, Job(name, ttl_s))
        job.boards.add(boot.board.id)
        if code := getattr(function, "__code__", None):
            job.has_loop |= TURN in code.co_names
            self.job_functions[code.co_filename, code.co_firstlineno] = name

        def note(text: str) -> None:
            if not boot.loop.is_closed():
                self._journal.add(boot.loop.now(), boot.board.id, f"{text} {name}")

        @wraps(function)
        async def run(*arguments: object) -> object:
            job.running.append(boot.board.id)
            job.starts += 1
            job.broken_off.pop(boot.board.id, None)
            start = boot.loop.now()
            note("starts")
            try:
                result = await function(*arguments)
                if not (_is_cancelled(boot) or job.rotates):
                    job.returned.add(boot.board.id)
                return result
            except BaseException:
                job.broken_off[boot.board.id] = start, boot.loop.now()
                raise
            finally:
                job.running.remove(boot.board.id)
                note("ends")

        return run


def _is_unread(task: Any) -> bool:
    """Whether nothing has retrieved its exception."""
    return bool(task._log_traceback)


def _is_cancelled(boot: Boot) -> bool:
    """Whether the running task is; a job may catch that, and return."""
    task = None if boot.loop.is_closed() else asyncio.current_task()
    return not task or task.cancelling() > 0
