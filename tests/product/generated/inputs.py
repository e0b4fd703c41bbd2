"""Seeds for what all boards share: a setting, the time of day, and a reading without a range.

Each is judged by pins and true time. Boards of an older release may run beside the others, and
nothing is expected of their own pins.
"""

import tempfile
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from itertools import count
from pathlib import Path
from random import Random
from types import SimpleNamespace

from host_tools.client import ClusterError
from host_tools.folders import FIRMWARE
from host_tools.simulation import Board, Simulation, pins
from tests.product.harness.pump import Pump, cluster
from tests.product.harness.scenes import SNTP
from tests.product.harness.seeds import Result

PIN = 26
FAULTS = "cut_power", "reset", "update"
HEAD = """\
import asyncio
import probe
from machine import Pin
from raft import Node

node = Node.from_config()
"""
TARGETS = (
    'target = node.setting("target", 20, min=0, max=30)',
    'settings = node.dict("settings")\ntarget = lambda: settings.local("target", 20)',
    'settings = node.dict("settings")\ntarget = lambda: dict(settings.items()).get("target", 20)',
)
BED = """
heater = Pin(26, Pin.OUT, value=0)

def look(*_):
    heater.value(12 < target())

async def heat():
    while True:
        look()
        await asyncio.sleep(5)
"""
READERS = (
    "node.task(heat)\nnode.run()",
    "node.task(heat)\nnode.on_role(look)\nnode.run()",
    "node.reading('bed', max_age_s=60, measure=look)\nnode.run()",
    "async def main():\n    asyncio.create_task(node.serve())\n    await heat()\n"
    "asyncio.run(main())",
)
JOB = """
load = node.output(26, lock="load")

@node.exclusive("load")
async def work(number):
    while True:
        load.value({})
        await asyncio.sleep(1)

node.run()
"""
SENSOR = 'air = node.reading("air", {}max_age_s=20, measure=probe.sample)\n'
# (a first value, a later one, by how much sound sensors differ)
SCALES = (12, 0.2, 0.9), (0.1, -9, 0.9), (1013, 980, 1.5), (20000, 3000, 300), (1, 0, 0), (0, 1, 0)


class House(Pump):
    """samples: by board, what its sensor measures. firmwares: by board."""

    def __init__(self, simulation: Simulation, trace: Callable | None, folder: Path) -> None:
        super().__init__(simulation, 0, trace)
        self.samples: dict[int, float] = {}
        self.firmwares: dict[int, Path] = {}
        self._file = folder / "apps" / "pump.py"

    def install(self, source: str) -> None:
        self._file.parent.mkdir()
        self._file.write_text(HEAD + source + "\n")
        if self._trace:
            self._trace(self._file.read_text())
        for board in self.boards:
            self.deploy(board, 0)
            board.restore_power()

    def deploy(self, board: Board, ms: int) -> None:
        board.deploy(self._config(board), self._file, self.firmwares[board.id])

    def update(self, board: Board, ms: int) -> None:
        board.update(self._config(board), self._file, self.firmwares[board.id])

    def put(self, value: int) -> None:
        with self.computer.client(30) as client:
            client.put("settings/target", str(value))

    def fill_store(self) -> None:
        self.happened["full stores"] += 1
        with self.computer.client(30) as client, suppress(ClusterError):
            for number in count():
                client.put(f"filler/{number:050}", "x" * 60)

    def on_since(self, ms: int, boards: list[Board]) -> list[pins.Period]:
        periods = pins.periods({board.id: board.pins for board in boards}, PIN, 1)
        return [period for period in periods if period.end > ms]

    def _probe(self, boot: object) -> SimpleNamespace:
        return SimpleNamespace(sample=lambda: self.samples.get(boot.board.id))


def simulate(
    seed: int, trace: Callable | None = None, firmware: Path = FIRMWARE, old: Path | None = None
) -> Result:
    """old: the firmware of a release, which one board runs, or is rolled back to."""
    random, began = Random(seed), time.process_time()
    plot = (_restarts, _restarts, _lost_holder, _sensors)[seed % 4]
    described = cluster(3)
    if has_server := random.random() < 0.5:
        described = replace(described, clock=SNTP)
    with tempfile.TemporaryDirectory() as folder, Simulation(described, seed) as simulation:
        house = House(simulation, trace, Path(folder))
        house.firmwares = {board.id: firmware for board in house.boards}
        new = random.sample(house.boards, 3)
        if old:
            house.firmwares[new.pop().id] = old
        for board in house.boards:
            board.habits, board.has_small_heap = {"flash", "wakeups", "wrap"}, random.random() < 0.7
            board.join_ms = random.randint(300, 3000)
        house.happened[plot.__name__[1:].replace("_", " ")] += 1
        failure = plot(house, random, new, has_server)
        took_s = time.process_time() - began
        return Result(seed, failure, simulation.now / 1000, took_s, house.happened)


