"""One seed: generates an app, runs it under faults and edits, and lets its owner judge."""

import time
from dataclasses import replace
from functools import partial
from random import Random

from host_tools.folders import FIRMWARE
from tests.product.generated import apps, heating, inputs, steps, tanks
from tests.product.generated.diary import Relay
from tests.product.generated.garden import Garden
from tests.product.generated.mutants import GENERATED_MUTANTS
from tests.product.harness import orders
from tests.product.harness.mutants import edited
from tests.product.harness.seeds import Result

SHAPES = (1, 0), (1, 0), (1, 1), (1, 1), (1, 2), (3, 0), (3, 0)  # nodes and client boards
FAULTS = "cut_power", "cut_power", "reset", "isolate", "lose_link", "stall", "update", "blackout"
BAD_VALUES = "600", "60", "-1", '"05"', "true", "off", "2.5", "[3]"
JOIN_MS = 300, 10000
CLOCK_ERRORS_S = 12 * 3600, -3600, 600, -3 * 86400, 3650 * 86400


def simulate(seed, trace=None, firmware=FIRMWARE, mutant=None):
    """As `tests.product.harness.seeds.simulate`."""
    if seed % 18 == 16 and not mutant:
        return tanks.simulate(seed, trace, firmware)
    if seed % 27 == 26 and not mutant:
        return inputs.simulate(seed // 27, trace, firmware)
    random, began = Random(seed), time.process_time()
    plot, app, nodes, clients = plan(seed, random)
    with Garden(seed, app, nodes, clients, trace, firmware) as garden:
        for board in garden.boards:
            board.habits = {"flash", "wakeups", "wrap"}
            board.clock_rate = 1 + random.choice((-1, 1)) * garden.diary.skew
            board.join_ms = Random(f"{seed} {board.id}").randint(*JOIN_MS)
            board.edit = edited(GENERATED_MUTANTS[mutant].edits if mutant else ())
        failure = plot(garden, random) or garden.judge()
        return Result(seed, failure, garden.now_s, time.process_time() - began, garden.happened)


def plan(seed, random):
    """(what happens, the app, the numbers of nodes and of client boards)"""
    if seed % 9 in (5, 7):
        return heating.plan(random)
    if seed % 9 == 4 and seed > 23:
        return steps.plan(random)
    app = apps.generate(random)
    nodes, clients = random.choice(SHAPES)
    if app.programs[0].pump == "own":  # a borrower needs both locks on one board
        nodes, clients = 1, 0
    plots = {_storm: 26, _edit_and_takeover: 8, _moved_into_the_past: 3, _repair: 2, _bad_spare: 1}
    plots |= {_wrong_times: 6, _bad_relay: 5, _computer_first: 1}
    (plot,) = random.choices([*plots], plots.values())
    if plot is _edit_and_takeover:
        app = apps.with_long_steps(app, random)
    elif plot is _wrong_times:
        app = replace(app, has_chips=True)
    elif plot is _bad_relay:
        app, (nodes, clients) = apps.with_proof(app, random), random.choice(SHAPES[2:])
    elif plot is not _storm:
        times = (300,) * (plot is _moved_into_the_past)
        app = replace(app, programs=(replace(app.programs[0], times=times, pump=""),))
    if plot in (_repair, _bad_spare, _computer_first):
        nodes, clients = 1, 1
    if plot is _computer_first:
        app = replace(app, computer=1)
    if plot is _bad_spare:
        app = apps.with_one_zone(app, gives_way=11)
    return plot, app, nodes, clients


def _storm(garden, random):
    garden.start()
    garden.run(apps.FIRST_DUE_S + 15, garden.holder)
    for _ in range(random.choice((0, 1, 1, 2, 3))):
        garden.run(random.choice((0.3, 2, 5, 9, 16, 24)) * random.uniform(0.7, 1.3))
        if random.random() < 0.5:
            pin = random.choice(garden.finished_pins() or [*garden.app.defaults] or [0])
            garden.write(f"s{pin}", random.choice((0, 2, apps.MAX_SETTING_S)))
            garden.run(random.choice((0.2, 1.5)))
        elif garden.app.is_declared and garden.app.defaults:
            garden.write_bad(f"s{random.choice([*garden.app.defaults])}", random.choice(BAD_VALUES))
        if random.random() < 0.2:
            name = random.choice([*garden.diary.runs])
            garden.command(name, *random.choice([[orders.stop], [orders.pause, 30]]))
        if random.random() < 0.15:
            garden.deploy_in_turn(apps.with_other_options(garden.app, random))
        else:
            board = random.choice([garden.holder()] * 4 + [None]) or random.choice(garden.boards)
            garden.inflict(random.choice(FAULTS), board, random.randint(500, 9000))
        garden.run(20, lambda: garden.now_s > garden.diary.calm_s and garden.holder())
    if garden.now_s > garden.diary.calm_s and random.random() < 0.5:
        garden.use_up_spares(random)
    return garden.recover()


def _edit_and_takeover(garden, random):
    garden.start()
    garden.run(60, garden.finished_pins)
    garden.run(random.uniform(0, 12))
    for pin in garden.finished_pins()[:1]:
        garden.write(f"s{pin}", random.choice((0, 0, 2, 2 * apps.MAX_SETTING_S)))
    garden.inflict(random.choice(FAULTS), garden.holder() or garden.boards[0], 6000)
    return garden.recover()


def _wrong_times(garden, random):
    """The cluster has the right time by SNTP. A board restarts, and a source misleads it."""
    server, utc = garden.simulation.time_server, garden.simulation.timeline.utc
    garden.simulation.timeline.start_utc += 30 * 86400
    garden.start()
    garden.run(random.uniform(10, 30))
    for _ in range(random.randint(1, 2)):
        board, error_s = random.choice(garden.boards), random.choice(CLOCK_ERRORS_S)
        source = random.choice(("stopped chip", "running chip", "server"))
        if source == "server" and garden.happened["wrong times by a server"]:
            break  # a server that is wrong again confirms itself, and is believed
        garden.happened[f"wrong times by a {source}"] += 1
        if source == "server":
            server.error_s = error_s
        elif source == "running chip":
            garden.chips[board.id] = lambda error_s=error_s: int(utc()) + error_s
        else:
            garden.chips[board.id] = partial(int, utc() + random.choice((-100, error_s)))
        # Alone, it would have nothing to compare with, unless it orders the restart itself.
        keeps_time = len(garden.boards) == 1 or board.id == 1 and garden.boards[1].id > 10
        garden.inflict(
            "update" if keeps_time else random.choice(("reset", "cut_power")), board, 900
        )
        garden.run(random.uniform(20, 40))
        server.error_s = 0
        garden.chips.clear()
    return garden.recover()


def _bad_relay(garden, random):
    """A relay dies or welds. The owner repairs it, and tries it."""
    program, diary = garden.app.programs[0], garden.diary
    garden.start()
    garden.run(30, garden.holder)
    board = random.choice([garden.holder(), random.choice(garden.boards)])
    garden.run(random.uniform(0, 20))
    relay = Relay(board.id, random.choice(("dead", "welded")), garden.now_s)
    diary.relays.append(relay)
    garden.happened[f"{relay.type} relays"] += 1
    rounds = len(garden.boards) if program.rotate and relay.type == "dead" else 1
    garden.run((rounds + 0.5) * program.period_s)
    garden.run(60, lambda: diary.runs[program.name][-1].result != "running")
    relay.end_s = garden.now_s
    garden.command(program.name, orders.request_run, board.id)
    garden.run(30)
    return ""


def _computer_first(garden, random):
    """A computer runs the app before any board does, so every lock is free for it."""
    garden.start(garden.boards[:1])
    garden.run(random.uniform(5, 15))
    garden.inflict("cut_power", garden.boards[1], 0)  # the verdict rightly misses that board
    garden.start(garden.boards[1:])
    return garden.recover()


def _moved_into_the_past(garden, random):
    garden.start()
    garden.run(25)
    garden.write(garden.app.programs[0].name, (random.randint(1, 22),))
    garden.run(12)


def _repair(garden, random):
    """The owner holds a lock for a repair. Then another holder dies, and a client takes over."""
    node, name = garden.boards[0], garden.app.programs[0].name
    node.deploy({k: v for k, v in garden.simulation.config(node.id).items() if k != "app"})
    node.restore_power()
    garden.run(3 + node.join_ms / 1000)
    with garden.computer.client() as client:
        client.lock(name, "repair", 600)
        garden.start(garden.boards[1:])
        garden.run(6 + garden.boards[1].join_ms / 1000)
        client.unlock(name, "repair")
        client.lock(name, "other", apps.TTL_S)
    return garden.recover()


def _bad_spare(garden, random):
    """One board gives way in each run. The other fails for a while, and then has to come back."""
    garden.start()
    garden.run(5 + garden.boards[0].join_ms / 1000)
    (name,), (pin,) = garden.diary.runs, garden.app.programs[0].pins
    with garden.computer.client() as client:
        client.put(f"settings/s{pin}", "soon")
        garden.run(900, lambda: any("retry_s=120" in line for line in garden.lines[-3:]))
        client.delete(f"settings/s{pin}")
    since_s, runs = garden.now_s, garden.diary.runs[name]
    if not garden.run(600, lambda: runs[-1].result == "done" and runs[-1].end_s > since_s):
        return "no further run is done, though one board is able"
    return ""
