"""Plays one job during one boot, with the app's sleeps skipped, and notes where it waits.

The node and the store are the firmware's. The job is called directly, so no lock has to expire.
"""

import ast
import math
import time
from collections import Counter
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cache, partial
from typing import Any, NamedTuple

from host_tools.dry_run.app_code import AppCode, Place, callers, definition_of
from host_tools.dry_run.experiment.stand_ins import Output, Progress, Run, Skipped
from host_tools.dry_run.experiment.trace import Kind, Subject, Trace
from host_tools.dry_run.experiment.witness import IS_JOB, Witness
from host_tools.dry_run.surroundings import Reliance, Surroundings
from host_tools.simulation import Simulation
from host_tools.simulation.app_clock import Sleep
from host_tools.simulation.boot import Boot
from host_tools.virtual.hardware.chip import FALLING, RISING

Stack = tuple[Place, ...]

NVS_NAMESPACE = "raft"  # The firmware's, which belongs to its log
# After so many rounds of a wait, a play no longer follows it.
ROUNDS, RESUMED_ROUNDS, COUNTED_ROUNDS, CLEANING_ROUNDS = 130, 400, 1000, 16
IDLE_ROUNDS, QUARTER_S = 8, 900  # A job that has done nothing then sees each quarter of an hour.
DAY_S = 25 * 3600  # for which a lasting job is followed beyond its last new wait
LATE_SHARE, LATEST_S = 0.9, 600  # of a wait, at which it is interrupted
TAKEOVER_S = 10
DRIFT, MAX_DRIFT = 0.002, 0.45  # of an analog input's range: in each round, and in all
LAST_TURNS = 4
CATCH_UPS = 10  # A task may block in each of its turns.
STORE_S, LOCK_S, GLANCE_S = 0.3, 12, 0.02  # simulated, for a job that isn't asleep


class Job(NamedTuple):
    name: str
    method: str  # the node's, which has declared it
    function: Callable[..., Awaitable[object]]
    options: dict[str, Any]

    @property
    def is_run(self) -> bool:
        return self.method == "schedule"

    @property
    def is_resumed(self) -> bool:
        return bool(self.options.get("resume"))


class Inputs(NamedTuple):
    """share: of the analog ones' ranges. pulses: that a handler gets in each round of a run.

    level: of the other pins, and of settings that are switches; None leaves them as they are.
    """

    share: float
    level: int | None
    pulses: int = 1


class Moment(NamedTuple):
    """All that outlasts the job's board."""

    utc: float
    logs: dict[int, tuple[bytes, dict[str, Any]]]  # by board: its flash and NVS
    flow: int = 0  # the rounds with a load on
    progress: Progress | None = None

    @classmethod
    def of(cls, simulation: Simulation, utc: float) -> "Moment":
        boards = simulation.boards.values()
        return cls(utc, {b.id: (bytes(b.flash.data), b.nvs.get(NVS_NAMESPACE, {})) for b in boards})


class Wait(NamedTuple):
    """A place where the job can be interrupted. Without a stack, it has come to its end."""

    number: int  # among all waits of its play
    stack: Stack
    length_s: float
    sizes: dict[Subject, int]  # of the trace until then
    moment: Moment


@dataclass
class Play:
    trace: Trace
    waits: dict[object, Wait] = field(default_factory=dict)  # the first of each place
    last_waits: dict[object, Wait] = field(default_factory=dict)  # differ only in a resumed run
    reached: set[Place] = field(default_factory=set)  # the lines of its sleeps, and their callers
    has_inputs: bool = False  # whether others might lead elsewhere
    has_handlers: bool = False
    returned_s: float = math.inf  # when the job's function has ended
    was_silent: bool = False  # whether a device hasn't replied as a real one might


