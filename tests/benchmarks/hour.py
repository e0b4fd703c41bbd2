"""Simulated boards: an hour of five under faults, and the speed of three with a small app."""

import time
from pathlib import Path

from host_tools.config.cluster import Cluster, Member
from host_tools.config.model import CLIENT_PORT, PORT
from host_tools.folders import FIRMWARE
from host_tools.simulation import Simulation
from tests.product.harness import hour

SECONDS = 3600
SEED = 1
FIGURES = (
    "acknowledged", "commits", "elections", "power failures", "links lost", "sockets reopened",
    "longest without leader, ms",
)  # fmt: skip
SPEED_S = 600


def measure() -> dict[str, float]:
    told = hour.run(SECONDS, SEED)
    figures = {_key(name): told[name] for name in FIGURES}
    figures["hour.without_leader"] = 1 - told["leader"]
    figures["hour.three_boards.virtual_per_real"] = speed()
    return figures


def speed():
    """Virtual seconds per second, of three boards that take turns by the app `traffic_light`."""
    nodes = {id: Member(id, "", PORT, CLIENT_PORT) for id in (1, 2, 3)}
    app = {"name": "traffic_light", "pin": 4, "phase_ms": 2000}
    cluster = Cluster(Path("cluster.toml"), "speed", nodes, 100, (400, 800), app=app)
    began, lines = time.perf_counter(), []
    with Simulation(cluster, SEED) as simulation:
        for board in simulation.boards.values():
            board.on_line = lambda board, line, ms: lines.append(line)
            board.deploy(simulation.config(board.id), FIRMWARE / "apps" / "traffic_light.py")
            board.restore_power()
        simulation.run(SPEED_S)
    assert not [line for line in lines if " failure " in line]
    return SPEED_S / (time.perf_counter() - began)


def _key(name: str) -> str:
    return "hour." + name.replace(", ", "_").replace(" ", "_")
