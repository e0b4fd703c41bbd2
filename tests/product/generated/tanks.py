"""Seeds for locks and limits: a job of any type fills a tank, and is judged by its pump's pin."""

import tempfile
import time
from contextlib import suppress
from pathlib import Path
from random import Random
from types import SimpleNamespace

from host_tools.client import ClusterError, Refused
from host_tools.folders import FIRMWARE
from host_tools.ops.backup import pauses
from host_tools.ops.diagnosis import survey
from host_tools.simulation import Simulation
from tests.product.harness.observers import relay_overlap, relay_periods
from tests.product.harness.pump import Pump, cluster
from tests.product.harness.seeds import Result

MAX_ON_S, FILL_S = 8, 3
REST_S = 200  # Any rest after up to three overruns is shorter.
SHAPES = (1, 0), (1, 1), (3, 0)  # nodes and client boards
HEAD = """
import asyncio, probe
from raft import Node
from raft.lock import LockLost

node = Node.from_config()
pump = node.output(26, lock="pump", **node.settings["options"])
ttl_s = node.settings["ttl_s"]

async def fill(sleep):
    pump.on()
    await sleep(%d)
    while probe.is_stuck():
        await sleep(1)

async def borrow():
    try:
        async with node.lock("pump", ttl_s):
            await fill(asyncio.sleep)
    except LockLost:
        pass
    await asyncio.sleep(8)
"""
# By type: the job that has to stop, and its source
JOBS = {
    "exclusive": ("pump", """
@node.exclusive("pump", ttl_s)
async def job(number):
    while True:
        await fill(asyncio.sleep)
        pump.off()
        await asyncio.sleep(4)
"""),
    "rotate": ("pump", """
@node.exclusive("pump", ttl_s, rotate=True)
async def job(number):
    await asyncio.sleep(2)
    await fill(asyncio.sleep)
"""),
    "schedule": ("pump", """
@node.schedule("pump", every_s=20, ttl_s=ttl_s)
async def job(run):
    pump.on()
    await run.sleep(0.3)  # This regular on-time mustn't hide the overrun that follows.
    pump.off()
    await run.sleep(2)
    await fill(run.sleep)
"""),
    "shared": ("lawn", """
@node.schedule("lawn", every_s=20, ttl_s=ttl_s, lock="pump")
async def job(run):
    await fill(run.sleep)
"""),
    "block": ("pump", """
@node.task
async def job():
    while True:
        await borrow()
"""),
    "block in a job": ("tank", """
@node.exclusive("tank", ttl_s)
async def job(number):
    while True:
        await borrow()
"""),
}  # fmt: skip
LASTING = [*JOBS]


class Tank(Pump):
    """A context manager. old: the firmware of the last release, or None."""

    def __init__(self, seed, type, shape, trace=None, firmware=FIRMWARE, old=None, **settings):
        self._folder = tempfile.TemporaryDirectory(prefix="raft-tank-")
        app, (self.job, source) = Path(self._folder.name, "apps", "pump.py"), JOBS[type]
        app.parent.mkdir()
        app.write_text(HEAD % FILL_S + source + "\nnode.run()\n")
        settings = {"options": {"max_on_s": MAX_ON_S}} | settings
        super().__init__(Simulation(cluster(*shape, **settings), seed), 0, trace, firmware, app)
        self.new, self.old, self.run = firmware, old, self.simulation.run
        self.is_stuck = False

    def __enter__(self):
        return self

    def __exit__(self, *error):
        self.simulation.__exit__()
        self._folder.cleanup()

    def _probe(self, boot):
        return SimpleNamespace(is_stuck=lambda: self.is_stuck)

    def install(self, firmware, boards=None):
        for board in boards or self.boards:
            board.press_reset()
            board.deploy(self._config(board), self._version[0], firmware)
            board.restore_power()

    def lengths_s(self):
        """Of the on-times that have ended."""
        periods = relay_periods(self.boards, 0)
        return [(one.end - one.start) / 1000 for one in periods if one.end <= self.simulation.now]

    def floods(self):
        return sum(length_s > FILL_S + 2 for length_s in self.lengths_s())

    def await_flood(self):
        before = self.floods()
        return self.run(REST_S + MAX_ON_S, lambda: self.floods() > before)

    def await_fill(self):
        """Whether a regular on-time comes."""
        before = len(self.lengths_s())
        return self.run(
            REST_S, lambda: any(abs(one - FILL_S) < 1 for one in self.lengths_s()[before:])
        )

    def blackout(self):
        for board in self.boards:
            self.inflict("cut_power", board, 2000)
        self.run(10)

    def fill_store(self):
        self.happened["stores filled"] += 1
        with self.computer.client() as client:
            for size in 1000, 100, 1:
                with suppress(ClusterError):
                    for number in range(1000):
                        client.put(f"filler/{size}.{number}", "x" * size)

    def restore_holds(self):
        """As an export, and an import into a new cluster."""
        key = b"_hold/" + self.job.encode()
        with self.computer.client() as client:
            saved = pauses.saved({key: client.get(key)})[key]
            client.delete(key)
            pauses.restore(client, key, saved)

    def verdict(self):
        with self.computer.client() as client:
            return survey.take(client, 1).verdict