def _swap_releases(house: House, random: Random, new: list[Board]) -> None:
    """The old board is upgraded, and another one is rolled back."""
    for old in [board for board in house.boards if board not in new and random.random() < 0.5]:
        other, firmwares = new.pop(0), house.firmwares
        firmwares[old.id], firmwares[other.id] = firmwares[other.id], firmwares[old.id]
        new.append(old)
        for board in old, other:
            house.inflict("deploy", board, 0)
            house.simulation.run(12)


def _restarts(house: House, random: Random, new: list[Board], has_server: bool) -> str:
    """The bed has 12 degrees. The default and an earlier value would heat it, and the last not."""
    run, reader = house.simulation.run, random.choice(READERS)
    house.install(random.choice(TARGETS) + BED + reader)
    run(6)
    house.put(25)
    if random.random() < 0.3:
        house.fill_store()
    run(random.choice((0, 35)))
    house.put(5)
    run(6)
    _swap_releases(house, random, new)
    run(6 * (len(new) < 3))
    since_ms = house.simulation.now
    for _ in range(random.randint(1, 3)):
        board, how = random.choice(new), random.choice((*FAULTS, "blackout", "alone", "blank"))
        if how == "blank" and "serve" not in reader:  # A read in that coroutine can't wait.
            board.cut_power()
            board.erase()
            house.inflict("cut_power", board, 1000)
        elif how in FAULTS:
            house.inflict(how, board, random.randint(500, 5000))
        else:
            for one in house.boards:
                house.inflict("cut_power", one, 12000 if how == "alone" and one != board else 900)
        run(25)
    if periods := house.on_since(since_ms, new):
        return f"a heater is on in spite of the setting: {periods[0]}"
    house.put(25)
    is_heating = run(8, lambda: all(board.pins.get(PIN) for board in new))
    return "" if is_heating else "a board doesn't follow the setting"


def _lost_holder(house: House, random: Random, new: list[Board], has_server: bool) -> str:
    """A lamp is on while its job knows the right time. Without a server, that is set once."""
    run, utc = house.simulation.run, house.simulation.timeline.utc
    house.install(JOB.format(f"0 <= (node.utc() or 0) - {int(utc())} < 3600"))
    run(12)
    if not has_server:
        new[0].node.time_of_day.correct(round(1000 * utc()), "raftctl")
    run(25)
    if random.random() < 0.3:
        house.fill_store()
    for _ in range(2):
        victims = house.boards if has_server and random.random() < 0.4 else [house.holder()]
        for board in filter(None, victims):
            house.inflict(random.choice(FAULTS[:2]), board, random.randint(500, 9000))
        run(15)
        if not run(45, house.holder):
            return "the lamp stays off"
        run(25)
    return ""


def _sensors(house: House, random: Random, new: list[Board], has_server: bool) -> str:
    """The load is on once the value has changed. One sensor may be stuck."""
    run, (first, later, error) = house.simulation.run, random.choice(SCALES)
    errors = {board.id: random.uniform(-error, error) if error else 0 for board in house.boards}
    house.samples = {id: first + errors[id] for id in errors}
    nearer = f"air.value is not None and abs(air.value - {later}) < abs(air.value - {first})"
    house.install(
        SENSOR.format(random.choice(("", "min=-99, ", "max=99999, "))) + JOB.format(nearer)
    )
    run(20)
    if random.random() < 0.3:
        house.fill_store()
    _swap_releases(house, random, new)
    others = [board for board in house.boards if board not in new] or house.boards
    sources = [board for board in others if board.node.readings[0].is_source()]
    stuck = random.choice([None, random.choice(others), *sources * 3])
    house.happened["stuck sensors"] += bool(stuck)
    house.samples |= {
        board.id: later + errors[board.id] for board in house.boards if board != stuck
    }
    for _ in range(70):
        run(1)
        for board in house.boards:
            if board != stuck and board.node.about["sensors"]["air"] != "ok":
                return f"the sound sensor of board {board.id} is named"
    return "" if house.holder() else "the load is off, though two sensors call for it"
