"""One seed of `raftctl simulate`: faults at random, and what they have brought out."""

import math
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from random import Random

from host_tools.config.model import WIFI
from host_tools.testing.board import Board
from host_tools.testing.clocks import DEFAULT_DATE
from host_tools.testing.findings import Finding
from host_tools.testing.jumps import LEAD_S, STEP_S
from host_tools.testing.project import Project
from host_tools.testing.runs import DONE, Scheduled
from host_tools.testing.simulate import extremes
from host_tools.testing.simulate.inputs import Inputs
from host_tools.testing.simulate.jobs import Jobs
from host_tools.testing.simulate.outputs import Output, Outputs, Usage
from host_tools.testing.simulate.proofs import Proofs
from host_tools.testing.sources import Place

CALM_S = 5, 30  # before each fault
BRIEF_S, LONG_S = (0.2, 15), (15, 120)  # that a fault lasts
LONG_SHARE = 0.25
STALL_S = 0.3, 2  # as in a request to a slow server
SECOND_FAULT_SHARE = 0.2  # of faults, during which another board loses its power
HANG_S = 10
# When a fault strikes a schedule's run. In an outage no board has power when the run is due.
OUTAGE, BEFORE, START, MIDDLE, END = MOMENTS = "outage", "before", "start", "middle", "end"
OVERTIME_S = 1800  # by which a seed may be longer, so that a schedule's first run can end


@dataclass(frozen=True)
class Options:
    """pins: (number, level) that no two boards may drive at once. values: stored at the start.

    hang_s: the processor time that a simulated second may take.
    """

    file: Path
    minutes: float
    pins: tuple[tuple[int, int], ...] = ()
    values: tuple[tuple[str, str], ...] = ()
    has_faults: bool = True
    moves_inputs: bool = True
    hang_s: float = HANG_S
    date: str = DEFAULT_DATE


@dataclass(frozen=True)
class Outcome:
    """driven: whether it was on for any time, for each named or guarded (pin, level).

    warnings: by subject. inputs: those that were moved. coverage: whether each statement has run.
    runs: by schedule, how many had each result. actions: see `Sources.actions`; by the name of
    each job's function.
    """

    seed: int
    has_faults: bool
    seconds: float
    faults: int
    findings: list[Finding]
    jobs: list[str]
    driven: dict[Output, bool]
    warnings: dict[str, str]
    usage: dict[Output, Usage]
    have_outputs_moved: bool
    inputs: set[str]
    coverage: dict[Place, bool]
    actions: dict[str, list[Place]]
    runs: dict[str, Counter[str]]
    varies_settings: bool


class _Over(Exception):
    """The seed's time has passed."""


class Run:
    """One seed, with or without its faults."""

    def __init__(self, options: Options, seed: int, has_faults: bool) -> None:
        self.project = project = Project(options.file, seed, check=False, date=options.date)
        self._options, self._seed, self._has_faults = options, seed, has_faults
        self._inputs = Inputs(project, seed, has_faults and options.moves_inputs)
        self._outputs = Outputs(project, options.pins)
        self._jobs = Jobs(project)
        self._proofs = Proofs(project)
        self._varied = ""  # the settings that this seed has changed
        self._schedule = Schedule(project, Random(seed), 60 * options.minutes, self._check)

    def complete(self, trace: Callable[[str], None] | None = None) -> Outcome:
        """trace: gets each line of the timeline."""
        with self.project as project:
            if trace:
                project._journal.on_entry = lambda entry: trace(str(entry))
            given, varies = self._options.values, self._options.moves_inputs
            self._varied = extremes.store(project, self._seed, given, varies)
            self._schedule.run(self._has_faults)
            self._jobs.add_warnings(self._has_faults)
            return self.outcome()

    def outcome(self) -> Outcome:
        """So far."""
        project, outputs, inputs = self.project, self._outputs, self._inputs
        observer = project._observer
        for pin, level in self._options.pins:
            if finding := project.overlap(pin, level):
                observer.report(finding)
        for finding in observer.overruns.values():
            if self._has_faults or inputs.are_read():
                observer.warn(finding.subject, finding.message)  # the limit is there for such cases
            else:
                observer.report(finding)
        usage = outputs.usage()
        note = f" (with {self._varied})" if self._varied else ""
        return Outcome(
            seed=self._seed,
            has_faults=self._has_faults,
            seconds=project.now,
            faults=self._schedule.faults + inputs.sensor_faults,
            findings=[replace(one, message=one.message + note) for one in project.findings],
            jobs=sorted(job.name for job in observer.jobs.values()),
            driven={pin: usage[pin].on_s > 0 for pin in outputs.loads()},
            warnings=observer.warnings,
            usage=usage,
            have_outputs_moved=outputs.have_moved(),
            inputs=inputs.moved,
            varies_settings=bool(self._varied),
            coverage=observer.sources.coverage(),
            actions={
                name: observer.sources.actions(start)
                for start, name in observer.job_functions.items()
            },
            runs={
                name: Counter(run.result for run in project._runs.listed if run.name == name)
                for name in project._runs.schedules
            },
        )

    def _check(self) -> None:
        if self._options.moves_inputs:
            self._inputs.discover()
        self._outputs.check()
        self._jobs.check(self._schedule.able())