def simulate(seed, trace=None, firmware=FIRMWARE, old=None, plot=None, type=None):
    """As `tests.product.harness.seeds.simulate`. With `old`, boards change between the versions."""
    random, began = Random(seed), time.process_time()
    plot = plot or random.choice((stuck, stuck, sticks_at_times, writes, deletion))
    type = type or random.choice(LASTING)
    shape = (3, 0) if plot is deletion else random.choice(SHAPES)
    settings = {"ttl_s": 60, "options": {}} if plot is deletion else {}
    with Tank(seed, type, shape, trace, firmware, old, **settings) as tank:
        tank.happened[f"tanks: {plot.__name__}"] += 1
        failure = plot(tank, random) or relay_overlap(tank.boards, 0, tank.simulation.now) or ""
        now_s = tank.simulation.now / 1000
        return Result(seed, failure, now_s, time.process_time() - began, tank.happened)


def stuck(tank, random):
    """The float sticks for good. The pump floods twice, and then waits for the owner."""
    tank.install(tank.old or tank.new)
    if not tank.await_fill():
        return "the pump doesn't start"
    if tank.old:
        tank.install(tank.new)
        tank.await_fill()
    if random.random() < 0.4:
        tank.fill_store()
    tank.is_stuck = True
    tank.await_flood()
    tank.run(2)
    if random.random() < 0.5:
        tank.blackout()
    if not tank.await_flood():
        return "one overrun has stopped the job"
    tank.run(3)
    count = len(relay_periods(tank.boards, 0))
    if random.random() < 0.5:
        tank.blackout()
    board = tank.boards[-1]
    board.boot.loop.call_soon(board.node.beside, "test", board.node.job_control(tank.job).unpause)
    with tank.computer.client() as client:
        client.pause_job(tank.job, 1)
    if random.random() < 0.3:
        tank.restore_holds()
    if tank.old:
        tank.install(tank.old, tank.boards[1:] or tank.boards)
    tank.run(REST_S)
    if tank.old:
        tank.install(tank.new, tank.boards[:1])
        tank.run(15)
    if len(relay_periods(tank.boards, 0)) > count:
        return f"the pump goes on after two overruns: {tank.lengths_s()}"
    text = tank.verdict().text
    if f"job {tank.job} is stopped, since pin 26" not in text or "--unpause" not in text:
        return f"the verdict doesn't name the stop: {text}"
    tank.is_stuck = False
    with tank.computer.client() as client:
        client.unpause_job(tank.job)
    return "" if tank.await_fill() else "the owner can't end the stop"


def sticks_at_times(tank, random):
    """Regular on-times lie between the overruns. Only the owner's unpause clears the first."""
    tank.start()
    for is_cleared in True, False:
        tank.is_stuck = True
        tank.await_flood()
        tank.is_stuck = False
        if not (tank.await_fill() and tank.await_fill()):
            return f"one overrun has stopped the job: {tank.lengths_s()}"
        if is_cleared:
            with tank.computer.client() as client:
                client.unpause_job(tank.job)
    random.choice((tank.blackout, tank.fill_store, tank.restore_holds, tank.await_fill))()
    tank.is_stuck = True
    tank.await_flood()
    tank.is_stuck = False
    return f"the pump goes on after two overruns: {tank.lengths_s()}" if tank.await_fill() else ""


def writes(tank, random):
    """The owner writes to the lock and the records, while the lock is missing, free or held."""
    tank.install(tank.new)
    if tank.old:
        tank.install(tank.old, tank.boards[-1:])
    tank.run(3)
    with tank.computer.client() as client:
        for _ in range(12):
            key = random.choice(("pump", "pump", f"_hold/{tank.job}", f"_jobs/{tank.job}"))
            value = random.choice(("on", "[1]", "-3", "999999999", "7 me 999999999", "x" * 96))
            with suppress(Refused):
                match random.randrange(3):
                    case 0:
                        client.put(key, value, random.choice((None, 5)))
                    case 1:
                        client.cas(key, client.get(key), value)
                    case _:
                        client.add(key, -100)
                return f"{key} has taken {value}"
            tank.run(random.uniform(0, 4))
    return "" if tank.await_fill() else "the pump has stopped"


def deletion(tank, random):
    """The lock is deleted while its holder is cut off. The other boards may restart."""
    tank.start()
    tank.is_stuck = True
    tank.run(60, tank.holder)
    tank.run(5)
    holder = tank.holder()
    others = [board for board in tank.boards if board is not holder]
    tank.lose_link(holder, 200_000)
    tank.run(3)
    if restarts := random.random() < 0.5:
        tank.install(tank.new, others)
        tank.run(4)
    with tank.computer.client() as client:
        client.delete("pump")
    if tank.old:
        tank.run(3)
        tank.install(tank.old, others[:1])
    elif not restarts:
        tank.install(tank.new, others)
    has_successor = tank.run(150, lambda: tank.holder() in others)
    return "" if has_successor else "no board takes the deleted lock"