class Player:
    """taken: the moment at which it takes the job over, if it does."""

    def __init__(
        self, simulation: Simulation, code: AppCode, name: str, inputs: Inputs,
        taken: Moment | None, buses: set[Subject], deadline_s: float,
    ) -> None:  # fmt: skip
        self.job: Job | None = None
        self._simulation, self._code, self._name, self._inputs = simulation, code, name, inputs
        self._taken, self._buses, self._deadline_s = taken, buses, deadline_s
        self._flow = taken.flow if taken else 0
        self._outputs: list[Output] = []
        self._switches: list[tuple[Any, Any]] = []  # settings, each with its low and high value
        self._levels: dict[str, int] = {}  # of the inputs, as they are wired
        self._rounds = Counter[Stack]()
        self._is_counted = cache(self._has_counted_rounds)
        self._has_booted = self._is_loaded = self._has_failed = False
        self._run: Run | None = None
        self._sleepers = 1  # of the job's tasks, at its last wait

    # The app's start

    def watch(self, boot: Boot) -> None:
        board, importer = boot.board, boot.importer
        board.on_boot, board.boot_ms, self._boot, self._has_booted = None, 1 << 40, boot, True
        self._around, self._witness = Surroundings(boot, self._code), Witness(boot, self._buses)
        self._play, wire = Play(self._witness.trace), importer.on_main

        def prepare() -> None:
            assert wire
            wire()
            self._around.note_start()
            self._witness.watch_devices()

        importer.on_main, boot.loop.slows_polling = prepare, True
        boot.app_clock.on_sleep = lambda seconds: tuple(callers()) if IS_JOB.get() else None
        board.on_import["raft.program"] = self._replace_methods

    def is_ready(self) -> bool:
        """Also if it never will be."""
        if self._has_booted and self._is_over():
            self.job = None
            return True
        nodes = (one.node for one in self._simulation.boards.values() if not one.member.is_client)
        return self._is_loaded and any(node and node.core.leading for node in nodes)

    def _is_over(self) -> bool:
        return self._boot.loop.is_closed() or time.process_time() > self._deadline_s

    def _replace_methods(self, boot: Boot, program: Any) -> None:
        cls, declare_setting = program.Node, program.Node.setting

        def declaring(method: str) -> Callable[..., object]:
            return lambda node, name, *more, **options: partial(
                self._declare, node, name, method, options
            )

        def leader_only(node: Any, function: object) -> object:
            return self._declare(node, str(definition_of(function)), "leader_only", {}, function)

        def output(node: Any, pin: int, lock: str, safe: int = 0, **options: Any) -> Output:
            show = partial(self._show, Subject(Kind.GUARDED, f"pin {pin}"))
            self._outputs.append(Output(show, safe, options.get("active_low", False)))
            return self._outputs[-1]

        def setting(node: Any, name: str, default: object, **named: Any) -> object:
            made = declare_setting(node, name, default, **named)
            if values := (False, True) if isinstance(default, bool) else named.get("options"):
                self._switches.append((made, (values[0], values[-1])))
            return made

        def local_time(node: Any) -> object:
            timetable = boot.importer.module("raft.app.daytime.timetable")
            return timetable.local_time(node.clock_config.get("zone"), node.utc())

        cls.exclusive, cls.schedule = declaring("exclusive"), declaring("schedule")
        cls.leader_only, cls.output, cls.setting = leader_only, output, setting
        cls.utc, cls.local_time = lambda node: int(self._witness.now_s()), local_time

    def _declare(
        self, node: Any, name: str, method: str, options: dict[str, Any], function: Any
    ) -> object:
        async def load() -> None:
            if self._inputs.level is not None and not self._taken:
                for setting, values in self._switches:
                    await setting.set(values[self._inputs.level], wait=True)
            self._is_loaded = True

        if name == self._name and not self.job:
            self.job = Job(name, method, function, options)
            self._set_inputs()
            node.task(load)
        return function

    def _show(self, subject: Subject, is_on: bool) -> None:
        self._witness.note_level(subject, int(is_on and not (self._run and self._run.is_replaying)))

    # The job

    def perform(self, job: Job, cut_at: int, rounds: int, until_s: float) -> Play:
        """cut_at: the number of the wait at which the board is cut off. rounds: 0 for the usual."""
        play, witness, clock = self._play, self._witness, self._boot.app_clock
        self._set_inputs()
        if job.is_run:
            self._run = Run(clock, self._taken and self._taken.progress, self._outputs)
        witness.has_begun, self._around.reliance = True, Reliance.INPUTS
        self._task = self._boot.loop.create_task(self._call(job))
        number, is_idle, new_s = 0, False, witness.now_s()
        while not self._is_over() and witness.now_s() < min(until_s, new_s + DAY_S):
            sleeps = self._sleeps(GLANCE_S if is_idle else STORE_S)
            if not (followed := [one for one in sleeps if self._is_followed(job, one, rounds)]):
                play.trace.is_finished = not (sleeps or self._has_failed or clock.timeouts)
                break
            sleep, known = min(followed, key=lambda one: one.end_ms), len(play.waits)
            length_s, is_idle = self._note_wait(job, number, sleep), not sleep.label
            if number == cut_at:
                self._cut_off()
                rounds, self._rounds = CLEANING_ROUNDS, Counter()
            else:
                self._skip(length_s)
            number += 1
            new_s = witness.now_s() if len(play.waits) > known or job.is_run else new_s
        if play.trace.is_finished:
            self._add_wait(job, number, (), 0)
            if number == cut_at:
                self._cut_off()
                self._simulation.run(LOCK_S, self._task.done)
            for turn in range(LAST_TURNS):  # A timer or a task may clean up after it, or go on.
                witness.has_ended = turn > 0
                self._skip(DAY_S / LAST_TURNS)
                self._catch_up()
        play.trace.end_s, witness.trace = witness.now_s(), Trace()
        readings = getattr(self._boot.node, "readings", None)
        play.has_inputs = bool(self._boot.board.circuit.used or readings or self._switches)
        play.has_handlers = bool(self._boot.chip.handlers)
        play.was_silent = self._around.reliance == Reliance.SILENCE
        return play

    async def _call(self, job: Job) -> None:
        IS_JOB.set(True)
        try:
            with suppress(Skipped):
                await job.function(*[self._run or 1] * (job.method != "leader_only"))
            while job.options.get("rotate") and not job.is_run:
                await self._boot.app_clock.sleep(1)
                await job.function(1)
        except Exception:  # The rehearsal reports it.
            self._has_failed = True
        finally:
            self._play.returned_s, self._witness.is_online = self._witness.now_s(), True
            for output in self._outputs:
                output.make_safe()

    def _cut_off(self) -> None:
        self._witness.is_online = self._task.done()  # The outage lasts until the job has ended.
        self._task.cancel()

    def _sleeps(self, patience_s: float) -> list[Sleep]:
        """The job's own, or else those of the app's tasks, for which it may be waiting."""
        sleeps, run = self._boot.app_clock.sleeps, self._simulation.run

        def is_asleep() -> bool:
            return sum(one.label is not None for one in sleeps) >= self._sleepers

        self._catch_up()
        if not run(patience_s, is_asleep) and not sleeps:
            run(LOCK_S, lambda: self._task.done() or is_asleep())
        self._catch_up()
        own = [one for one in sleeps if one.label is not None]
        self._sleepers = max(1, len(own))
        return own if own or self._task.done() else [*sleeps]

    def _catch_up(self) -> None:
        """Run the callbacks that are ready. Code that has blocked is ahead of the simulation."""
        for _ in range(CATCH_UPS):
            self._simulation.run((self._boot.loop.now() - self._simulation.now) / 1000)
            if self._boot.loop.now() == self._simulation.now:
                return

    def _is_followed(self, job: Job, sleep: Sleep, rounds: int) -> bool:
        usual = RESUMED_ROUNDS if job.is_resumed else ROUNDS
        usual = COUNTED_ROUNDS if self._is_counted(_stack(sleep)) else usual
        return self._rounds[_stack(sleep)] < (rounds or usual)

    def _has_counted_rounds(self, stack: Stack) -> bool:
        around = (one for place in stack for one in reversed(self._code.around(place)))
        loops = (one for one in around if isinstance(one, ast.For | ast.While))
        return isinstance(next(loops, None), ast.For)

    def _note_wait(self, job: Job, number: int, sleep: Sleep) -> float:
        """Return how long it is to take."""
        stack, now_s = _stack(sleep), self._witness.now_s()
        length_s = max(0, math.ceil(sleep.end_ms - self._boot.app_clock.now_ms())) / 1000
        self._rounds[stack] += 1
        self._play.reached.update(stack)
        if job.is_resumed:
            self._follow_loads()
        if self._rounds[stack] > IDLE_ROUNDS and not (self._taken or self._play.trace.subjects()):
            return max(length_s, QUARTER_S - now_s % QUARTER_S)
        self._add_wait(job, number, stack, length_s)
        return length_s

    def _add_wait(self, job: Job, number: int, stack: Stack, length_s: float) -> None:
        """A place counts anew once the job has done something new."""
        play, subjects = self._play, self._play.trace.subjects()
        if (key := (stack, *subjects)) not in play.waits or job.is_resumed:
            into_s = min(LATE_SHARE * length_s, LATEST_S)
            moment = Moment.of(self._simulation, self._witness.now_s() + into_s + TAKEOVER_S)
            progress = self._run.progress(into_s) if self._run else None
            moment = moment._replace(flow=self._flow, progress=progress)
            sizes = {subject: len(play.trace.events[subject]) for subject in subjects}
            play.last_waits[key] = Wait(number, stack, length_s, sizes, moment)
            play.waits.setdefault(key, play.last_waits[key])

    def _skip(self, seconds: float) -> None:
        chip, ms = self._boot.chip, round(1000 * seconds)
        self._simulation.timeline.start_utc += ms / 1000  # type: ignore[assignment]
        self._boot.app_clock.skip(ms)
        for alarm in [*chip.alarms.values()]:
            alarm.due -= ms
            chip.on_alarm(alarm)

    # Inputs

    def _set_inputs(self, is_toggled: bool = False) -> None:
        circuit, (share, level, _) = self._boot.board.circuit, self._inputs
        share += min(DRIFT * self._flow, MAX_DRIFT) * (1 if share <= 0.5 else -1)
        self._around.set_readings(share)
        self._around.set_inputs(share, with_levels=False)
        for name in filter(str.isdigit, circuit.used):
            wired = self._levels.setdefault(name, self._boot.chip.input(int(name)))
            circuit.inputs[name] = (wired if level is None else level) ^ is_toggled

    def _follow_loads(self) -> None:
        """While a load is on, its sensors may count, or come to a level that ends the run."""
        events = self._play.trace.events
        is_on = any(e[-1].value for one, e in events.items() if e and one.kind is Kind.GUARDED)
        self._flow += is_on
        self._set_inputs(is_on and self._flow % 2 == 1)
        for trigger, handler, pin in [*self._boot.chip.handlers.values()] * is_on:
            if handler and trigger & (RISING | FALLING):
                self._boot.loop.call_soon(list, map(handler, [pin] * self._inputs.pulses))
        self._catch_up()


def _stack(sleep: Sleep) -> Stack:
    return sleep.label if isinstance(sleep.label, tuple) else ()
