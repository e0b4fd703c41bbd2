"""What the owner of a generated app did, and what could be seen from outside. Times are true."""

import math
from dataclasses import dataclass, field


@dataclass
class Run:
    """As its schedule's record shows it. resumptions: that boards have announced."""

    number: int
    start_s: float
    end_s: float = math.inf
    result: str = "running"
    resumptions: int = 0
    next_s: float = math.inf  # when the run after it started


@dataclass
class Fault:
    """holds_pins: the board may be unable to switch an output off meanwhile."""

    board: int
    start_s: float
    end_s: float
    holds_pins: bool


@dataclass
class Relay:
    """type: "dead" or "welded"."""

    board: int
    type: str
    start_s: float
    end_s: float = math.inf


@dataclass
class Defect:
    """type: "dead board", or one of `heating.DEFECTS`."""

    board: int
    type: str
    start_s: float
    end_s: float = math.inf


@dataclass
class Verdict:
    at_s: float
    is_healthy: bool
    spare: int
    text: str


@dataclass
class Diary:
    """runs, missed: by schedule. settings: by name, each (time, value) that was written.

    periods: by pin, each (start, end, board) in which it was on. calm_s: since when nothing was
    disturbed. skew: the share by which a board's clock may be off. clocks: each (time, board, the
    error of its time of day) that was sampled. missed_s: by schedule, when it last missed a run.
    paused: the schedules that ever were. has_failures: whether a board has reported one of a job.
    has_bad_input: whether a setting or a source of time ever was wrong.
    planned_s: by schedule, when it first announced a time of day.
    """

    runs: dict = field(default_factory=dict)
    missed: dict = field(default_factory=dict)
    settings: dict = field(default_factory=dict)
    faults: list = field(default_factory=list)
    periods: dict = field(default_factory=dict)
    clocks: list = field(default_factory=list)
    relays: list = field(default_factory=list)
    defects: list = field(default_factory=list)
    verdicts: list = field(default_factory=list)
    missed_s: dict = field(default_factory=dict)
    planned_s: dict = field(default_factory=dict)
    paused: set = field(default_factory=set)
    has_failures: bool = False
    has_bad_input: bool = False
    boards: int = 0
    calm_s: float = 0
    end_s: float = 0
    skew: float = 0

    def values(self, name, default, start_s, end_s):
        """All that the setting may have had in that time."""
        written = self.settings.get(name, [])
        before = [default, *(value for at, value in written if at < start_s)]
        return [before[-1], *(value for at, value in written if start_s <= at <= end_s)]

    def faults_in(self, start_s, end_s):
        return [one for one in self.faults if one.start_s <= end_s and start_s <= one.end_s]
