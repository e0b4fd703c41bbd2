"""Search and walk the states of a founding: `python -m tests.cluster.founding`."""

import argparse
import sys
from pathlib import Path

from tests.cluster.founding.search import LARGE, QUICK, Broken, search
from tests.cluster.founding.walk import SIZES, walks
from tests.support.options import write_figures


def main():
    parser = argparse.ArgumentParser(description="Search all states of a founding.")
    parser.add_argument("--quick", action="store_true", help="only the small instances")
    parser.add_argument("--json", type=Path, help="write the figures into this file, too")
    chosen = parser.parse_args()
    total = 0
    for name, bounds in (QUICK if chosen.quick else QUICK | LARGE).items():
        result = search(bounds)
        total += result.states
        print(f"{name}: {bounds}: {result.states:,} states", flush=True)
        if result.broken:
            print(f"{result.broken}:", *result.script, sep="\n  ")
            return 1
    seeds = range(20 if chosen.quick else 2000)
    for size in SIZES:
        try:
            print(f"{len(seeds):,} walks of {size} nodes: {dict(walks(size, seeds))}", flush=True)
        except Broken as e:
            print(f"{e.args[0]}:", *e.args[1], sep="\n  ")
            return 1
    write_figures({"founding.states": total}, chosen.json)
    return 0


if __name__ == "__main__":
    sys.exit(main())