class Schedule:
    """Calm and faults in turn, mostly for boards that matter, and aimed at runs if there are any.

    faults: how many there were. check: called at least once a second.
    """

    def __init__(
        self, project: Project, random: Random, seconds: float, check: Callable[[], None]
    ) -> None:
        self.faults = 0
        self._project = project
        self._random = random
        self._end = seconds
        self._latest_end = seconds + OVERTIME_S
        self._check = check
        self._apart: list[Board] = []

    def run(self, has_faults: bool) -> None:
        schedules = self._project._runs.schedules
        try:
            while not self._wait(
                self._random.uniform(*CALM_S) if has_faults else self._end, lambda: schedules
            ):
                self._strike()
            while True:
                for schedule in self._random.sample([*schedules.values()], len(schedules)):
                    self._follow_run(schedule, self._random.choice(MOMENTS) if has_faults else "")
        except _Over:
            pass

    def _strike(self, holder: Board | None = None) -> None:
        faults = (
            self._cut_power, self._cut_power, self._cut_link, self._partition, self._restart,
            self._stall, self._cut_router, self._cut_all_power,
        )  # fmt: skip
        self.faults += 1
        self._random.choice(faults)(holder or self._victim())

    def _victim(self) -> Board:
        project, random = self._project, self._random
        workers = {id for job in project._observer.jobs.values() for id in job.running}
        busy = [project.boards[id] for id in sorted(workers)]
        anyone = random.choice([*project.boards.values()])
        return random.choice([random.choice(busy or [anyone]), project.leader or anyone, anyone])

    # The runs of the apps' schedules

    def _follow_run(self, schedule: Scheduled, moment: str) -> None:
        """Go to its next run, and cause a fault at that one of MOMENTS, if any."""
        random, calls = self._random, len(schedule.calls)

        def has_started() -> bool:
            return len(schedule.calls) > calls

        def has_ended() -> bool:
            return not schedule.is_running()

        self._approach(schedule, has_started)
        if moment == OUTAGE:
            self.faults += 1
            return self._outage(random.randint(LEAD_S, LEAD_S + 2 * min(schedule.late_s, 86400)))
        self._wait(random.uniform(0, LEAD_S) if moment == BEFORE else 2 * LEAD_S, has_started)
        if moment == MIDDLE:
            lengths = [run.seconds for run in schedule.runs.values() if run.result == DONE]
            self._wait(random.uniform(0, max(lengths, default=CALM_S[1])), has_ended)
        elif moment == END:
            self._wait(math.inf, has_ended)  # its end isn't recorded yet
        if moment:
            holder = schedule.holder()
            board = self._project.boards[holder.board.id] if holder else None
            self._strike(random.choice([board, None]))

    def _approach(self, schedule: Scheduled, has_started: Callable[[], bool]) -> None:
        """Return shortly before its next run, or when none is to be expected."""
        jumps = self._project._jumps
        jumps.reset()
        while not self._wait(STEP_S, has_started):
            jumps.approach([schedule])
            wait_s = jumps.wait_s(schedule)
            if wait_s is not None and 0 <= wait_s <= LEAD_S:
                return
            if wait_s == math.inf:
                self._wait(CALM_S[1], has_started)  # long enough for a lost run to be reported
                return

    # Each fault returns when it is over.

    def _cut_power(self, board: Board) -> None:
        self._lasting(board.cut_power, board.restore_power)

    def _cut_link(self, board: Board) -> None:
        self._lasting(board.cut_link, board.restore_link)

    def _partition(self, board: Board) -> None:
        self._apart = [board]
        self._lasting(partial(self._project.partition, board), self._project.partition)
        self._apart = []

    def _restart(self, board: Board) -> None:
        board.restart()

    def _stall(self, board: Board) -> None:
        board.stall(self._random.uniform(*STALL_S))

    def _cut_router(self, board: Board) -> None:
        self._lasting(self._project.cut_router, self._project.restore_router)

    def _cut_all_power(self, board: Board) -> None:
        self._outage(0)

    def _outage(self, jump_s: int) -> None:
        boards = [*self._project.boards.values()]
        for one in boards:
            one.cut_power()
        if jump_s:
            self._project._jumps.advance_date(jump_s)
        for one in self._random.sample(boards, len(boards)):
            self._wait(self._random.uniform(0.1, 3))
            one.restore_power()

    def _lasting(self, begin: Callable[[], None], end: Callable[[], None]) -> None:
        random = self._random
        begin()
        self._wait(random.uniform(*(LONG_S if random.random() < LONG_SHARE else BRIEF_S)))
        if random.random() < SECOND_FAULT_SHARE and (other := self._victim()).has_power:
            other.cut_power()
            self._wait(random.uniform(*BRIEF_S))
            other.restore_power()
        end()

    # Time

    def _wait(self, seconds: float, until: Callable[[], object] | None = None) -> bool:
        """Return whether `until` has ended it early. Raises _Over."""
        project = self._project
        end = project.now + seconds
        while (left := round(min(end, self._end) - project.now, 3)) > 0:
            is_early = project._simulation.run(min(1, left), until)
            self._check()
            if self._is_in_first_run():
                self._end = min(max(self._end, project.now + CALM_S[1]), self._latest_end)
            if is_early:
                return True
        if end >= self._end:
            raise _Over
        return False

    def _is_in_first_run(self) -> bool:
        """Whether a run is going on whose end no seed of this length might ever show."""
        return not self._project._observer.findings and any(
            one.is_running() and one.calls[0].run is one.calls[-1].run
            for one in self._project._runs.schedules.values()
        )

    def able(self) -> set[int]:
        """The ids of the boards that can reach a majority."""
        project = self._project
        config = project._simulation.cluster
        able = {
            id
            for id, board in project.boards.items()
            if board.has_power and board.has_link and board not in self._apart
            and (project.has_router or config.link != WIFI and id in config.nodes)
        }  # fmt: skip
        return able if 2 * len(able.intersection(config.voters)) > len(config.voters) else set()
