"""Runs the same apps through the same faults on two versions, and compares what an owner sees.

python -m tests.product.comparison --seeds 1-200             the checkout beside the last release
python -m tests.product.comparison --seeds 17 --trace        the app, and all that happens
"""

import argparse
import os
import sys
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

from tests.product.comparison.differences import Difference, compare
from tests.product.comparison.intended import INTENDED
from tests.product.comparison.seeds import scenario_of
from tests.product.comparison.versions import CHECKOUT, Version
from tests.support.options import at_least_1, range_of_seeds
from tests.support.release import RELEASE_VERSION

FAILED = "NOT INTENDED"


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument(
        "--seeds", nargs="+", type=range_of_seeds, default=[range(1, 21)], help="default: 1-20"
    )
    parser.add_argument("--strict", action="store_true", help="take no difference as intended")
    parser.add_argument("--trace", action="store_true", help="print each run, and judge nothing")
    parser.add_argument("--jobs", type=at_least_1, default=os.cpu_count(), help="seeds at a time")
    options = parser.parse_args()
    options.seeds = [seed for seeds in options.seeds for seed in seeds]
    return options


def trace(seed: int, *versions: Version) -> None:
    scenario = scenario_of(seed)
    print(f"seed {seed}: {scenario}\n{scenario.source}")
    for version in versions:
        print(f"==== {version.name}", flush=True)
        for (quantity, subject), value in sorted(version.measure(scenario).items()):
            print(f"{quantity} {subject}: {value:.1f}")


def report(options: argparse.Namespace, old: Version, new: Version) -> bool:
    """Print each difference and a summary. Return whether all were intended."""

    def differences_in(seed: int) -> list[Difference]:
        return compare(scenario_of(seed), old, new, () if options.strict else INTENDED)

    counts = Counter({FAILED: 0})
    with ThreadPoolExecutor(options.jobs) as pool:
        results = pool.map(differences_in, options.seeds)
        for seed, differences in zip(options.seeds, results, strict=True):
            names = {one.change.name if one.change else FAILED for one in differences}
            counts.update(names or ["no difference"])
            if differences:
                print(f"seed {seed}: {scenario_of(seed)}", *differences, sep="\n    ", flush=True)
    print(f"{old.name} -> {new.name}, of {len(options.seeds)} seeds:")
    for name, count in counts.most_common():
        print(f"{count:7}  {name}")
    return not counts[FAILED]


def main() -> int:
    options = arguments()
    with Version(RELEASE_VERSION, options.trace) as old, Version(CHECKOUT, options.trace) as new:
        if not options.trace:
            return 0 if report(options, old, new) else 1
        for seed in options.seeds:
            trace(seed, old, new)
    return 0


if __name__ == "__main__":
    sys.exit(main())
