"""The scarce hour (hour.py), with a full store, for every app that comes with the project.

    python -m tests.boards.hours                      three seeds each
    python -m tests.boards.hours everything both --seeds 1 --nodes 3

`both` is `shared_settings` with `link = "both"`. `mqtt_gateway` needs Mosquitto. The runs share the
cores, and the output of one that fails is printed. The exit status is 1 if any has failed.
"""

import argparse
import json
import os
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from host_tools.local.supervisor import PROJECT
from tests.support.options import at_least_1, write_figures

APPS = "everything", "traffic_light", "lock", "mqtt_gateway", "shared_settings", "leader_led"
RUNS = {"both": ["--link", "both"], **{app: ["--app", app] for app in APPS}}
SHOWN = "acknowledged", "restarts", "heap_bytes", "most_bytes"
ROW = "{:>16} {:>5} {:>13} {:>9} {:>8} {:>8}  {}"


def run(name, seed, options):
    """The run's figures; None if it has failed."""
    with tempfile.TemporaryDirectory(prefix="raft-hours-") as folder:
        file = Path(folder, "figures.json")
        command = [
            sys.executable, "-m", "tests.boards.hour", "--scarce", "--full", *RUNS[name],
            "--seed", str(seed), "--nodes", str(options.nodes), "--minutes", str(options.minutes),
            "--json", str(file),
        ]  # fmt: skip
        done = subprocess.run(command, cwd=PROJECT, capture_output=True, text=True)
        if done.returncode:
            print(done.stdout, done.stderr, "\nfailed: python", *command[1:-2], flush=True)
            return None
        figures = json.loads(file.read_text("utf-8"))
    shown = [figures[f"boards.hour.{key}"] for key in SHOWN]
    print(ROW.format(name, seed, *shown, "ok"), flush=True)
    return figures


def main():
    parser = argparse.ArgumentParser(description="The scarce hour for every shipped app")
    parser.add_argument("names", nargs="*", metavar="NAME", help="of " + " ".join(RUNS))
    parser.add_argument("--seeds", type=at_least_1, default=3)
    parser.add_argument("--nodes", type=at_least_1, default=5)
    parser.add_argument("--minutes", type=float, default=60, help="of virtual time")
    parser.add_argument("--json", type=Path, help="write all figures there")
    options = parser.parse_args()
    if unknown := set(options.names) - RUNS.keys():
        parser.error(f"there is no run {min(unknown)}: choose of {', '.join(RUNS)}")
    runs = [(name, seed + 1) for seed in range(options.seeds) for name in options.names or RUNS]
    print(ROW.format("", "seed", "acknowledged", "restarts", "heap", "most", ""), flush=True)
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        results = list(pool.map(lambda one: run(*one, options), runs))
    figures = {
        f"boards.hours.{name}.{seed}.most_bytes": result["boards.hour.most_bytes"]
        for (name, seed), result in zip(runs, results, strict=True)
        if result
    }
    write_figures(figures, options.json)
    return int(None in results)


if __name__ == "__main__":
    sys.exit(main())
