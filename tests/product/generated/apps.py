"""Generates apps with schedules: their description, which the judge reads, and their source."""

from dataclasses import dataclass, field, replace
from itertools import count

PINS = 4, 5, 13, 14, 16, 17, 18, 19, 21, 22, 23, 25, 27, 32, 33
PUMP = 26  # which several programs share
TTL_S = 10
PROOF_S = 2
FIRST_DUE_S = 12
MAX_SETTING_S = 25
MAX_AGE_S = 30  # of the heating's reading


@dataclass(frozen=True)
class Step:
    """type: a key of SOURCES. seconds: for each pin, the default of the setting `s<pin>`."""

    type: str
    pins: tuple = ()
    seconds: tuple = ()


@dataclass(frozen=True)
class Program:
    """A schedule. times: seconds after midnight; without them it runs every `period_s`.

    pump: how it uses PUMP. "lock=" and "with" take the pump's lock by that option or statement.
    "own" has the pump under its schedule's lock, and "borrows" under another schedule's.
    """

    name: str
    steps: tuple
    period_s: int
    times: tuple = ()
    resume: bool = False
    late_s: int = 3600
    max_on_s: int = 0
    min_off_s: int = 0
    pump: str = ""
    rotate: bool = False
    has_proof: bool = False

    @property
    def pins(self):
        return [pin for step in self.steps for pin in step.pins]


@dataclass(frozen=True)
class App:
    """gives_way: the id of a board that leaves every run to the others, or 0.

    is_declared: whether it declares its settings. has_chips: whether its boards read clock chips.
    computer: the id of a member whose pins are imitated and drive nothing, or 0.
    rooms: the number of jobs of a heating (heating.py). sensors, relays: the boards with its parts.
    """

    programs: tuple
    gives_way: int = 0
    defaults: dict = field(default_factory=dict)
    is_declared: bool = False
    has_chips: bool = False
    computer: int = 0
    rooms: int = 0
    sensors: list = field(default_factory=list)
    relays: list = field(default_factory=list)


# Each is the body of a function, with its pins as `a` and `b`. The mistakes happen in odd runs.
SOURCES = {
    "zone": "{a}.on(); await run.sleep({sa}); {a}.off()",
    "zone if set": "if seconds := {sa}:\n    {a}.on(); await run.sleep(seconds); {a}.off()",
    "polled zone": "{a}.on()\nfor _ in range({sa}):\n    await run.sleep(1)\n{a}.off()",
    "left on": "{a}.on(); await run.sleep({sa})",
    "child task": "await asyncio.create_task(dose(run, {a}, {sa}))",
    "pause": "await run.sleep({pause})",
    "lead": "{a}.on(); await run.sleep({sa}); await dose(run, {b}, {sb}); {a}.off()",
    "repeated lead": "{a}.on(); await run.sleep({sa}, True); await dose(run, {b}, {sb}); {a}.off()",
    "parallel": "await asyncio.gather(dose(run, {a}, {sa}), dose(run, {b}, {sb}))",
    "hang": "{a}.on(); await run.sleep({sa}); await asyncio.sleep(run.number % 2 * 1e5); {a}.off()",
    "overrun": "{a}.on(); await run.sleep({sa} + 300 * (run.number % 2)); {a}.off()",
    "error": "{a}.on(); await run.sleep({sa}); 1 / (1 - run.number % 2); {a}.off()",
    "stray task": "asyncio.create_task(stray({a}))",
}  # fmt: skip
LEADS, ENDLESS = ("lead", "repeated lead"), ("hang", "overrun")
ORDINARY = "zone", "zone", "zone if set", "polled zone", "child task", "pause", *LEADS, "parallel"
LAST = "left on", "error", "stray task", *ENDLESS
HEAD = """\
import asyncio
import probe
from raft import Node
from raft.lock import GiveWay

node = Node.from_config()
settings = node.dict("settings")

async def dose(run, output, seconds):
    output.on()
    await run.sleep(seconds)
    output.off()

async def stray(output):
    await asyncio.sleep(2)
    try:
        output.on()
    except RuntimeError:
        pass
"""


CHIPS = """\
node.utc()

@node.task
async def read_chip():
    while True:
        if reading := probe.read_chip():
            node.set_time(reading)
        await asyncio.sleep(6)
"""


HEATING = """\
if probe.has("dead app"):
    raise OSError(19)

def measure():
    if probe.has("dead sensor") or probe.has("glitches") and node.events.uptime() % 20000 < 4000:
        raise OSError(116)
    return 35 if probe.has("stuck sensor") else 10

own = measure if node.id in {app.sensors} else None
air = node.reading("air", max_age_s={max_age_s}, tolerance=3, measure=own)

def room(name, pin):
    valve = node.output(pin, lock=name)

    @node.exclusive(name)
    async def heat(number):
        while not probe.has("failing jobs"):
            valve.value(air.value is not None and air.value < 20)
            await asyncio.sleep(2)
        raise ValueError("the thermostat of %s sends nothing that makes sense" % name)

for pin in {pins} if node.id in {app.relays} else ():
    room("room_at_pin_%d" % pin, pin)
"""


def generate(random):
    pins = iter(random.sample(PINS, len(PINS)))
    pumps = random.choice([[""], [""], [""], ["lock="] * 2, ["with"] * 2, ["own", "borrows"]])
    programs = tuple(_program(random, f"p{n}", pump, pins) for n, pump in zip(count(1), pumps))
    return replace(_app(programs), is_declared=random.random() < 0.4)


