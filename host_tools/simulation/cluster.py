"""A simulated cluster: its boards, the network, and computers."""

import tempfile
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from random import Random
from typing import Any, Self

from host_tools.config import app_settings, keys, secrets_file
from host_tools.config.cluster import Cluster, Member
from host_tools.config.secrets_file import Secrets
from host_tools.ops.deploy.plan import CLIENT_WATCHDOG_MS
from host_tools.raftlib import seal
from host_tools.simulation.board import Board
from host_tools.simulation.computer import Computer
from host_tools.simulation.network import Network
from host_tools.simulation.time_server import TimeServer
from host_tools.simulation.timeline import Timeline

FLASH_KB = 256
WATCHDOG_MS = 8000


class Simulation:
    """The boards of `cluster`, each at an address of its own; a context manager.

    cluster: as simulated, with those addresses and a key of its own. boards: by id, without power.
    random: for the caller's own choices; the parts of the simulation have other generators.
    time_server: replies wherever a deployed configuration expects an SNTP server.
    """

    def __init__(self, cluster: Cluster, seed: int, flash_kb: int = FLASH_KB) -> None:
        self._seed = seed
        self._folder = tempfile.TemporaryDirectory(prefix="raft-simulation-")
        folder = Path(self._folder.name)
        self.random = self._generator("caller")
        self.timeline = Timeline()
        self.network = Network(self.timeline, self._generator("network").randint)
        self.time_server = server = TimeServer(self.network)
        self.cluster = replace(
            cluster, path=folder / "cluster.toml", nodes=_placed(cluster.nodes),
            clients=_placed(cluster.clients),
        )  # fmt: skip
        self._keys = (self._generator("key").randbytes(seal.KEY_BYTES).hex(),)
        secrets_file.save(secrets_file.path_beside(self.cluster.path), Secrets(self._keys))
        self.boards = {
            id: Board(member, self.network, server, folder / str(id), flash_kb, self._generator(id))
            for id, member in self.cluster.everyone.items()
        }
        self.computers: list[Computer] = []

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exc_info: object) -> None:
        for board in self.boards.values():
            board.on_line = board.on_error = None
            board.cut_power()
            board.unwind()
        for computer in self.computers:
            computer.loop.close()
            computer.loop.unwind()
        self._folder.cleanup()

    @property
    def now(self) -> int:
        """In ms since the start."""
        return self.timeline.now

    def run(self, seconds: float, until: Callable[[], object] | None = None) -> bool:
        """Let that time pass, or less once `until` is true. Returns whether it is."""
        return self.timeline.run_until(self.now + round(1000 * seconds), until)

    def computer(self) -> Computer:
        """Add one to the network."""
        host = f"10.0.1.{len(self.computers) + 1}"
        self.computers.append(Computer(self.cluster, self.network, host, self._generator(host)))
        return self.computers[-1]

    def config(self, id: int) -> dict[str, Any]:
        """What `Board.deploy` takes for that board, with the settings of its app.

        Like `raftctl deploy`, this records that the cluster exists if its members have changed.
        """
        for board in self.boards.values():
            core = board.node.core if board.node and not board.member.is_client else None
            if core and core.members_index:
                self.cluster = self.cluster.with_members(core.members.ids)
        cluster, member = self.cluster, self.cluster.everyone[id]
        if member.is_client:
            config, watchdog_ms = keys.client_board_config(cluster, member), CLIENT_WATCHDOG_MS
        else:
            config, watchdog_ms = cluster.config(id, self._keys), WATCHDOG_MS
        if app := cluster.app_of(member):
            config |= app_settings.config(app)
        wifi = {"ssid": "simulated", "password": ""}
        return config | {"board": {"watchdog_ms": watchdog_ms}, "wifi": wifi}

    def _generator(self, name: object) -> Random:
        return Random(f"{self._seed} {name}")


def _placed(members: dict[int, Member]) -> dict[int, Member]:
    return {id: replace(member, host=f"10.0.0.{id}") for id, member in members.items()}
