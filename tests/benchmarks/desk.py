"""Three nodes on this machine, their flash in RAM or on its disk, as both clients see them.

No network is measured but loopback; nodes and client share the cores. Times are those of this
machine, so they are told in bare UDP round trips, too. A machine's speed changes from second to
second: all is measured in turn, ROUNDS times, and each figure is the median of these.
"""

import asyncio
import statistics
import tempfile
import time
from collections.abc import Awaitable, Callable
from pathlib import Path

from host_tools.aio import AsyncClient
from host_tools.client import Client
from host_tools.local.launcher import CPYTHON
from host_tools.local.supervisor import PROJECT, Processes
from tests.benchmarks import processes
from tests.benchmarks.processes import VALUE, flash_program_ms, key, udp_round_trip_ms
from tests.support.processes.clusters import free_cluster

NODES = 3
ROUNDS = 9
WARM_UP = 500
SEQUENTIAL = 1500
IN_FLIGHT = 64
FIRST = 10 * IN_FLIGHT  # writes that don't count: sessions are opened
PARALLEL = 200 * IN_FLIGHT
TIMEOUT_S = 20.0
RAM = Path("/dev/shm")  # on Linux
BUILD = PROJECT / "build"  # on a disk, which /tmp often isn't

Write = Callable[[int], Awaitable[object]]


def in_ram() -> "tempfile.TemporaryDirectory[str]":
    """A folder in RAM, where a machine has one."""
    return tempfile.TemporaryDirectory(prefix="raft-bench-", dir=RAM if RAM.is_dir() else None)


async def sequential_ms(write: Write) -> float:
    """Median time of one write after the other."""
    times = []
    for number in range(WARM_UP + SEQUENTIAL):
        start = time.perf_counter()
        await write(number)
        times.append(time.perf_counter() - start)
    return 1000 * statistics.median(times[WARM_UP:])


async def per_second(write: Write) -> float:
    """Writes a second of IN_FLIGHT tasks, each with one after the other."""

    async def task(count: int) -> None:
        for number in range(count):
            await write(number)

    async def all_of_them(count: int) -> None:
        await asyncio.gather(*(task(count // IN_FLIGHT) for _ in range(IN_FLIGHT)))

    await all_of_them(FIRST)
    start = time.perf_counter()
    await all_of_them(PARALLEL)
    return PARALLEL / (time.perf_counter() - start)


async def with_async_client(path: Path) -> dict[str, float]:
    async with AsyncClient(path, TIMEOUT_S) as client:

        def write(number: int) -> Awaitable[None]:
            return client.put(key(number), VALUE)

        p50_ms = await sequential_ms(write)
        before_s = time.process_time()
        many = await per_second(write)
        cpu_s = time.process_time() - before_s
    return {
        "desk.write_ms.p50": p50_ms,
        f"desk.writes_per_second.in_flight{IN_FLIGHT}": many,
        "desk.client_cpu_us_per_write": 1e6 * cpu_s / (PARALLEL + FIRST),
    }


def blocking_ms(path: Path) -> float:
    with Client(path, TIMEOUT_S) as client:
        return processes.sequential_ms(client)


def round_in_ram(path: Path) -> dict[str, float]:
    write_ms = blocking_ms(path)
    round_trip_ms = udp_round_trip_ms()
    figures = asyncio.run(with_async_client(path))
    return figures | {
        "desk.udp_round_trip_ms": round_trip_ms,
        "desk.write_round_trips.p50": figures["desk.write_ms.p50"] / round_trip_ms,
        "desk.blocking.write_ms.p50": write_ms,
        "desk.blocking.write_round_trips.p50": write_ms / round_trip_ms,
    }


def round_on_disk(path: Path) -> dict[str, float]:
    program_ms = flash_program_ms(path.parent, NODES)
    write_ms = blocking_ms(path)
    beyond_ms = write_ms - 2 * program_ms
    return {
        "desk.disk.flash_program_ms": program_ms,
        "desk.disk.write_ms.p50": write_ms,
        "desk.disk.round_trips_beyond_two_programs": beyond_ms / udp_round_trip_ms(),
    }


def medians(folder: str, one_round: Callable[[Path], dict[str, float]]) -> dict[str, float]:
    cluster = free_cluster(Path(folder) / "cluster.toml", NODES)
    with Processes(cluster, CPYTHON, lambda node, line: None) as nodes:
        for node in cluster.nodes:
            nodes.start(node)
        rounds = [one_round(cluster.path) for _ in range(ROUNDS)]
    return {name: statistics.median(each[name] for each in rounds) for name in rounds[0]}


def measure() -> dict[str, float]:
    BUILD.mkdir(exist_ok=True)
    with in_ram() as ram, tempfile.TemporaryDirectory(dir=BUILD) as disk:
        return medians(ram, round_in_ram) | medians(disk, round_on_disk)
