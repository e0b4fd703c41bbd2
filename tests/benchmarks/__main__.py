"""Runs all benchmarks, prints a table and writes build/bench.json: `make bench`.

The last lines name each goal that was missed. That doesn't change the exit status.
"""

import argparse
import json
import os
import subprocess
import sys
from collections.abc import Callable, Collection
from pathlib import Path

from rich.console import Console
from rich.table import Table

from host_tools import micropython
from host_tools.raftlib import FIRMWARE
from tests.benchmarks import (
    commands,
    desk,
    edits,
    flash,
    fleet,
    garbage,
    habits,
    heap,
    hour,
    pauses,
    processes,
    redundancy,
    restarts,
    rolling,
    seals,
    spurious_elections,
    updates,
    view,
    wire,
)
from tests.benchmarks.comparison import report as comparison
from tests.processes import flood
from tests.support.interpreter import linked

PROJECT = Path(__file__).resolve().parent.parent.parent
OUTPUT = PROJECT / "build" / "bench.json"
SCRIPTS = Path(__file__).parent / "micropython"
SCRIPT_TIMEOUT_S = 300

# What each figure should be at most.
TARGETS = {
    "flash.erases_per_command.batch1": 1 / 40,
    "flash.programs_per_command.batch1": 1.5,
    "wire.heartbeat_bytes": 48,
    "flash.erase_spread": 1.1,
    "elections.false_per_hour.idle": 0,
    "hour.without_leader": 0.01,
    "heap.i386.leader_bytes": heap.LEADER_BYTES,
    "heap.i386.smallest": 108_000,
    "heap.i386.names": heap.NAMES,
    "cpu.heartbeat_leader.loops": 350,
    "cpu.heartbeat_follower.loops": 350,
    "cpu.append64_leader.loops": 2500,
    "cpu.append64_follower.loops": 900,
    "habits.write_ratio": 1.25,  # of the last release's time
    "habits.read_ratio": 1.25,
    "failover.median_ms": 230,
    "failover.p99_ms": 400,
    "commit.cpython.round_trips": 6,
    "pauses.status_ms.20000": 50,
    "pauses.items_ms.20000": 20,
    "rolling.failed": 0,
    "rolling.pause_ms.kill": 600,
    "rolling.pause_ms.transfer": 100,
    "edits.esp32_generic.p90_cpu_s": 3,
    "edits.esp32_psram.p90_cpu_s": 3,
    "commands.help.ms.small": 100,
    "commands.get.ms.small": 80,
    "commands.export.ms.large": 500,
    "commands.first_check.ms.small": 3000,
    "commands.next_check.ms.small": 1000,
    "commands.simulate.ms.small": 6000,
    "commands.worst_growth": 10,  # as its input
    "fleet.commit_ratio": 1.5,
    "view.server_cores": 0.2,
    "view.run_mb_per_10_minutes": 5,
    "flood.cpython.worst": flood.TIMES_SLOWER,
    "flood.micropython.worst": flood.TIMES_SLOWER,
}
# A figure's name starts with that of its benchmark, except for these.
MEASURED_BY = {"failover": "processes", "commit": "processes"}


def on_micropython(*command: str | Path, path: str = f"{FIRMWARE}:{PROJECT}") -> dict[str, float]:
    """What a command prints as JSON under MicroPython, of 32 bits if there is one.

    path: where its modules are.
    """
    found = micropython.interpreters()
    if not found:
        return {}
    run = subprocess.run(
        [*found[0].argv, "-X", "heapsize=2m", *map(str, command)],
        cwd=SCRIPTS,
        env={**os.environ, "MICROPYPATH": f".frozen:{path}"},
        capture_output=True,
        text=True,
        timeout=SCRIPT_TIMEOUT_S,
    )
    if run.returncode:
        raise RuntimeError(f"{command} failed under {found[0]}:\n{run.stdout}{run.stderr}")
    figures: dict[str, float] = json.loads(run.stdout.splitlines()[-1])
    return figures


def littlefs() -> dict[str, float]:
    return on_micropython(SCRIPTS / "littlefs.py")


def cpu() -> dict[str, float]:
    """As boards have it: linked, and with what is machine code there."""
    module = "tests.benchmarks.micropython.cpu"
    path = linked.folders(frozenset((f"{module}:main",)), with_native=True)
    return on_micropython("-c", f"from {module} import main; main()", path=path)


