"""Do three boards beat one? The same scheduled run under the same faults, judged by the pins.

Every trial is one run of RUN_S with a fault in its way, on simulated boards with an SNTP server.
No time is jumped over, so boards heal and retry at their real pace. That is affordable because
`late_s` and the outages are minutes here, where real ones may be hours.
"""

import tempfile
from collections import Counter
from datetime import datetime, timedelta
from itertools import product
from pathlib import Path
from random import Random

from host_tools.config.model import AUTO, CLIENT_PORT, PORT, Cluster, Member
from host_tools.testing import Project

PIN, FLOW_PIN, RUN_S, LATE_S = 26, 33, 60, 180
APP = f"""\
from raft import Node

node = Node.from_config()
relay = node.output({PIN}, lock="pump")

@node.schedule("pump", at="06:00", resume=True, late_s={LATE_S})
async def water(run):
    relay.on()
    await run.sleep({RUN_S})

node.run()
"""
WITH_PROOF = APP.replace('lock="pump"', f'lock="pump", proof={FLOW_PIN}, proof_s=2')
CLOCK = '\n[clock]\nserver = "time.example"\n'
DONE_S = RUN_S - 12  # a resumed run may leave out its lock's ten seconds
SIZES = {"one": 1, "three": 3}
KILL_RELAY = "kill_relay"  # in place of a method
DEATH_ODDS = 5  # each board, or each relay, dies in one of so many trials
OUTAGES, SHORTEST_S, LONGEST_S = 30, 5, 600
SETTLE_S = 15  # from power-on to the first fault
RECOVERY_S = 60  # after the last fault, for a run to start or resume


def deaths(random, method="cut_power"):
    """All combinations in their exact proportions. Half of the deaths come before the run."""
    for draws in product(range(DEATH_ODDS), repeat=3):
        victims = [id for id, draw in enumerate(draws, 1) if draw == 0]
        times = [random.choice((-SETTLE_S, random.uniform(0, RUN_S))) for _ in victims]
        yield [(at, method, id) for at, id in zip(times, victims, strict=True)]


def outages(random, of, ids):
    """Their lengths are evenly spaced on a logarithmic scale, and each overlaps the run."""
    for step in range(OUTAGES):
        seconds = SHORTEST_S * (LONGEST_S / SHORTEST_S) ** (step / (OUTAGES - 1))
        start = random.uniform(-seconds, RUN_S)
        ends = (start, f"cut_{of}"), (start + seconds, f"restore_{of}")
        yield [(*end, id) for end in ends for id in ids]


def make_project(folder, boards, app=APP):
    (folder / "apps").mkdir(parents=True)
    (folder / "apps" / "pump.py").write_text(app, "utf-8")
    nodes = {
        id: Member(id, AUTO, PORT, CLIENT_PORT, f"24:0a:c4:00:00:0{id}", "esp32_generic")
        for id in range(1, boards + 1)
    }
    cluster = Cluster(folder / "cluster.toml", "bench", nodes, 100, (400, 800))
    cluster.path.write_text(cluster.to_toml({"name": "pump"}) + CLOCK, "utf-8")
    return folder


def connect_flow_switch(project, dead):
    """The boards' input is high while a relay works and is on. dead: by board, since when in ms."""
    flows = any(board.id not in dead for board in project.driving(PIN))
    for board in project.boards.values():
        board.circuit.set_input(FLOW_PIN, flows)
    simulation = project._simulation
    simulation.timeline.at(simulation.now + 200, connect_flow_switch, project, dead)


def pumped_s(folder, seed, faults):
    """faults: (seconds after the run is due, method, a board's id or 0 for the project)."""
    due = SETTLE_S - int(min([0, *(at for at, _, _ in faults)]))
    date = datetime(2026, 6, 1, 6) - timedelta(seconds=due)
    with Project(folder, seed, date=date) as project:
        dead = {}
        connect_flow_switch(project, dead)
        for at, method, id in sorted(faults):
            project.run(due + at - project.now)
            if method == KILL_RELAY:
                dead[id] = 1000 * project.now
            else:
                getattr(project.boards[id] if id else project, method)()
        end = max(project.now, due) + RECOVERY_S
        while project.driving(PIN) or project.now < end:
            project.run(1)
        periods = project._observer.periods(PIN, 1)
    seconds = sum(max(0, min(end, dead.get(id, end)) - start) for start, end, id in periods) / 1000
    assert seconds < RUN_S + 1, f"seed {seed} pumped for {seconds} s under {faults}"
    return seconds


def result_of(seconds):
    return "done" if seconds >= DONE_S else "cut" if seconds else "missed"


def count(app, boards, plans):
    with tempfile.TemporaryDirectory() as name:
        folder = make_project(Path(name), boards, app)
        undisturbed_s = pumped_s(folder, 0, [])
        counts = Counter(done=0, cut=0, missed=0)
        for seed, plan in enumerate(plans, 1):
            own = [step for step in plan if step[2] <= boards]
            counts[result_of(pumped_s(folder, seed, own) if own else undisturbed_s)] += 1
    return counts


def measure() -> dict[str, float]:
    trials = {
        "dead_boards": (APP, [*deaths(Random(1))]),
        "dead_relays": (WITH_PROOF, [*deaths(Random(1), KILL_RELAY)]),
        "power": (APP, [*outages(Random(2), "power", (1, 2, 3))]),
        "router": (APP, [*outages(Random(2), "router", (0,))]),
    }
    return {
        f"redundancy.{fault}.{size}.{result}": runs
        for size, boards in SIZES.items()
        for fault, (app, plans) in trials.items()
        for result, runs in count(app, boards, plans).items()
    }
