"""Boards that no cable leads to, in a world of their own (world.py), and who looks after them."""

import json
from collections.abc import Callable, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

from host_tools.client import Client, ClusterError
from host_tools.config.secrets_file import Secrets
from host_tools.device import heaps
from host_tools.ops.deploy.job import Job
from host_tools.ops.deploy.rollout import Rollout
from host_tools.ops.deploy.route import Options
from tests.boards import callers, deployed
from tests.boards.board import RELEASED_HEAP
from tests.boards.callers import Caller
from tests.boards.deployed import SECRETS
from tests.boards.world import HEAP, IN_WORLD, Board, World

START_MS = 5000  # of the boards, until somebody asks them
STEP_MS = 500
LONGEST_MS = 1_500_000
EVERY_MS = 200  # a write of each client
CLIENTS = 4


class Greenhouse:
    """Boards that run, each in a wall.

    more: files of somebody's on each. heap: of each. is_measured: see `World`.
    With RELEASED_HEAP, they have Bluetooth's memory, as `up` installs them.
    """

    def __init__(
        self,
        folder: Path,
        nodes: int,
        more: Mapping[str, bytes],
        heap: str = HEAP,
        app: str = "shared_settings",
        program: Path = IN_WORLD,
        kind: str = deployed.KIND,
        is_measured: bool = False,
    ) -> None:
        self.world = World(7, is_measured)
        self.world.program = program
        settings = deployed.settings_of(app, folder)
        self.described = deployed.cluster(folder, nodes, settings, kind_name=kind)
        for member in self.described.nodes.values() if heap == RELEASED_HEAP else ():
            heaps.save(self.described, member, heaps.Measured(is_released=True))
        self.boards = [
            Board(self.world, node, deployed.flash(self.described, node, more), heap)
            for node in self.described.nodes
        ]
        self.change()
        self.written = 0
        self.refused: list[str] = []
        self.is_over = False
        callers.take_over(self.world)
        for board in self.boards:
            board.environment["BOARD_RELEASED"] = "1" * (heap == RELEASED_HEAP)
            board.power_on()
        self.world.timeline.run_until(START_MS)

    def end(self) -> None:
        for board in self.boards:
            if board.is_on:
                board.power_off()

    def change(self, **changes: Any) -> None:
        """Let cluster.toml say something else."""
        self.described = replace(self.described, **changes)
        own = [f"{name} = {json.dumps(value)}\n" for name, value in self.described.app.items()]
        text = self.described.to_toml() + "\n[app]\n" + "".join(own)
        self.described.path.write_text(text, encoding="utf-8")

    def deploy(self, secrets: Secrets = SECRETS, force: bool = False, **options) -> list[Job]:
        """As `raftctl deploy` does where no board is plugged in."""
        jobs: list[Job] = []

        def roll_out() -> None:
            rollout = Rollout(
                self.described, secrets, Options(force=force, **options), lambda *step: None
            )
            jobs.extend(rollout.run(self.described.nodes, []))

        self.do(roll_out)
        return jobs

    def versions(self) -> list[str]:
        """What runs on each board, as it says."""
        told = self.statuses()
        return [str(told[node]["deployed"]) for node in self.described.nodes]

    def status(self) -> dict[str, Any]:
        """Of the first board."""
        return self.statuses()[1]

    def statuses(self) -> dict[int, dict[str, Any]]:
        found: dict[int, dict[str, Any]] = {}

        def ask() -> None:
            with Client(self.described.path) as client:
                found.update(client.statuses())

        self.do(ask)
        return found

    def write(self, clients: int = CLIENTS) -> None:
        """Let clients do so, until all is over."""
        for number in range(clients):
            Caller(self.world, self._write, f"writer-{number}")

    def _write(self, key: str) -> None:
        with Client(self.described.path) as client:
            while not self.is_over:
                try:
                    client.add(key)
                    self.written += 1
                except ClusterError as e:
                    self.refused.append(str(e))
                callers.sleep(EVERY_MS)

    def do(self, work: Callable[..., None]) -> None:
        caller = Caller(self.world, work)
        while not caller.is_done:
            assert self.world.timeline.now < LONGEST_MS, self.said()
            self.world.timeline.run_until(self.world.timeline.now + STEP_MS)

    def said(self) -> str:
        return "\n".join(board.log.read_text()[-3000:] for board in self.boards)
