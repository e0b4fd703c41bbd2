"""Seeds for the steps of a run: takeovers, primers, rests, dead loads and restores.

Each plot writes its own app, and judges it by the pins, the true time and the recorded results.
"""

from host_tools.config import export_file
from host_tools.ops.backup.restore import Import, exported
from tests.product.generated import apps

NAME = "water"
ZONES, PUMP, PRIMER = (4, 5, 13), apps.PUMP, 14
SHAPES = (1, 2), (3, 0), (3, 0)  # nodes and client boards
FAULTS = "cut_power", "reset", "isolate", "update"
SLACK_S = 0.6
PROOF_S = 2
HEAD = """\
import asyncio
import probe
from raft import Node

node = Node.from_config()

def output(pin, **options):
    return node.output(pin, lock="water", **options)

def proved(pin):
    return output(pin, proof=lambda: probe.flows(pin), proof_s=2, stands_in=True)

async def step(run, outputs, seconds, repeat=None):
    for one in outputs:
        one.on()
    await run.sleep(seconds, repeat)
    for one in outputs:
        one.off()
"""
SCHEDULE = """
{outputs}

@node.schedule("water", {when})
async def water(run):
    {body}

node.run()
"""
LEAD_AND_LAG = """
lead, lag, doser = proved(4), proved(5), output(14)

@node.exclusive("water")
async def water(number):
    lead.on()
    await asyncio.sleep({delay_s})
    lag.on()
    while True:
        doser.value(probe.flows(0))
        await asyncio.sleep(1)

node.run()
"""


def plan(random):
    """As `seeds.plan`."""
    return random.choice(PLOTS), apps.App(()), *random.choice(SHAPES)


def takeovers(garden, random, between=None):
    """In a run that is done, each zone has had half of its time. The history claims no more."""
    lengths = dict(zip(ZONES, random.choices((3, 5, 12, 18, 30), k=3), strict=True))
    wait = "await step(run, [valve], seconds)"
    if random.random() < 0.3:
        wait = (
            "valve.on()\n        for _ in range(seconds): await run.sleep(1)\n        valve.off()"
        )
    _start(
        garden,
        f"zones = [(output(pin), seconds) for pin, seconds in {[*lengths.items()]}]",
        f"for valve, seconds in zones:\n        {wait}",
    )
    for _ in range(random.randint(1, 3)):
        garden.run(random.uniform(0, sum(lengths.values()) / 2))
        _disturb(garden, random, between)
    run = _finish(garden)
    on_s = {pin: _on_s(garden, pin) for pin in ZONES}
    for pin, seconds in lengths.items():
        if on_s[pin] > seconds + SLACK_S + 9 * _were_pins_held(garden):
            return f"pin {pin} is on for {on_s[pin]:.1f} s in place of {seconds}"
        if run.result == "done" and on_s[pin] + SLACK_S < seconds / 2 and not between:
            return f"the run is done, but pin {pin} got {on_s[pin]:.1f} of {seconds} s"
    if run.result != "done" and not run.resumptions and not garden.diary.faults:
        return f"the run is {run.result} without any fault"
    with garden.computer.client(30) as client:
        shown_s = client.job_history(NAME)[0].seconds or 0
    if shown_s > sum(on_s.values()) + 2 + run.resumptions and not between:
        return f"the history shows {shown_s} s for {on_s}"
    return ""


def priming(garden, random, between=None):
    """The pump never starts unprimed, and no finished zone opens again."""
    prime_s, first, second = random.choice((3, 8, 15)), *ZONES[:2]
    overlap = random.choice(("", "pump.on(); await run.sleep(2); "))
    body = (
        f"primer.on(); await run.sleep({prime_s}, True); {overlap}primer.off(); pump.on()\n"
        "    for valve in valves: await step(run, [valve], 30)"
    )
    outputs = f"pump, primer, *valves = map(output, {(PUMP, PRIMER, first, second)})"
    _start(garden, outputs, body)
    for _ in range(random.randint(1, 2)):
        garden.run(random.uniform(0, prime_s + 35))
        _disturb(garden, random, between)
    run = _finish(garden)
    primings = garden._on(PRIMER)
    for start, _, board in garden._on(PUMP) if not between else ():
        if not any(
            by == board and began + prime_s - SLACK_S <= start <= end + SLACK_S
            for began, end, by in primings
        ):
            return f"the pump starts at {start} s without its priming: {primings}"
    if len(primings) > 1 + run.resumptions:
        return f"it primes {len(primings)} times for {run.resumptions} takeovers"
    if max(_on_s(garden, pin) for pin in ZONES) > 30 + SLACK_S + 9 * _were_pins_held(garden):
        return "a zone gets too much"
    if run.resumptions == 1 and len(garden.diary.faults) == 1 and not _on_s(garden, second):
        return "the run isn't resumed"
    return ""


