"""Counts the branches of the algorithm that the simulator takes.

    python -m tests.cluster.coverage [--seeds 200] [--seed 1] [--jobs 2] [--missing]

The exit status is 1 if a seed fails, or if the share of taken branches is below `--percent`. Some
branches are out of the simulator's reach: those for a small heap, for requests of apps, and for a
forced recovery. The tests in tests/firmware/ and tests/boards/ take them.
"""

import argparse
import json
import os
import sys
from collections.abc import Iterator
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from rich.console import Console
from rich.table import Table

from tests.cluster.endless import APART, SEEDS, Tally, batches, live
from tests.support.options import at_least_1, need, write_figures
from tests.support.pool import processes

RAFT = Path(__file__).parents[2] / "firmware/raft"
MODULES = (
    "raft", "leader", "check_quorum", "doubt", "forwarding", "membership", "non_voters", "outbox",
    "progress", "reads", "snapshots", "transfer", "members", "log",
)  # fmt: skip
MIN_PERCENT = 90  # of all branches, with the default seeds


def file_of(module: str) -> Path:
    return next(RAFT.rglob(f"{module}.py"))


def new_counter(file: Path) -> Any:
    """coverage.py's, of branches; it keeps what it counts in that file."""
    import coverage  # here, so that `need` can say how to install it

    modules = [str(file_of(module)) for module in MODULES]
    return coverage.Coverage(data_file=str(file), branch=True, config_file=False, include=modules)


def count(seeds: list[int], folder: Path) -> Tally:
    """Run them, and write down in a file of that folder which branches are taken."""
    counter = new_counter(folder / f"{seeds[0]}.coverage")
    with counter.collect():
        tally = live(seeds)
    counter.save()
    return tally


def taken_and_not(
    folder: Path,
) -> Iterator[tuple[str, list[tuple[int, int]], list[tuple[int, int]]]]:
    """(module, branches that were taken, branches that weren't) of each."""
    counter = new_counter(folder / "all.coverage")
    counter.combine([str(path) for path in folder.glob("*.coverage")])
    report = folder / "report.json"
    counter.json_report(outfile=str(report))
    files = json.loads(report.read_text())["files"]
    for name, found in sorted(files.items()):
        yield (
            Path(name).stem,
            [(line, to) for line, to in found["executed_branches"]],
            [(line, to) for line, to in found["missing_branches"]],
        )


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description="Count branches; see the module's text.")
    parser.add_argument("--seeds", type=at_least_1, default=200, help="how many")
    parser.add_argument("--percent", type=float, default=MIN_PERCENT, help="fail below this share")
    parser.add_argument("--missing", action="store_true", help="list the branches not taken")
    parser.add_argument("--seed", type=int, default=1, help="begin with those of this number")
    parser.add_argument("--jobs", type=at_least_1, default=os.cpu_count(), help="processes")
    parser.add_argument("--json", type=Path, help="write the figures to this file")
    return parser.parse_args()


def main() -> int:
    options = arguments()
    need("coverage")
    total = Tally()
    figures: dict[str, float] = {}
    all_branches = all_taken = 0
    table = Table("module", "branches", "taken")
    with TemporaryDirectory() as name:
        folder = Path(name)
        parts = list(batches(options.seed * APART % SEEDS, options.seeds))
        with processes(options.jobs) as pool:
            for tally in pool.map(count, parts, [folder] * len(parts)):
                total.add(tally)
        for module, taken, missing in taken_and_not(folder):
            branches = len(taken) + len(missing)
            all_branches += branches
            all_taken += len(taken)
            table.add_row(f"{module}.py", str(branches), str(len(taken)))
            figures[f"coverage.{module}.branches"] = branches
            figures[f"coverage.{module}.taken"] = len(taken)
            for line, to in missing if options.missing else ():
                print(f"{file_of(module)}:{line}: never to {f'line {to}' if to > 0 else 'the end'}")
    percent = 100 * all_taken / all_branches
    figures["coverage.percent"] = round(percent, 1)
    print(f"{total.steps:,} steps of {total.seeds} seeds")
    Console().print(table)
    print(f"{percent:.1f} % of {all_branches} branches are taken; {options.percent:g} % are needed")
    if total.failed is not None:
        print(f"seed {total.failed} failed: {total.failure}")
    write_figures(figures, options.json)
    return int(percent < options.percent or total.failed is not None)


if __name__ == "__main__":
    sys.exit(main())
