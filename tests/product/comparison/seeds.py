"""Makes the scenario of a seed: an app, parts that break, and faults of its boards."""

from dataclasses import replace
from random import Random

from tests.product.comparison import apps
from tests.product.comparison.scenario import BOARD_FAULTS, Event, Scenario
from tests.product.generated import apps as generated_apps

SHAPES = (1, 0), (1, 1), (3, 0), (3, 0), (3, 0)  # The numbers of nodes and of client boards.
LAST_LINE = "\nnode.run()\n"
AFTERMATH_S = 65  # The time after the last fault allows for a takeover, a run and an alarm.
REST_S = 60  # A job that has exceeded `max_on_s` runs again only after this time.
JITTER_S = 2


def generated(base: Scenario, random: Random) -> Scenario:
    """Use the app that `python -m tests.product --generated` starts from, and edit a setting."""
    app = generated_apps.generate(Random(base.seed))
    if app.programs[0].pump == "own":  # A program that borrows a pump needs both locks.
        base = replace(base, nodes=1, clients=0)
    edits = [
        Event(random.uniform(15, 50), "put", f"settings/s{pin}", random.choice((0, 2, 25, 600)))
        for pin in app.defaults
        if random.random() < 0.2
    ]
    source, lock = generated_apps.source(app).removesuffix(LAST_LINE), app.programs[0].name
    traits = "schedule", *["shared pump"] * bool(app.programs[0].pump)
    return replace(base, source=source, lock=lock, has_sntp=True, events=edits, traits=traits)


APPS = (
    generated, apps.sump, apps.measuring_job, apps.self_timed_job, apps.thermostat,
    generated, apps.schedule_with_reading, apps.timer, apps.thermostat, generated,
)  # fmt: skip


def scenario_of(seed: int) -> Scenario:
    random, app = Random(f"comparison {seed}"), APPS[seed % len(APPS)]
    name = app.__name__.replace("_", " ")
    scenario = app(Scenario(name, apps.HEAD, *random.choice(SHAPES), seed=seed), random)
    if not scenario.sensors and random.random() < 0.25:
        scenario = apps.with_unused_reading(scenario, random)
    if random.random() < 0.25:
        scenario = apps.with_display(scenario, random)
    faults = _board_faults(scenario, random)
    events = sorted([*scenario.events, *_defects(scenario, random), *faults])
    end_s = max([30, *(fault.at_s for fault in faults)]) + AFTERMATH_S
    if scenario.has("max_on_s below two runs"):
        end_s += REST_S
    return replace(scenario, source=scenario.source + LAST_LINE, events=events, end_s=end_s)


def repetition(scenario: Scenario, number: int) -> Scenario:
    """Return the scenario with other elections and delays, and its events slightly moved."""
    if not number:
        return scenario
    random = Random(f"{scenario.seed} {number}")
    shift_s = random.uniform(-JITTER_S, JITTER_S)
    events = [event._replace(at_s=event.at_s + shift_s) for event in scenario.events]
    end_s = scenario.end_s + random.uniform(-JITTER_S, JITTER_S)
    return replace(scenario, events=events, end_s=end_s, seed=random.getrandbits(32))


def _defects(scenario: Scenario, random: Random) -> list[Event]:
    defects = []
    if scenario.sensors and random.random() < 0.7:
        dead = [("dead sensor", role) for role in ("all", "all", "source", "spare")]
        stuck = [("stuck sensor", role) for role in ("source", "source", "spare")]
        defects.append(random.choice([*dead, *stuck, ("loose sensor", "all")]))
    if scenario.has("clock chip") and random.random() < 0.6:
        defects.append(("stopped chip", random.choice(("holder", "leader", "spare"))))
    elif scenario.has_sntp and random.random() < 0.2:
        defects.append(("no router", "all"))
    if scenario.has("display") and random.random() < 0.7:
        defects.append(("dead display", random.choice(("holder", "all"))))
    events = [Event(random.uniform(12, 18), *defect) for defect in defects]
    if events and events[0].action == "stopped chip" and events[0].at_s < 16:
        events[0] = events[0]._replace(at_s=-JITTER_S)  # It has stopped before the first start.
    if events and random.random() < 0.2:
        events.append(Event(random.uniform(45, 60), "repair", "all"))
    return events


def _board_faults(scenario: Scenario, random: Random) -> list[Event]:
    roles = ["holder"] * 3 + ["leader", "spare"] + ["source"] * 2 * bool(scenario.sensors)
    faults: list[Event] = []
    at_s = random.uniform(19, 32)
    for _ in range(random.choice((0, 1, 1, 1, 1, 2, 2))):
        action, role = random.choice(BOARD_FAULTS), random.choice(roles)
        has_spare = scenario.nodes > 1 and all(fault.action != "kill" for fault in faults)
        if random.random() < 0.3 or action == "kill" and not has_spare:
            action, role = "cut_power", "all"
        faults.append(Event(at_s, action, role, random.choice((500, 2000, 6000, 14000))))
        at_s += random.uniform(18, 30)
    return faults