def rests(garden, random, between=None):
    """A pump that has to rest between the zones shortens none of them."""
    rest_s, resume = random.choice((2, 9, 25)), random.random() < 0.5
    outputs = f"pump, valves = output({PUMP}, min_off_s={rest_s}), [*map(output, {ZONES})]"
    _start(garden, outputs, "for valve in valves: await step(run, [valve, pump], 12)", resume)
    run = _finish(garden)
    on_s = [_on_s(garden, pin) for pin in ZONES] + [_on_s(garden, PUMP) / len(ZONES)]
    if run.result != "done" or any(abs(seconds - 12) > SLACK_S for seconds in on_s):
        return f"the run is {run.result}, and its steps of 12 s get {on_s}"
    return ""


def dead_zone(garden, random, between=None):
    """The other zones get their water, and a last step without a proof doesn't run."""
    dead, seconds = random.choice(ZONES), random.choice((1, 6, 25))
    resume, layout = random.random() < 0.6, random.choice(("valves", "both", "pump"))
    kinds = {"valves": "output, proved", "both": "proved, proved", "pump": "proved, output"}[layout]
    garden._flows = lambda pin: any(
        board.pins.get(one) for board in garden.boards for one in ZONES if one != dead
    )
    outputs = (
        f"of_pump, of_valve = {kinds}\n"
        f"pump, valves, doser = of_pump({PUMP}), [*map(of_valve, {ZONES})], output({PRIMER})"
    )
    body = (
        f"for valve in valves:\n        await step(run, [valve, pump], {seconds})\n"
        "        await run.sleep(3)\n    await step(run, [doser], 3)"
    )
    _start(garden, outputs, body, resume)
    if between:
        garden.run(random.uniform(0, 2 * seconds))
        between(garden)
    run = _finish(garden)
    garden.run(5)
    garden._read_verdict()
    text, tries = garden.diary.verdicts[-1].text, 1 + run.resumptions
    if _on_s(garden, dead) > tries * (PROOF_S + 1) + 9 * _were_pins_held(garden):
        return f"the pump runs against the dead valve: {garden._on(dead)}"
    if between:
        return ""
    if run.result == "done" or f" {dead}" not in text:
        return f"pin {dead} is dead, but the run is {run.result}, and the verdict is: {text}"
    if " on node " in text and tries > 2:
        return f"no board gets proof, but the verdict is: {text}"
    if seconds > PROOF_S and _on_s(garden, PRIMER):
        return "a step without a proof follows the failed one"
    for pin in ZONES:
        if pin != dead and _on_s(garden, pin) < seconds - 2:
            return f"the dead pin {dead} leaves pin {pin} only {_on_s(garden, pin):.1f} s"
    return ""


def burnt_lead(garden, random, between=None):
    """The lag pump runs, but never beside a doser. After the repair no board is blamed."""
    lead, lag, is_burnt = *ZONES[:2], [True]
    doses = []  # The app asks for that as the flow of pin 0.
    garden._flows = lambda pin: (
        not (pin == lead and is_burnt) and _is_on(garden, pin) if pin else bool(doses)
    )
    _use(garden, LEAD_AND_LAG.format(delay_s=random.choice((0, 1, 10))))
    garden.start()
    if between:
        garden.run(random.uniform(15, 40))
        between(garden)
    garden.run(70)
    since_s, before = garden.now_s, {pin: _on_s(garden, pin) for pin in (lead, lag, PRIMER)}
    garden.run(60)
    on_s = {pin: _on_s(garden, pin) - seconds for pin, seconds in before.items()}
    garden._read_verdict()
    text = garden.diary.verdicts[-1].text
    if on_s[lag] < garden.now_s - since_s - 1 or max(on_s[lead], on_s[PRIMER]) > 2 * PROOF_S + 2:
        return f"with a burnt pin {lead}, a minute gives {on_s}"
    if f"pin {lead}" not in text or " on node " in text and not between:
        return f"no board gets proof for pin {lead}, but the verdict is: {text}"
    doses.append(True)
    garden.run(3)
    if not _is_on(garden, lead) and (_is_on(garden, PRIMER) or _is_on(garden, lag)):
        return "the app wants an output that can't stand in, and yet one is on"
    is_burnt.clear()
    garden.run(300, lambda: _is_on(garden, lead))
    garden.run(8)
    garden._read_verdict()
    if not _is_on(garden, PRIMER) or "proof" in garden.diary.verdicts[-1].text:
        return f"after the repair, the verdict is: {garden.diary.verdicts[-1].text}"
    return ""


