"""Apps of the kinds that owners write, and parts that they add although no job needs them.

Each function adds to a scenario. The module `probe` is the apps' hardware (simulator.py). It is
always cold and the sump is always full, so a gap in the work shows.
"""

from dataclasses import replace
from random import Random
from typing import Any

from tests.product.comparison.scenario import Scenario

HEAD = """\
import asyncio
import probe
from raft import Node

node = Node.from_config()
"""
READING = """
air = node.reading("air", min=-20, max=60, max_age_s={max_age_s})
"""
# An exception of the sensor ends this task, and the firmware starts it again.
PLAIN_TASK = """
@node.task
async def sample():
    while probe.has_sensor:
        air.report(probe.celsius())
        await asyncio.sleep(4)
"""
CAREFUL_TASK = """
@node.task
async def sample():
    while probe.has_sensor:
        try:
            air.report(probe.celsius())
        except OSError:
            pass
        await asyncio.sleep(4)
"""
MEASURE = """
sensor = probe.celsius if probe.has_sensor else None
air = node.reading("air", min=-20, max=60, max_age_s={max_age_s}, measure=sensor)
"""
CONTROL_LOOP = """
relay = node.output(26, lock="job", max_on_s=3600, min_off_s={min_off_s})

@node.exclusive("job")
async def control(number):
    while True:
        {step}
        await asyncio.sleep(2)
"""
SELF_TIMED = """
relay = node.output(26, lock="job", max_on_s={max_on_s})

@node.exclusive("job")
async def water(number):
    while True:
        relay.on()
        await asyncio.sleep({on_s})
        relay.off()
        await asyncio.sleep(570)
"""
SCHEDULE = """
relay = node.output(26, lock="job", max_on_s=60)

@node.schedule("job", {when}, resume={resume}, late_s={late_s})
async def water(run):
    if {skips}:
        run.skip("not needed")
    relay.on()
    await run.sleep({seconds})
"""
CLOCK_CHIP = """
@node.task
async def read_chip():
    while True:
        node.set_time(probe.read_chip())
        await asyncio.sleep({period_s})
"""
DISPLAY = """
async def draw():
    while True:
        probe.draw()
        await asyncio.sleep(3)

@node.task
async def display():
    {start}
"""
TIMES_OF_DAY = 'at="0:00:25, 0:01:00, 0:01:35, 0:02:10, 0:02:45"'
IS_COLD = "air.value is not None and air.value < 20"


def thermostat(base: Scenario, random: Random) -> Scenario:
    base = _with_reading(base, random, "used reading", (20, 30, 60))
    return _with_control_loop(base, random, f"relay.value({IS_COLD})")


def sump(base: Scenario, random: Random) -> Scenario:
    return _with_control_loop(with_unused_reading(base, random), random, "relay.on()")


def measuring_job(base: Scenario, random: Random) -> Scenario:
    reading = READING.format(max_age_s=random.choice((30, 120)))
    base = _add(base, reading, "own reading", sensors=tuple(_ids(base)))
    step = "celsius = probe.celsius(); air.report(celsius); relay.value(celsius < 20)"
    return _with_control_loop(base, random, step)


def self_timed_job(base: Scenario, random: Random) -> Scenario:
    on_s, max_on_s = random.choice([(30, 40), (40, 45), (30, 100)])
    traits = ["max_on_s below two runs"] * (max_on_s < 2 * on_s)
    return _add(base, SELF_TIMED.format(on_s=on_s, max_on_s=max_on_s), "exclusive", *traits)


def schedule_with_reading(base: Scenario, random: Random) -> Scenario:
    base = _with_reading(base, random, "used reading", (20, 60, 600))
    use = random.choice([(f"not ({IS_COLD})", "15"), ("False", f"20 if {IS_COLD} else 5")])
    when = random.choice(("every_s=35", TIMES_OF_DAY))
    return _with_schedule(replace(base, has_sntp=when == TIMES_OF_DAY), random, when, *use)


def timer(base: Scenario, random: Random) -> Scenario:
    sources = random.choice([["SNTP"], ["clock chip"], *[["SNTP", "clock chip"]] * 2])
    chip = CLOCK_CHIP.format(period_s=random.choice((10, 60))) * ("clock chip" in sources)
    base = _add(base, chip, *sources, has_sntp="SNTP" in sources)
    return _with_schedule(base, random, TIMES_OF_DAY, "False", "15")


def with_unused_reading(base: Scenario, random: Random) -> Scenario:
    return _with_reading(base, random, "unused reading", (30, 120, 600))


def with_display(base: Scenario, random: Random) -> Scenario:
    if random.random() < 0.5:
        return _add(base, DISPLAY.format(start="await draw()"), "display")
    return _add(base, DISPLAY.format(start="asyncio.create_task(draw())"), "display", "create_task")


def _with_reading(base: Scenario, random: Random, trait: str, ages_s: tuple[int, ...]) -> Scenario:
    ids = _ids(base)
    sensors = sorted(random.sample(ids, min(len(ids), random.choice((1, 1, 2, 3, 3)))))
    source = random.choice((READING + PLAIN_TASK, READING + CAREFUL_TASK, MEASURE))
    source = source.format(max_age_s=random.choice(ages_s))
    return _add(base, source, trait, sensors=tuple(sensors))


def _with_control_loop(base: Scenario, random: Random, step: str) -> Scenario:
    source = CONTROL_LOOP.format(step=step, min_off_s=random.choice((0, 0, 5)))
    return _add(base, source, "exclusive")


def _with_schedule(base: Scenario, random: Random, when: str, skips: str, seconds: str) -> Scenario:
    options = {"resume": random.random() < 0.5, "late_s": random.choice((15, 3600, 3600))}
    source = SCHEDULE.format(when=when, skips=skips, seconds=seconds, **options)
    return _add(base, source, "schedule")


def _ids(base: Scenario) -> list[int]:
    return [*range(1, 1 + base.nodes), *range(11, 11 + base.clients)]


def _add(base: Scenario, source: str, *traits: str, **changes: Any) -> Scenario:
    return replace(base, source=base.source + source, traits=base.traits + traits, **changes)
