"""How long a user waits for each everyday command, call of a client, and request of the page.

Each runs on a small input and on one ten times as large: a store of three local nodes that run the
starter, or the starter's app with more lines. RAFT_BENCH_PROJECTS names the folders of further
projects to check and simulate, separated as in PATH. Commands also get their CPU time, which other
processes hardly affect. The ranking multiplies each wait by a guess of how often it occurs.
"""

import asyncio
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from functools import partial
from pathlib import Path

from host_tools import starter
from host_tools.aio import AsyncClient
from host_tools.client import Client
from host_tools.config import cluster as cluster_file
from host_tools.config.secrets_file import Wifi
from host_tools.local.launcher import CPYTHON
from host_tools.local.supervisor import PROJECT, Processes
from host_tools.ui.web.owner import Owner
from tests.benchmarks.desk import IN_FLIGHT, TIMEOUT_S, in_ram
from tests.support.processes import clusters
from tests.support.project import starter_edits

KEYS = {"small": 2000, "large": 20000}
COPIES = {"small": 0, "large": 36}  # of MORE_CODE: the starter has 16 lines
MORE_CODE = "def litres{0}(seconds):\n    if seconds < {0}:\n        return 0\n    return seconds\n"
REPEATS = 5
STATE_KB, FLASH_KB = 2048, 16384

# By name: how often on a day of work with the product, and the arguments
COMMANDS = {
    "help": (10, "--help"),
    "get": (50, "get d/7"),
    "put": (30, "put lamp on"),
    "keys": (5, "keys"),
    "get_prefix": (2, "get d/ --prefix"),
    "export": (1, "export"),
    "status": (30, "status"),
    "members": (2, "members"),
    "jobs": (10, "jobs"),
    "settings": (10, "settings"),
}
A_DAY = {name: often for name, (often, _) in COMMANDS.items()} | {
    "first_check": 2, "next_check": 20, "simulate": 5,
    "client_get": 1000, "client_put": 1000, "client_keys": 10, "client_statuses": 100,
    "async_get": 1000, "async_put": 1000,
    "page_state": 200, "page_history": 5, "page_set": 5,
}  # fmt: skip

Figures = dict[str, float]


def median_ms(call: Callable[[], object]) -> float:
    times = []
    for _ in range(REPEATS):
        start = time.perf_counter()
        call()
        times.append(time.perf_counter() - start)
    return 1000 * statistics.median(times)


def raftctl(name: str, folder: Path, arguments: str, repeats: int = 1) -> Figures:
    """Run it in that folder, with a cache there, and with bytecode files as an installation has."""
    own = {"XDG_CACHE_HOME": str(folder / "cache"), "PYTHONPATH": str(PROJECT)}
    env = os.environ | own | {"PYTHONDONTWRITEBYTECODE": ""}
    command = [sys.executable, "-m", "host_tools.cli", *arguments.split()]
    waits, before = [], os.times()
    for _ in range(repeats):
        start = time.perf_counter()
        done = subprocess.run(command, cwd=folder, env=env, capture_output=True, text=True)
        waits.append(time.perf_counter() - start)
        if done.returncode > 1 or "Traceback" in done.stderr:  # 1 is a finding
            raise RuntimeError(f"raftctl {arguments} failed in {folder}:\n{done.stderr}")
    cpu_s = sum(os.times()[2:4]) - sum(before[2:4])
    return {f"{name}.ms": 1000 * statistics.median(waits), f"{name}.cpu_ms": 1000 * cpu_s / repeats}


@contextmanager
def running_starter(folder: Path) -> Iterator[Path]:
    """Yields the cluster's file once its schedule is declared."""
    file = clusters.free_cluster(folder / "cluster.toml", 3, STATE_KB, FLASH_KB).path
    app = starter.write(folder, starter.PINS)
    file.write_text(f'{file.read_text()}\n[app]\nname = "{app["name"]}"\npin = {app["pin"]}\n')
    cluster = cluster_file.load(file)
    with Processes(cluster, CPYTHON, lambda node, line: None) as nodes:
        for node in cluster.nodes:
            nodes.start(node, options=("--app", str(folder / starter.FILES[0])))
        with Client(file, TIMEOUT_S) as client:
            deadline = time.monotonic() + TIMEOUT_S
            while not (client.keys("_") and client.jobs()) and time.monotonic() < deadline:
                time.sleep(0.1)
        yield file