def restore(garden, random, between=None):
    """By the steps of manual/members.md. No dose comes early, and one that is due later comes."""
    period_s, is_daily = 400, random.random() < 0.5
    when = f"every_s={period_s}"
    if is_daily:
        when = f"at={apps.clock_times(range(40, 4000, period_s))!r}"
    _use(garden, _schedule(f"pump = output({PUMP})", "await step(run, [pump], 4)", when))
    garden.start()
    garden.run(90, garden.holder)
    garden.run(random.choice((1, 10, 100)))
    with garden.computer.client(30) as client:
        contents = exported(client, b"")
    is_old_file, is_stale = random.random() < 0.3, random.random() < 0.3
    for key in [key for key in contents.entries if key.startswith(b"_")] * is_old_file:
        del contents.entries[key]
    if is_stale:
        garden.run(period_s, lambda: len(garden._on(PUMP)) > 1)
    garden.run(5)
    if between:
        between(garden)
    _restore(garden, export_file.dumps(contents))
    count = len(garden._on(PUMP))
    if not garden.run(period_s + 60, lambda: len(garden._on(PUMP)) > count):
        return "no dose follows the restore"
    gap_s = garden._on(PUMP)[-1][0] - garden._on(PUMP)[-2][0]
    is_timed = is_daily or not (is_old_file or is_stale)
    if gap_s < period_s - 5 or is_timed and gap_s > period_s + 100:
        return f"the doses around the restore are {gap_s:.0f} s apart, not {period_s}"
    return ""


PLOTS = takeovers, takeovers, priming, rests, dead_zone, dead_zone, burnt_lead, restore


def _restore(garden, file):
    nodes = [board for board in garden.boards if not board.member.is_client]
    for board in garden.boards:
        board.cut_power()
        board.erase()
    for board in nodes:
        board.deploy({k: v for k, v in garden.simulation.config(board.id).items() if k != "app"})
        board.restore_power()
    garden.run(20)
    with garden.computer.client(30) as client:
        plan = Import(client, export_file.loads("file", file), False, (), False)
        for step in plan.steps:
            plan.apply(step)
    for board in nodes:
        board.cut_power()
    garden.start()


def _schedule(outputs, body, when):
    return SCHEDULE.format(outputs=outputs, body=body, when=when)


def _use(garden, source):
    garden._version[0].write_text(HEAD + source)
    garden._pins += [*ZONES, PRIMER]
    garden.diary.has_bad_input = True  # The judge of verdicts doesn't know this app.


def _start(garden, outputs, body, resume=True):
    _use(garden, _schedule(outputs, body, f"every_s=3000, resume={resume}"))
    garden.diary.runs[NAME], garden.diary.missed[NAME] = [], 0
    for board in garden.boards:  # All are there when the run starts.
        board.join_ms = garden.boards[0].join_ms
    garden.start()
    garden.run(90, garden.holder)


def _disturb(garden, random, between):
    if between:
        between(garden)
    elif holder := garden.holder():
        garden.inflict(random.choice(FAULTS), holder, random.randint(200, 4000))
        garden.run(2)
        garden.run(30, lambda: garden.now_s > garden.diary.calm_s and garden.holder())


def _finish(garden):
    runs = garden.diary.runs[NAME]
    garden.run(400, lambda: runs and runs[0].result != "running")
    garden.run(max(3, garden.diary.calm_s - garden.now_s))
    return runs[0]


def _is_on(garden, pin):
    return any(board.pins.get(pin) for board in garden.boards)


def _on_s(garden, pin):
    return sum(end - start for start, end, _ in garden._on(pin))


def _were_pins_held(garden):
    return sum(fault.holds_pins for fault in garden.diary.faults)
