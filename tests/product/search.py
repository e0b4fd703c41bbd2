"""Shows that random seeds find each mutant of the product, as they would an unknown bug.

python -m tests.product.search [MUTANT ...]
"""

import argparse
import os
import sys
from pathlib import Path
from random import Random

from tests.product.generated import seeds as generated_seeds
from tests.product.generated.mutants import GENERATED_MUTANTS
from tests.product.harness import pump_seeds, seeds
from tests.product.harness.mutants import MUTANTS
from tests.product.harness.plan import Plan
from tests.support.options import at_least_1, write_figures
from tests.support.pool import processes

SEEDS = range(1, 1001)
NAMES = [*MUTANTS, *GENERATED_MUTANTS, "unguarded"]


def shows(seed, name):
    if mutant := MUTANTS.get(name):
        plan, simulate, says = Plan(Random(seed)), seeds.simulate, mutant.says
        parts = "", plan.sickness, *plan.events, *plan.slips, *plan.calls, *plan.scheduling
        may_show = mutant.needs in parts
    elif mutant := GENERATED_MUTANTS.get(name):
        simulate, says = generated_seeds.simulate, mutant.says
        plan = repr(generated_seeds.plan(seed, Random(seed)))
        may_show = all(part in plan for part in mutant.needs.split("&"))
    else:
        simulate, says, may_show = pump_seeds.simulate, "both drive the pump", True
    failure = may_show and simulate(seed, mutant=name).failure
    return bool(failure) and says in failure


def first_seed(name):
    return next((seed for seed in SEEDS if shows(seed, name)), None)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("mutants", nargs="*", default=NAMES)
    parser.add_argument("--jobs", type=at_least_1, default=os.cpu_count(), help="processes")
    parser.add_argument("--json", type=Path, help="write the figures to this file")
    options = parser.parse_args()
    if unknown := set(options.mutants) - set(NAMES):
        parser.error(f"there is no mutant {min(unknown)}; choose from {', '.join(NAMES)}")
    found = 0
    with processes(options.jobs) as pool:
        for name, seed in zip(options.mutants, pool.map(first_seed, options.mutants)):
            print(f"{name}: seed {seed}" if seed else f"{name}: NOT FOUND", flush=True)
            found += bool(seed)
    print(f"{found} of {len(options.mutants)} mutants are found")
    write_figures({"search.mutants": len(options.mutants), "search.found": found}, options.json)
    return found < len(options.mutants)


if __name__ == "__main__":
    sys.exit(main())
