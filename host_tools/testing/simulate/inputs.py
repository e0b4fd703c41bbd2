"""Moves the inputs that the apps read, and makes their sensors fail."""

from random import Random

from host_tools.testing.journal import INPUTS
from host_tools.testing.project import Project

FIRST_MS = 8000, 20_000  # until an input first moves
BRIEF_MS, LONG_MS = (200, 1500), (4000, 40_000)  # for which it keeps a value
BRIEF_SHARE = 0.3
RANGES = {
    "volts": (0.05, 3.25), "temperature": (-20, 70), "humidity": (5, 100), "touch": (30, 800),
    "pulse_us": (150, 25_000),
}  # fmt: skip
WORKING_MS, FAILING_MS = (20_000, 50_000), (3000, 25_000)  # of sensors


class Inputs:
    """An input has the same value on all boards, which depends only on seed, name and time.

    So a seed's runs with and without faults can be compared. moved: the names of the inputs.
    sensor_faults: how many there were.
    """

    def __init__(self, project: Project, seed: int, fails_sensors: bool) -> None:
        self.moved: set[str] = set()
        self.sensor_faults = 0
        self._project = project
        self._timeline = project._simulation.timeline
        self._seed = seed
        self._readers: dict[str, list[int]] = {}  # the ids of the boards, by input
        self._values: dict[str, float] = {}
        self._random = Random(f"{seed} sensors")
        if fails_sensors:
            self._restore_sensors([])

    def are_read(self) -> bool:
        """Whether any app has an input or a sensor."""
        return any(
            board.circuit.has_sensors or board.circuit.used.keys() - board._firmware_pins
            for board in self._project.boards.values()
        )

    def discover(self) -> None:
        """Take over the inputs that the apps have started to use, unless desk/ has set them."""
        for id, board in self._project.boards.items():
            for name, default in [*board.circuit.used.items()]:
                is_known = name.isdigit() or name.partition(".")[2] in RANGES
                if not is_known or name in board.circuit.inputs or name in board._firmware_pins:
                    continue
                if name not in self._readers:
                    random = Random(f"{self._seed} {name}")
                    self._readers[name], self._values[name] = [], default
                    self._plan(name, random, random.randint(*FIRST_MS))
                if id not in self._readers[name]:
                    self._readers[name].append(id)
                    if name in self.moved:
                        board.circuit.set(name, self._values[name])

    def _plan(self, name: str, random: Random, ms: int) -> None:
        self._timeline.at(ms, self._move, name, random, ms)

    def _move(self, name: str, random: Random, ms: int) -> None:
        value = self._values[name] = _next_value(name, self._values[name], random)
        ms += random.randint(*(BRIEF_MS if random.random() < BRIEF_SHARE else LONG_MS))
        if ms > self._timeline.now:  # otherwise it catches up, after a late first use
            self.moved.add(name)
            self._project._journal.add(self._timeline.now, INPUTS, f"{name} is set to {value}")
            for id in self._readers[name]:
                self._project.boards[id].circuit.set(name, value)
        self._plan(name, random, ms)

    def _fail_sensors(self) -> None:
        """Those of one board; half of the time one that runs a job."""
        project, random = self._project, self._random
        ids = [id for id, board in project.boards.items() if board.circuit.has_sensors]
        busy = [id for job in project._observer.jobs.values() for id in job.running if id in ids]
        victims = random.sample(random.choice([ids, busy or ids]), bool(ids))
        for id in victims:
            self.sensor_faults += 1
            project.boards[id].fail_sensors()
        end = self._timeline.now + random.randint(*FAILING_MS)
        self._timeline.at(end, self._restore_sensors, victims)

    def _restore_sensors(self, ids: list[int]) -> None:
        for id in ids:
            self._project.boards[id].restore_sensors()
        start = self._timeline.now + self._random.randint(*WORKING_MS)
        self._timeline.at(start, self._fail_sensors)


def _next_value(name: str, value: float, random: Random) -> float:
    """A reading alternates between the halves of its range, so that it soon crosses a threshold."""
    if name.isdigit():
        return 1 - value
    low, high = RANGES[name.partition(".")[2]]
    middle = (low + high) / 2
    end = high if value < middle else low
    return round(random.choice([end, *[random.uniform(middle, end)] * 2]), 2)