def with_long_steps(app, random):
    """One program that is resumed, in which a takeover leaves much of each step."""
    pins = iter(random.sample(PINS, len(PINS)))
    steps = tuple(_step(random, random.choice(ORDINARY), pins, (14, 20, 24)) for _ in range(3))
    program = replace(app.programs[0], steps=steps, resume=True, pump="", max_on_s=0, late_s=3600)
    return _app((replace(program, period_s=120, times=()),))


def _app(programs, gives_way=0):
    steps = [step for program in programs for step in program.steps]
    defaults = dict(pair for step in steps for pair in zip(step.pins, step.seconds, strict=False))
    return App(programs, gives_way, defaults)


def _step(random, type, pins, lengths_s=(1, 3, 8, 14, 20)):
    number = 0 if type == "pause" else 2 if type in (*LEADS, "parallel") else 1
    seconds = tuple(random.choice(lengths_s) for _ in range(max(1, number)))
    return Step(type, tuple(next(pins) for _ in range(number)), seconds)


def _program(random, name, pump, pins):
    types = [random.choice(ORDINARY) for _ in range(random.randint(1, 1 if pump else 3))]
    if random.random() < 0.4:
        types[-1:] = [*types[-1:] * (len(types) < 3 and not pump), random.choice(LAST)]
    types = ["zone" if pump and one in ("pause", "stray task") else one for one in types]
    steps = [_step(random, type, pins) for type in types]
    period_s = random.choice((45, 70, 100))
    first_s = FIRST_DUE_S + random.choice((0, 0, 4, 20)) * bool(pump)
    is_endless = steps[-1].type in ENDLESS
    return Program(
        name, tuple(steps), period_s, pump=pump,
        times=tuple(range(first_s, first_s + 24 * period_s, period_s)) * (random.random() < 0.5),
        resume=random.random() < 0.75,
        late_s=random.choice((0, 15, 3600, 3600, 3600)),
        max_on_s=random.choice((22, 30) if is_endless else (0, 0, 60, 18)),
        min_off_s=random.choice((0, 0, 0, 4)),
        rotate=random.random() < 0.3 and pump not in ("own", "borrows"),
    )  # fmt: skip


def with_one_zone(app, gives_way):
    steps = (Step("zone", PINS[:1], (14,)),)
    return _app((Program("p1", steps, app.programs[0].period_s, resume=True),), gives_way)


def with_proof(app, random):
    (program,) = with_one_zone(app, 0).programs
    options = {name: random.random() < 0.7 for name in ("rotate", "resume")}
    return _app((replace(program, period_s=45, has_proof=True, **options),))


def with_other_options(app, random):
    """As a later deployment might have it."""
    programs = [
        replace(one, resume=not one.resume) if random.random() < 0.4 else one
        for one in app.programs
    ]
    return replace(app, programs=tuple(programs))


def source(app):
    lines = [HEAD, *[CHIPS] * app.has_chips]
    if app.rooms:
        lines.append(HEATING.format(app=app, max_age_s=MAX_AGE_S, pins=PINS[: app.rooms]))
    for pin, default in app.defaults.items():
        line = f"s{pin} = lambda: settings.local('s{pin}', {default})"
        if app.is_declared:
            line = f"s{pin} = node.setting('s{pin}', {default}, min=0, max={MAX_SETTING_S})"
        lines.append(line)
    if any(program.pump for program in app.programs):
        lock = app.programs[0].name if app.programs[0].pump == "own" else "pump"
        lines.append(f"pump = node.output({PUMP}, lock={lock!r})")
    for program in app.programs:
        lines += _outputs(program) + _function(app, program)
    return "\n".join([*lines, "node.run()", ""])


def clock_times(times):
    return ",".join(f"{s // 3600}:{s // 60 % 60:02}:{s % 60:02}" for s in times)


def _outputs(program):
    limits = "".join(
        f", {name}={seconds}"
        for name in ("max_on_s", "min_off_s")
        if (seconds := getattr(program, name))
    )
    if program.has_proof:
        limits += f", proof=lambda: probe.flows({program.pins[0]}), proof_s={PROOF_S}"
    return [f"o{pin} = node.output({pin}, lock={program.name!r}{limits})" for pin in program.pins]


def _function(app, program):
    when = f"every_s={program.period_s}"
    if program.times:
        when = f"at=lambda: settings.local('{program.name}', {clock_times(program.times)!r})"
    options = f"{when}, resume={program.resume}, late_s={program.late_s}"
    options += ", rotate=True" * program.rotate
    options += ", lock='pump'" * (program.pump == "lock=")
    body = ["pump.on()"] * bool(program.pump)
    for step in program.steps:
        fields = {"pause": step.seconds[0]}
        for letter, pin in zip("ab", step.pins, strict=False):
            fields[letter] = f"o{pin}"
            fields["s" + letter] = f"s{pin}()"
        body += SOURCES[step.type].format(**fields).split("\n")
    if program.pump == "with":
        body = ["async with node.lock('pump'):", *("    " + line for line in body)]
    if app.gives_way:
        body.insert(0, f"if node.id == {app.gives_way}: raise GiveWay('no sensor')")
    head = [f"@node.schedule({program.name!r}, {options})", f"async def {program.name}(run):"]
    return ["", *head, *("    " + line for line in body), ""]