async def fill(file: Path, count: int) -> Figures:
    """Also times the asyncio client."""
    async with AsyncClient(file, TIMEOUT_S) as client:

        async def write(first: int) -> None:
            for number in range(first, count, IN_FLIGHT):
                await client.put(f"d/{number}", '{"on": true}')

        await asyncio.gather(*map(write, range(IN_FLIGHT)))
        figures = {}
        for name, call in ("get", partial(client.get, "a")), ("put", partial(client.put, "a", "1")):
            start = time.perf_counter()
            for _ in range(REPEATS):
                await call()
            figures[f"async_{name}.ms"] = 1000 * (time.perf_counter() - start) / REPEATS
        return figures


def of_store(file: Path, count: int) -> Figures:
    figures = asyncio.run(fill(file, count))
    owner = Owner(file, lambda board: None, lambda: "")
    with Client(file, TIMEOUT_S) as client, closing(owner):
        calls = {
            "client_get": lambda: client.get("d/7"),
            "client_put": lambda: client.put("lamp", "on"),
            "client_keys": client.keys,
            "client_statuses": client.statuses,
            "page_state": lambda: owner.reply("state", "", ""),
            "page_history": lambda: owner.reply("history", "pump", ""),
            "page_set": lambda: owner.reply("set", "run_s", "5"),
        }
        figures |= {f"{name}.ms": median_ms(call) for name, call in calls.items()}
    for name, (_, arguments) in COMMANDS.items():
        figures |= raftctl(name, file.parent, arguments, 3)
    return figures


def of_project(folder: Path) -> Figures:
    figures = raftctl("first_check", folder, "deploy --check")
    app = folder / "apps" / f"{cluster_file.load(folder / 'cluster.toml').app['name']}.py"
    app.write_text(app.read_text().replace("\nnode.run()", "\nlitres_per_s = 0.2\nnode.run()"))
    figures |= raftctl("next_check", folder, "deploy --check")
    return figures | raftctl("simulate", folder, "simulate")


def inputs(folder: Path) -> Iterator[tuple[str, Figures]]:
    with in_ram() as ram, running_starter(Path(ram)) as file:
        for size, count in KEYS.items():
            yield size, of_store(file, count)
    for size, copies in COPIES.items():
        (folder / size).mkdir()
        code = "\n" + "".join(map(MORE_CODE.format, range(copies)))
        starter_edits.project(folder / size, "esp32_generic", code)
        yield size, of_project(folder / size)
    for project in map(Path, filter(None, os.getenv("RAFT_BENCH_PROJECTS", "").split(os.pathsep))):
        copy = shutil.copytree(project, folder / "projects" / project.name)
        if not (copy / "secrets.toml").exists():
            clusters.give_key(copy, Wifi("bench", "password"))
        yield project.name, of_project(copy)


def ranking(figures: Figures) -> list[str]:
    """What keeps a user waiting longest in a day comes first."""
    small, large = ({n: figures[f"commands.{n}.ms.{size}"] for n in A_DAY} for size in KEYS)
    return [f"{'':16}{'s a day':>9}{'small, ms':>11}{'large, ms':>11}"] + [
        f"{name:16}{A_DAY[name] * small[name] / 1000:9.1f}{small[name]:11.1f}{large[name]:11.1f}"
        for name in sorted(A_DAY, key=lambda name: -A_DAY[name] * small[name])
    ]


def measure() -> Figures:
    figures = {}
    with tempfile.TemporaryDirectory() as folder:
        for size, own in inputs(Path(folder)):
            figures |= {f"commands.{name}.{size}": value for name, value in own.items()}
    print(*ranking(figures), sep="\n")
    growth = [figures[f"commands.{n}.ms.large"] / figures[f"commands.{n}.ms.small"] for n in A_DAY]
    return figures | {"commands.worst_growth": max(growth)}
