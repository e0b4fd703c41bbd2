"""One seed of `raftctl simulate`: faults at random, and what they have brought out."""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from random import Random

from host_tools.config.model import WIFI
from host_tools.testing.board import Board
from host_tools.testing.findings import IDLE, Finding
from host_tools.testing.project import Project

CALM_S = 5, 30  # before each fault
BRIEF_S, LONG_S = (0.2, 15), (15, 120)  # that a fault lasts
LONG_SHARE = 0.25
STALL_S = 0.3, 2  # as in a request to a slow server
SECOND_FAULT_SHARE = 0.2  # of faults, during which another board loses its power
IDLE_S = 45  # beside its lock's time to live, for which a job may go undone


@dataclass(frozen=True)
class Options:
    """pins: (number, level) that no two boards may drive at once. values: stored at the start."""

    file: Path
    minutes: float
    pins: tuple[tuple[int, int], ...] = ()
    values: tuple[tuple[str, str], ...] = ()


@dataclass(frozen=True)
class Outcome:
    """driven: whether any board has driven it, for each named or guarded (pin, level)."""

    seed: int
    seconds: float
    faults: int
    findings: list[Finding]
    jobs: list[str]
    driven: dict[tuple[int, int], bool]


class _Over(Exception):
    """The seed's time has passed."""


def run(options: Options, seed: int, trace: Callable[[str], None] | None = None) -> Outcome:
    """trace: gets each line of the timeline."""
    with Project(options.file, seed, check=False) as project:
        observer = project._observer
        if trace:
            project._journal.on_entry = lambda entry: trace(str(entry))
        for key, value in options.values:
            project._client.put(key, value)
        schedule = Schedule(project, Random(seed), 60 * options.minutes)
        schedule.run()
        for pin, level in options.pins:
            if finding := project.overlap(pin, level):
                observer.report(finding)
        watched = [*options.pins, *(key[:2] for key in observer.guarded)]
        driven = {pin: bool(observer.periods(*pin)) for pin in watched}
        jobs = sorted(job.name for job in observer.jobs.values())
        return Outcome(seed, project.now, schedule.faults, project.findings, jobs, driven)


class Schedule:
    """Calm and faults in turn, mostly for boards that matter. faults: how many there were."""

    def __init__(self, project: Project, random: Random, seconds: float) -> None:
        self.faults = 0
        self._project = project
        self._random = random
        self._end = seconds
        self._apart: list[Board] = []
        self._idle: dict[str, tuple[int, float]] = {}  # by job: its starts, and since when

    def run(self) -> None:
        faults = (
            self._cut_power, self._cut_power, self._cut_link, self._partition, self._restart,
            self._stall, self._cut_router, self._cut_all_power,
        )  # fmt: skip
        try:
            while True:
                self._wait(self._random.uniform(*CALM_S))
                self.faults += 1
                self._random.choice(faults)(self._victim())
        except _Over:
            pass

    def _victim(self) -> Board:
        project, random = self._project, self._random
        workers = {id for job in project._observer.jobs.values() for id in job.running}
        busy = [project.boards[id] for id in sorted(workers)]
        anyone = random.choice([*project.boards.values()])
        return random.choice([random.choice(busy or [anyone]), project.leader or anyone, anyone])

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
        boards = [*self._project.boards.values()]
        for one in boards:
            one.cut_power()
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

    def _wait(self, seconds: float) -> None:
        """Raises _Over."""
        project = self._project
        end = min(project.now + seconds, self._end)
        while (left := round(end - project.now, 3)) > 0:
            project.run(min(1, left))
            self._check_jobs()
        if end == self._end:
            raise _Over

    def _check_jobs(self) -> None:
        """A job counts as idle only while a board that has it can reach a majority."""
        project = self._project
        observer, able = project._observer, self._able()
        for key, job in observer.jobs.items():
            starts, since = self._idle.get(key, (-1, 0))
            if job.running or job.has_returned or job.starts != starts or not job.boards & able:
                self._idle[key] = job.starts, project.now
            elif project.now - since > IDLE_S + job.ttl_s and job.name not in observer.findings:
                ms = round(1000 * project.now)
                message = (
                    f"no board has run {job.name} for {project.now - since:.0f} s, though a "
                    "majority was up"
                )
                observer.report(Finding(IDLE, job.name, message, ms, project._journal.before(ms)))

    def _able(self) -> set[int]:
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
