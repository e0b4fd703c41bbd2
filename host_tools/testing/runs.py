"""Follows the runs of the apps' schedules (firmware/raft/app/schedules/schedule.py)."""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from datetime import datetime
from functools import wraps
from typing import Any

from host_tools.raftlib import hold_format, ledger
from host_tools.simulation import Simulation
from host_tools.simulation.boot import Boot
from host_tools.testing.takeovers import watch_steps

RUNNING, DONE, CUT, FAILED, MISSED = "running", "done", "cut", "failed", "missed"
SKIPPED, STOPPED = "skipped", "stopped"
RESULTS = DONE, CUT, FAILED, MISSED, SKIPPED, STOPPED
POLL_MS = 1000
MODULES = "raft.app.locks.locking", "raft.app.locks.job", "raft.app.schedules.life"
MAX_MISSED = 10_000  # that are listed at a time

Function = Callable[..., Awaitable[object]]


def is_held_back(job: Any) -> bool:
    """Whether no board may take the lock of that Job of the firmware."""
    return bool(job.holds[hold_format.REST_S] or job.paused_s and not job.schedule)


@dataclass
class Run:
    """One run of a schedule. Its fields change as the simulation continues."""

    name: str
    number: int | None  # None if it was missed
    date: datetime  # when it started, or was recorded as missed
    result: str  # one of RESULTS, or RUNNING; a cut run may yet be resumed
    boards: list[int] = field(default_factory=list)  # that started and resumed it
    seconds: float = 0  # for which its function has run on them, counted as each one ends


@dataclass
class Call:
    """One call of a scheduled function: the start of a run, or its resumption."""

    run: Run
    board: int
    argument: Any  # the firmware's Run
    record: ledger.Record  # at its start
    start_s: float  # by `Scheduled.now_s`
    is_requested: bool  # by the owner or an app, so it needn't be due
    is_over: bool = False


class Scheduled:
    """One schedule on all boards.

    record: its latest. jumped_s: the time that it has jumped over.
    """

    def __init__(
        self, simulation: Simulation, name: str, is_daily: bool, ttl_s: int, late_s: int
    ) -> None:
        self.name, self.is_daily, self.ttl_s, self.late_s = name, is_daily, ttl_s, late_s
        self.record = ledger.Record(None)
        self.calls: list[Call] = []
        self.warnings: set[str] = set()  # of steps at which a takeover would cut a run
        self.runs: dict[int, Run] = {}  # by number
        self.passed_over: dict[int, str] = {}  # the results of runs that never started, by number
        self.missed = self.ended = self.jumped_s = self._index = 0
        self.is_requested = False  # whether a request has caused the last start
        self._simulation = simulation
        self._instances: dict[int, tuple[Boot, Any]] = {}

    def now_s(self) -> float:
        return self._simulation.now / 1000 + self.jumped_s

    def is_running(self) -> bool:
        return bool(self.calls) and not self.calls[-1].is_over

    def is_paused(self) -> bool:
        return bool(self.record.paused_s)

    def is_resting(self) -> bool:
        return any(is_held_back(one.job) for one in self.instances().values())

    def add(self, boot: Boot, instance: Any) -> None:
        self._instances[boot.board.id] = boot, instance
        instance.job.skipped_ms = 1000 * self.jumped_s
        note_start, store_record = instance.timing.note_start, instance.store_record

        def watched(record: Any, view: Any, is_due: bool) -> None:
            self.is_requested = not is_due
            note_start(record, view, is_due)

        def storing(value: bytes | None, record: Any) -> Any:
            self._note_decision(ledger.Record(value).number, record)
            return store_record(value, record)

        instance.timing.note_start, instance.store_record = watched, storing

    def _note_decision(self, before: int, record: Any) -> None:
        """One decision can pass over several due times, and the record shows only the last."""
        for number in range(before + 1, record.number + 1)[-MAX_MISSED:]:
            self.passed_over[number] = STOPPED if record.result == STOPPED else SKIPPED
        if record.result == RUNNING:
            self.passed_over.pop(record.number, None)

    def instances(self) -> dict[Boot, Any]:
        """The firmware's Schedule on each board that is up."""
        return {boot: one for boot, one in self._instances.values() if not boot.loop.is_closed()}

    def job(self, boot: Boot) -> Any:
        """The firmware's Job on that board."""
        return self._instances[boot.board.id][1].job

    def holder(self) -> Boot | None:
        return next((boot for boot in self.instances() if self.job(boot).state == RUNNING), None)

    def read_record(self) -> None:
        """From the node that has applied most, without any traffic."""
        for id in self._simulation.cluster.nodes:
            board = self._simulation.boards[id]
            node = board.node if hasattr(board.node, "local") else None  # not if its app has failed
            if board.boot and node and node.compaction.restored and node.applied > self._index:
                requests = board.boot.importer.module("raft.requests")
                value = requests.own_value(node, ledger.PREFIX + self.name.encode())
                self.record, self._index = ledger.Record(value), node.applied


