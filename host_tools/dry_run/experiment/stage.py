"""Gives each play a freshly started board, whose store is that of a chosen moment."""

import math
import shutil
from pathlib import Path

from host_tools.dry_run.app_code import AppCode
from host_tools.dry_run.experiment.player import NVS_NAMESPACE, Inputs, Job, Moment, Play, Player
from host_tools.dry_run.experiment.trace import Subject, Trace
from host_tools.simulation import Board, Simulation
from host_tools.simulation.board import BOOT_MS
from host_tools.virtual.hardware.circuit import Circuit

START_S = 90  # simulated, for the app to start its node


class Stage:
    """Make it before the board's first start."""

    def __init__(self, simulation: Simulation, board: Board, code: AppCode) -> None:
        self.code, self.files = code, board.files.locate("/")
        self.buses: set[Subject] = set()  # see `Witness`
        self.deadline_s = math.inf  # of the processor's time
        self._simulation, self._board = simulation, board
        self._new_files = Path(shutil.copytree(self.files, f"{self.files}-new"))
        self.blank = Moment.of(simulation, simulation.timeline.utc())
        self.start = self.blank  # of the plays that take nothing over

    def play(
        self, name: str, inputs: Inputs, taken: Moment | None = None, *, cut_at: int = -1,
        rounds: int = 0, until_s: float = math.inf,
    ) -> tuple[Job | None, Play]:  # fmt: skip
        """The job is None if the app didn't get that far. The rest is for `Player.perform`."""
        simulation, moment = self._simulation, taken or self.start
        self.clear()
        shutil.rmtree(self.files)
        shutil.copytree(self._new_files, self.files)
        simulation.timeline.start_utc = round(moment.utc - simulation.now / 1000)
        player = Player(simulation, self.code, name, inputs, taken, self.buses, self.deadline_s)
        self._board.on_boot = player.watch
        for id, board in simulation.boards.items():
            board.flash.data[:], own_nvs = moment.logs[id]
            board.boot_ms, board.nvs, board.circuit = BOOT_MS, {NVS_NAMESPACE: own_nvs}, Circuit(id)
            board.restore_power()
        if simulation.run(START_S, player.is_ready) and player.job:
            return player.job, player.perform(player.job, cut_at, rounds, until_s)
        return None, Play(Trace())

    def clear(self) -> None:
        for board in self._simulation.boards.values():
            board.on_import.clear()
            board.on_error, board.pins.on_drive = lambda board, error: None, None
            board.cut_power()
            board.unwind()
