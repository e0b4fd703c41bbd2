"""Simulates the whole product: firmware, apps, client boards and clients, under faults.

python -m tests.product --seeds 1-2000       on all cores
python -m tests.product --seed 17 --trace    one seed, and all that happens
python -m tests.product --minutes 10         fresh seeds
python -m tests.product --pump --seeds 1-1000   a relay, and a job that misbehaves
python -m tests.product --generated --seeds 1-1000   generated apps, judged by their pins
"""

import argparse
import os
import random
import sys
import time
from collections import Counter
from functools import partial
from pathlib import Path

from host_tools.folders import FIRMWARE
from tests.product.generated import seeds as generated_seeds
from tests.product.generated.mutants import GENERATED_MUTANTS
from tests.product.harness import pump_seeds, reach, seeds
from tests.product.harness.mutants import MUTANTS, PUMP_MUTANTS
from tests.support.options import at_least_1, range_of_seeds, write_figures
from tests.support.pool import processes

BATCH = 20  # seeds for each process, between two looks at the clock
REPORT_S = 60


def arguments():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    which = parser.add_mutually_exclusive_group()
    which.add_argument("--seed", type=int, default=1)
    which.add_argument("--seeds", type=range_of_seeds, help="a range, such as 1-100")
    which.add_argument("--minutes", type=float, help="run fresh seeds for that long")
    parser.add_argument("--trace", action="store_true", help="with --seed: print what happens")
    parser.add_argument("--keep-going", action="store_true", help="also after a seed has failed")
    apps = parser.add_mutually_exclusive_group()
    apps.add_argument("--pump", action="store_true", help="simulate pump.py instead")
    apps.add_argument("--generated", action="store_true", help="generate an app for each seed")
    parser.add_argument("--schedule", action="store_true", help="give every seed a schedule")
    parser.add_argument("--slips", action="store_true", help="give every seed slips with logs")
    mutants = MUTANTS | PUMP_MUTANTS | GENERATED_MUTANTS
    parser.add_argument("--mutant", choices=mutants, help="put that fault back")
    parser.add_argument("--firmware", type=Path, default=FIRMWARE, help="of another checkout")
    parser.add_argument("--jobs", type=at_least_1, default=os.cpu_count(), help="processes")
    parser.add_argument("--json", type=Path, help="write the figures to this file")
    options = parser.parse_args()
    for flag, own in ("pump", PUMP_MUTANTS), ("generated", GENERATED_MUTANTS):
        if options.mutant and getattr(options, flag) != (options.mutant in own):
            word = "with" if options.mutant in own else "without"
            parser.error(f"{options.mutant} goes {word} --{flag}")
    return options


def results(options):
    whole = partial(seeds.simulate, has_schedule=options.schedule, has_slips=options.slips)
    simulate = pump_seeds.simulate if options.pump else whole
    simulate = generated_seeds.simulate if options.generated else simulate
    one = partial(simulate, firmware=options.firmware.resolve(), mutant=options.mutant)
    if not (options.seeds or options.minutes):
        yield one(options.seed, print if options.trace else None)
        return
    with processes(options.jobs) as pool:
        if options.seeds:
            yield from pool.map(one, options.seeds)
            return
        first, end = (
            random.SystemRandom().randrange(1 << 32),
            time.monotonic() + 60 * options.minutes,
        )
        while time.monotonic() < end:
            batch = range(first, first := first + BATCH * options.jobs)
            for result in pool.map(one, batch):
                yield result
                if time.monotonic() >= end:
                    break


def main():
    options = arguments()
    done, happened, reported = [], Counter(), time.monotonic()
    for result in results(options):
        done.append(result)
        happened += result.happened
        if result.failure:
            more = " --pump" * options.pump + f" --mutant {options.mutant}" * bool(options.mutant)
            more += " --schedule" * options.schedule + " --generated" * options.generated
            more += " --slips" * options.slips
            print(f"seed {result.seed} failed {result.failure}")
            print(f"replay: python -m tests.product --seed {result.seed} --trace{more}", flush=True)
            if not options.keep_going:
                break
        if time.monotonic() - reported >= REPORT_S:
            reported = time.monotonic()
            print(f"  {len(done):,} seeds", flush=True)
    virtual_s, failed = sum(r.virtual_s for r in done), sum(bool(r.failure) for r in done)
    speed = virtual_s / sum(result.cpu_s for result in done)
    print(
        f"{len(done):,} seeds, {virtual_s / 3600:.2f} virtual hours; on each core "
        f"{speed:.0f} times as fast as real time"
    )
    print("happened:", ", ".join(f"{n:,} {what}" for what, n in sorted(happened.items())))
    subject = "pump" if options.pump else "generated" if options.generated else "product"
    is_whole = len(done) >= reach.SEEDS and subject == "product" and not options.schedule
    missed = reach.missed(happened) if is_whole else []
    if missed:
        print("never happened, so the simulation has lost its reach:", ", ".join(missed))
    print(f"{failed} failed" if failed else "no violation")
    figures = {"seeds": len(done), "violations": failed, "virtual_per_real": round(speed, 1)}
    figures |= {f"happened.{what.replace(' ', '_')}": n for what, n in happened.items()}
    write_figures({f"{subject}.{name}": n for name, n in figures.items()}, options.json)
    return bool(failed or missed)


if __name__ == "__main__":
    sys.exit(main())