def aged() -> dict[str, float]:
    return on_micropython(SCRIPTS / "aged.py")


BENCHMARKS: dict[str, Callable[[], dict[str, float]]] = {
    "flash": flash.measure,
    "littlefs": littlefs,
    "wire": wire.measure,
    "cpu": cpu,
    "aged": aged,
    "elections": spurious_elections.measure,
    "hour": hour.measure,
    "heap": heap.measure,
    "processes": processes.measure,
    "pauses": pauses.measure,
    "garbage": garbage.measure,
    "habits": habits.measure,
    "desk": desk.measure,
    "comparison": comparison.measure,
    "redundancy": redundancy.measure,
    "restarts": restarts.measure,
    "rolling": rolling.measure,
    "fleet": fleet.measure,
    "seals": seals.measure,
    "flood": flood.measure,
    "updates": updates.measure,
    "edits": edits.measure,
    "commands": commands.measure,
    "view": view.measure,
}


def table(figures: dict[str, float]) -> Table:
    rows = Table("figure", "value", "at most", box=None, header_style="bold")
    rows.columns[1].justify = rows.columns[2].justify = "right"
    for name, value in sorted(figures.items()):
        target = TARGETS.get(name)
        style = "red" if target is not None and value > target else ""
        rows.add_row(name, number(value), "" if target is None else number(target), style=style)
    return rows


def number(value: float) -> str:
    return f"{value:,.0f}" if abs(value) >= 1000 else f"{value:.4g}"


def benchmark_of(figure: str) -> str:
    start = figure.partition(".")[0]
    return MEASURED_BY.get(start, start)


def summary(figures: dict[str, float], names: Collection[str]) -> list[str]:
    """Lines that say which goals of the named benchmarks are missed, or have no figure."""
    goals = [goal for goal in TARGETS if benchmark_of(goal) in names]
    if not goals:
        return ["These benchmarks have no goals."]
    missed = [goal for goal in goals if goal in figures and figures[goal] > TARGETS[goal]]
    absent = [goal for goal in goals if goal not in figures]
    return [
        f"Goals met: {len(goals) - len(missed) - len(absent)} of {len(goals)}.",
        *(
            f"  MISSED {goal}: {number(figures[goal])} exceeds {number(TARGETS[goal])}"
            for goal in missed
        ),
        *(f"  not measured: {goal}" for goal in absent),
    ]


def arguments() -> argparse.Namespace:
    names = " ".join(BENCHMARKS)
    parser = argparse.ArgumentParser(prog="python -m tests.benchmarks", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help=f"these alone, of {names}")
    options = parser.parse_args()
    options.names = list(dict.fromkeys(options.names))
    unknown = [name for name in options.names if name not in BENCHMARKS]
    if unknown:
        parser.error(f"no such benchmark: {' '.join(unknown)}; there are {names}")
    return options


def main() -> int:
    names = arguments().names or list(BENCHMARKS)
    progress = Console(stderr=True)
    figures: dict[str, float] = {}
    for name in names:
        progress.print(f"measuring {name} ...")
        figures.update(BENCHMARKS[name]())
    figures |= commit_in_round_trips(figures)
    if not micropython.interpreters():
        progress.print("No MicroPython: some figures are missing. Run `make micropython`.")
    OUTPUT.parent.mkdir(exist_ok=True)
    OUTPUT.write_text(json.dumps(figures, indent=1, sort_keys=True) + "\n")
    Console(width=None if sys.stdout.isatty() else 100).print(table(figures))
    print(f"written to {OUTPUT.relative_to(PROJECT)}")
    print(*summary(figures, names), sep="\n")
    return 0


def commit_in_round_trips(figures: dict[str, float]) -> dict[str, float]:
    """A sequential write, less its flash program, in bare UDP round trips of the same run."""
    if "commit.cpython.p50_ms" not in figures:
        return {}
    network = figures["commit.cpython.p50_ms"] - figures["commit.flash_program_ms"]
    return {"commit.cpython.round_trips": network / figures["commit.udp_round_trip_ms"]}


if __name__ == "__main__":
    sys.exit(main())
