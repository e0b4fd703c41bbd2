"""One seed of the pump: never on two boards, never on none, never on for too long.

The other checks of this package take every crash and reset for a fault of the product. Here the job
causes them on purpose, and only the pins count. First one board is sick while all others are
healthy, which bounds the gap. Then any fault strikes any board, and the job misbehaves.
"""

import time
from itertools import pairwise
from random import Random

from host_tools.folders import FIRMWARE
from host_tools.raftlib import limits
from host_tools.simulation import Simulation
from host_tools.virtual.habits import HABITS
from tests.product.harness.mutants import PUMP_MUTANTS, edited
from tests.product.harness.observers import relay_overlap, relay_periods
from tests.product.harness.pump import BOOT_MS, DEEDS, FAULT_MS, FAULTS, Pump, cluster
from tests.product.harness.seeds import Result

# For the first part. A board that restarts just after a deletion can't know of the holder, and a
# second deployment ends the protection of a renamed lock, so the last two are not among FAULTS.
SINGLE_FAULTS = (*FAULTS, "break_sensor", "break_sensor", "delete_lock", "rename_lock")
SICK_S, STORM_S, STEADY_S = 25, 30, 8
HEAL_S = 660  # the fourth node restarts after eight minutes if its radio has no memory
SKEW = 0.05
# The bounds of manual/outputs.md
FAILOVER_S = 6  # beside the lock's TTL and the load's rest
TIMER_MS, RESTART_MS = 120, 3400  # by which an output may outlast `max_on_s`


def simulate(seed, trace=None, firmware=FIRMWARE, mutant=None):
    """As `seeds.simulate`."""
    random, began = Random(seed), time.process_time()
    safe = random.randrange(2)
    options = {"active_low": bool(safe), "max_on_s": 9, "min_off_s": 3}
    settings = {
        "safe": safe, "ttl_s": random.choice((10, 10, 15)),
        "options": {name: options[name] for name in options if random.random() < 0.4},
        "reuses_lock": random.random() < 0.3, "writes": random.random() < 0.3,
    }  # fmt: skip
    if mutant == "unguarded":
        settings["options"] = {}
    if trace:
        trace(str(settings))
    described = cluster(random.choice((3, 3, 3, 4)), random.random() < 0.4, **settings)
    with Simulation(described, seed) as simulation:
        pump = Pump(simulation, safe, trace, firmware)
        habits = {habit for habit in HABITS if habit != "nvs" and random.random() < 0.5}
        for board in pump.boards:
            board.habits, board.boot_ms = habits, random.choice(BOOT_MS)
            board.clock_rate = 1 + random.choice((-SKEW, SKEW))
            board.wraps_after_ms = random.randint(0, 60_000)
            board.edit = edited(PUMP_MUTANTS[mutant] if mutant else ())
        pump.start()
        failure = _with_one_sick_board(pump, random, settings) or _in_a_storm(
            pump, random, settings
        )
        failure = relay_overlap(pump.boards, safe, simulation.now) or failure
        failure = failure or _broken_limit(pump, **settings["options"])
        pump.happened["relays closed"] = len(relay_periods(pump.boards, safe))
        pump.happened["overruns"] = sum("gave_way" in x and "max_on_s" in x for x in pump.lines)
        return Result(
            seed, failure, simulation.now / 1000, time.process_time() - began, pump.happened
        )


def _with_one_sick_board(pump, random, settings):
    simulation = pump.simulation
    simulation.run(random.uniform(7, 10))
    if not _run_until(simulation, 10, pump.holder):
        return "no board starts to pump"
    began, fault = simulation.now, random.choice(SINGLE_FAULTS)
    board = random.choice([pump.holder(), pump.holder(), random.choice(pump.boards)])
    pump.inflict(fault, board, 1000 * SICK_S)
    simulation.run(SICK_S)
    # A rest may have begun before the holder fails. A deployment restarts all boards in turn.
    bound_s = settings["ttl_s"] + FAILOVER_S + 2 * settings["options"].get("min_off_s", 0)
    gap_ms = _longest_gap_ms(pump, began)
    if gap_ms > 1000 * bound_s and fault != "rename_lock":
        return f"beside a healthy majority, no board pumps for {gap_ms} ms after {fault}"
    return ""


def _in_a_storm(pump, random, settings):
    def some(choices):
        share = random.choice((0.2, 0.5, 1))
        return [one for one in choices if random.random() < share] or [random.choice(choices)]

    simulation, end = pump.simulation, pump.simulation.now + 1000 * STORM_S
    simulation.network.lost = random.choice((0, 10, 80))
    pump.deeds, faults = some(DEEDS), some(FAULTS)
    while simulation.now < end:
        pump.strike(faults)
        simulation.run(random.randint(*FAULT_MS) / 1000)
    pump.deeds = ["works"]
    simulation.run(FAULT_MS[1] / 1000)
    rest_ms = 1200 * settings["options"].get("min_off_s", 0)

    def is_steady():  # a board that hangs shows only afterwards
        board = pump.holder()
        is_running = board and board.node and board.boot.loop.busy_until < simulation.now
        is_healing = any(one.boot and not _has_sound_radio(one.boot) for one in pump.boards)
        gap_ms = _longest_gap_ms(pump, simulation.now - 1000 * STEADY_S)
        return is_running and not is_healing and gap_ms <= rest_ms

    if _run_until(simulation, HEAL_S, is_steady):
        return ""
    return f"at {simulation.now} ms: no board pumps, or one hasn't healed, after {HEAL_S} s"


def _run_until(simulation, seconds, condition):
    return any(condition() or simulation.run(1) for _ in range(seconds))


def _has_sound_radio(boot):
    return not boot.radio_faults and boot.idf_free >= limits.RADIO_BYTES


def _longest_gap_ms(pump, since):
    longest, now = 0, pump.simulation.now
    for period in relay_periods(pump.boards, pump.safe):
        longest, since = max(longest, min(period.start, now) - since), max(since, period.end)
    return max(longest, now - since)


def _broken_limit(pump, max_on_s=0, min_off_s=0, active_low=False):
    periods = relay_periods(pump.boards, pump.safe)
    for before, after in pairwise(periods):
        if after.start - before.end < 1000 * min_off_s / (1 + SKEW) - 1:
            return f"at {after.start} ms: the pump starts after {after.start - before.end} ms off"
    for start, end, board in periods if max_on_s else ():
        # A blocked timer or a reset leaves it to the watchdog's grace, or to the next start.
        is_blocked = any(id == board and start <= at <= end + 200 for id, at in pump.blockings)
        longest_ms = 1000 * max_on_s / (1 - SKEW) + (RESTART_MS if is_blocked else TIMER_MS)
        if min(end, pump.simulation.now) - start > longest_ms:
            return f"at {end} ms: board {board} has pumped for {end - start} ms"
    return ""