class Runs:
    """schedules: by name. listed: all of their runs, in order. shared_locks: their `lock=`."""

    def __init__(self, simulation: Simulation, date: Callable[[], datetime]) -> None:
        self.schedules: dict[str, Scheduled] = {}
        self.listed: list[Run] = []
        self.shared_locks: set[str] = set()
        self._simulation = simulation
        self._date = date

    def named(self, name: str | None) -> list[Scheduled]:
        """That schedule, or all. Raises ValueError if there is none."""
        found = [one for one in self.schedules.values() if name in (None, one.name)]
        if not self.schedules:
            raise ValueError("no app of this project has called node.schedule()")
        if not found:
            raise ValueError(f"no schedule is named {name!r}; the apps have {[*self.schedules]}")
        return found

    def watch(self, boot: Boot, instance: Any, function: Function) -> Function:
        """Wrap the function of that Schedule of the firmware."""
        name, is_daily = instance.name, isinstance(instance.when, tuple)
        if not self.schedules:
            self._poll()
        new = Scheduled(self._simulation, name, is_daily, instance.ttl_s, instance.timing.late_s)
        schedule = self.schedules.setdefault(name, new)
        schedule.add(boot, instance)
        if instance.shared:
            self.shared_locks.add(instance.shared.job.key.decode())
        lock, jobs, lives = map(boot.importer.module, MODULES)

        @wraps(function)
        async def watched(argument: Any) -> None:
            call, start_ms = self._start(schedule, boot.board.id, argument), boot.loop.now()
            result, life = CUT, argument.life
            try:
                await function(argument)
                if argument.taking.state == lock.HELD and life.phase != lives.ENDED:
                    result = RUNNING  # `update` gets the result from the firmware.
            except Exception as e:
                is_cut = isinstance(e, lock.LockLost | jobs.GiveWay) or life.phase == lives.ENDED
                result = CUT if is_cut else FAILED
                raise
            finally:
                call.is_over = True
                if life.result in (SKIPPED, STOPPED):
                    result = life.result
                elif life.detour:
                    result = FAILED
                call.run.seconds += (boot.loop.now() - start_ms) / 1000
                if call.run.result != DONE:
                    call.run.result = result

        return watched

    def update(self) -> None:
        """List the runs that only a record shows: those whose function was never called."""
        for one in self.schedules.values():
            one.read_record()
            if one.calls and (last := one.calls[-1]).is_over and last.run.result == RUNNING:
                last.run.result = last.argument.result or RUNNING * last.argument.has_locks() or CUT
            missed = min(one.record.missed - one.missed, MAX_MISSED)
            self.listed += [Run(one.name, None, self._date(), MISSED) for _ in range(missed)]
            one.missed = one.record.missed
            before, one.ended = one.ended, one.record.number - (one.record.result == RUNNING)
            for number in range(before + 1, one.ended + 1)[-MAX_MISSED:]:
                if not (run := self._run(one, number)).boards:
                    run.result = one.passed_over.pop(number, CUT)
            if one.ended and one.record.result in (SKIPPED, STOPPED):
                self._run(one, one.ended).result = one.record.result

    def _poll(self) -> None:
        self.update()
        self._simulation.timeline.at(self._simulation.now + POLL_MS, self._poll)

    def _run(self, schedule: Scheduled, number: int) -> Run:
        if number not in schedule.runs:
            schedule.runs[number] = Run(schedule.name, number, self._date(), CUT)
            self.listed.append(schedule.runs[number])
        return schedule.runs[number]

    def _start(self, schedule: Scheduled, board: int, argument: Any) -> Call:
        self.update()
        run = self._run(schedule, argument.number)
        if run.result != DONE:  # a run is also resumed if only the record of its end was lost
            run.result = RUNNING
        run.boards.append(board)
        if argument.life.ahead_s:
            watch_steps(argument, schedule.ttl_s, schedule.warnings.add)
        now_s, is_requested = schedule.now_s(), schedule.is_requested
        schedule.calls.append(Call(run, board, argument, schedule.record, now_s, is_requested))
        return schedule.calls[-1]
