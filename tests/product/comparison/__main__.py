"""Runs the same apps through the same faults on two versions, and compares what an owner sees.

python -m tests.product.comparison --seeds 1-200             the checkout beside the last release
python -m tests.product.comparison --old 0.5.0 0.6.0         beside each of two releases
python -m tests.product.comparison --old 0.5.0 --new 0.6.0   two releases
python -m tests.product.comparison --seeds 17 --trace        the app, and all that happens
"""

import argparse
import os
import sys
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

from tests.product.comparison.differences import Difference, compare
from tests.product.comparison.intended import INTENDED
from tests.product.comparison.seeds import scenario_of
from tests.product.comparison.versions import CHECKOUT, NAMES, RELEASES, Version
from tests.support.options import at_least_1, range_of_seeds

FAILED = "NOT INTENDED"


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--old", nargs="+", choices=RELEASES, default=[*RELEASES][-1:])
    parser.add_argument("--new", choices=NAMES, default=CHECKOUT)
    parser.add_argument(
        "--seeds", nargs="+", type=range_of_seeds, default=[range(1, 21)], help="default: 1-20"
    )
    parser.add_argument("--strict", action="store_true", help="take no difference as intended")
    parser.add_argument("--trace", action="store_true", help="print each run, and judge nothing")
    parser.add_argument("--jobs", type=at_least_1, default=os.cpu_count(), help="seeds at a time")
    options = parser.parse_args()
    if any(NAMES.index(old) >= NAMES.index(options.new) for old in options.old):
        parser.error("--old must name earlier versions than --new")
    options.seeds = [seed for seeds in options.seeds for seed in seeds]
    return options


def trace(seed: int, versions: list[Version]) -> None:
    scenario = scenario_of(seed)
    print(f"seed {seed}: {scenario}\n{scenario.source}")
    for version in versions:
        print(f"==== {version.name}", flush=True)
        for (quantity, subject), value in sorted(version.measure(scenario).items()):
            print(f"{quantity} {subject}: {value:.1f}")


def report(options: argparse.Namespace, releases: list[Version], new: Version) -> bool:
    """Print each difference and a summary. Return whether all were intended."""

    def beside_each(seed: int) -> dict[str, list[Difference]]:
        table = () if options.strict else INTENDED
        return {old.name: compare(scenario_of(seed), old, new, table) for old in releases}

    counts = {old.name: Counter({FAILED: 0}) for old in releases}
    with ThreadPoolExecutor(options.jobs) as pool:
        for seed, results in zip(options.seeds, pool.map(beside_each, options.seeds), strict=True):
            for old, differences in results.items():
                names = {one.change.name if one.change else FAILED for one in differences}
                counts[old].update(names or ["no difference"])
                if differences:
                    title = f"seed {seed}, {old} -> {new.name}: {scenario_of(seed)}"
                    print(title, *differences, sep="\n    ", flush=True)
    for old, seeds in counts.items():
        print(f"{old} -> {new.name}, of {len(options.seeds)} seeds:")
        for name, count in seeds.most_common():
            print(f"{count:7}  {name}")
    return not any(seeds[FAILED] for seeds in counts.values())


def main() -> int:
    options = arguments()
    with ExitStack() as stack:
        names = *options.old, options.new
        versions = [stack.enter_context(Version(name, options.trace)) for name in names]
        if not options.trace:
            return 0 if report(options, versions[:-1], versions[-1]) else 1
        for seed in options.seeds:
            trace(seed, versions)
    return 0


if __name__ == "__main__":
    sys.exit(main())
