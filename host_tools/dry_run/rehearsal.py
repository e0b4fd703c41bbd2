"""Starts one board's app in the simulator, and makes each of its jobs run.

The board is its cluster's only node, or a client of a node without an app, so it gets every lock.
The jobs run with readings in the middle of their ranges. They then run again with high inputs, and
with low ones, to take other branches. The app's sleeps are skipped.
"""

import math
import shutil
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from host_tools.config.model import WIFI, Cluster, Member
from host_tools.device import heaps
from host_tools.dry_run.app_code import AppCode
from host_tools.dry_run.experiment import Comparison, Stage
from host_tools.dry_run.findings import Findings
from host_tools.dry_run.loads import Loads
from host_tools.dry_run.process import UNCHECKED, Outcome
from host_tools.dry_run.recorder import Recorder
from host_tools.dry_run.surroundings import Surroundings
from host_tools.simulation import Simulation, kinds
from host_tools.simulation.boot import Boot
from host_tools.testing.clocks import Clocks, to_utc
from host_tools.testing.sources import Sources
from host_tools.toolchain import building
from host_tools.toolchain.analysis import conflicts
from host_tools.toolchain.apps import sharing
from host_tools.virtual.hardware.modules import FOLDER

DATE = "2026-06-01 12:34"
# For each pass: the inputs' share of their ranges, and the rounds of a loop whose sleeps it skips
PASSES = (0.5, 64), (0.95, 8), (0.05, 8)
PASS_HOURS = 9  # The time of day moves on by that much, for apps that branch on it.
PROCESSOR_S = 2.5  # after which no further job is started
EXPERIMENT_S = 5  # of the processor, for all takeovers

# These are simulated seconds.
START_S = 90  # for the app to start its node
FIRST_S = 4  # in which the node gets its locks and the time, and readings have no value yet
RUN_S = 20  # for a run to start and end
STEP_S, CALM_S = 0.01, 1.5


class Rehearsal:
    def __init__(self, cluster: Cluster, member: Member) -> None:
        app = cluster.app_of(member)
        main = building.main_file(app["name"], cluster.folder)
        self._code = AppCode(building.declared(app, member.id, cluster.folder), main.parent)
        self._sources = Sources([main])
        self._nodes = cluster.config(next(iter(cluster.nodes)), ())["nodes"]
        self._simulation = simulation = Simulation(_alone(cluster, member), seed=1)
        simulation.timeline.start_utc = to_utc(DATE, cluster)
        self._clocks = Clocks(simulation)
        self._board = board = simulation.boards[member.id]
        kind = heaps.kind_of(cluster, member)
        config = kinds.fit(board, kind, cluster, simulation.config(board.id))
        self._led = kind.led.pin if kind.led else None
        board.has_small_heap = False  # The firmware then checks more of its arguments.
        board.fakes = _copy_of_fakes(cluster.folder / FOLDER)
        board.on_boot = self._watch
        shared = sharing.simulated(conflicts.sources_beside(main))
        board.deploy(config | {"shared": shared}, main)
        for other in {*simulation.boards.values()} - {board}:
            other.deploy(simulation.config(other.id))
        self._stage = Stage(simulation, board, self._code)

    def perform(self) -> Outcome:
        for board in self._simulation.boards.values():
            board.restore_power()
        self._simulation.run(START_S, lambda: self._board.on_boot is None)
        self._deadline_s = time.process_time() + PROCESSOR_S
        for _ in range(START_S):
            if not self._boot.node:
                self._run(1)
        if self._boot.node:
            self._run_jobs()
        findings = self._findings
        findings.check_sources(self._recorder.runs)
        is_late = time.process_time() > self._deadline_s
        if not (self._boot.node or findings.has_stopped):
            text = f"in the dry run, the app got no further than this line, {UNCHECKED}"
            findings.add_warning(findings.latest, text)
        elif is_late and findings.reports_doubts and not findings.has_stopped:
            text = "the dry run took too long and ended here, so some jobs may be unchecked"
            findings.add_warning(findings.latest, text)
        recording = self._recorder.recording()
        if self._boot.node and not (findings.has_stopped or findings.mistakes):
            self._interrupt_jobs()
        warnings = findings.warnings.values()
        mistakes = [findings.mistakes[place] for place in sorted(findings.mistakes)]
        return Outcome(recording, tuple(mistakes), tuple(warnings))

    def _interrupt_jobs(self) -> None:
        self._stage.deadline_s = time.process_time() + EXPERIMENT_S
        comparison = Comparison(self._stage, self._findings, self._led)
        for name, place in self._recorder.jobs.items():
            was_played = comparison.examine(
                name, [one for one in self._recorder.jobs if one != name]
            )
            if time.process_time() > self._stage.deadline_s:
                text = "the dry run took too long to try all takeovers of this job and later ones"
                self._findings.add_warning(place, text)
                break
            if not (was_played or self._findings.warnings):
                self._findings.add_warning(place, "the dry run couldn't try this job's takeovers")
        self._stage.clear()

    def _watch(self, boot: Boot) -> None:
        self._board.on_boot, self._boot = None, boot
        self._board.boot_ms = 1 << 40  # After a reset or a deep sleep, the app doesn't start again.
        self._around = Surroundings(boot, self._code)
        self._findings = Findings(boot, self._code, self._sources, self._around)
        self._loads = Loads(boot, self._findings)
        self._recorder = Recorder(
            boot, self._code, self._nodes, self._around, self._findings, self._loads
        )

    def _run_jobs(self) -> None:
        self._run(FIRST_S)
        for number, (share, rounds) in enumerate(PASSES):
            if number:
                if self._is_over():
                    return
                self._findings.reports_doubts = False
                self._loads.note_new_inputs()
                self._around.set_inputs(share)
                self._clocks.advance(3600 * PASS_HOURS)
            self._around.set_readings(share)
            self._run_each_schedule(rounds)

    def _run_each_schedule(self, rounds: int) -> None:
        ended, before = self._recorder.ended, self._recorder.ended.copy()
        self._skip_sleeps(rounds, lambda: True)
        for name in [*self._recorder.schedules]:
            if ended[name] == before[name] and not self._is_over():
                self._boot.loop.create_task(self._request_run(name))
                self._skip_sleeps(rounds, lambda: ended[name] > before[name])  # noqa: B023

    async def _request_run(self, name: str) -> None:
        with suppress(Exception):  # It may be running, or the app may have paused it.
            await self._boot.node.job_control(name).run()

    def _skip_sleeps(self, rounds: int, is_done: Callable[[], bool]) -> None:
        """Return when `is_done`, and the only sleeps left are of loops that have had their turn."""
        clock, simulation = self._boot.app_clock, self._simulation
        end_ms, calm_s = simulation.now + 1000 * RUN_S, 0.0
        while simulation.now < end_ms and not (self._is_over() or calm_s >= CALM_S and is_done()):
            ends = [one.end_ms for one in clock.sleeps if self._loads.rounds[one.label] <= rounds]
            if ends:
                clock.skip(max(0, math.ceil(min(ends) - clock.now_ms())))
            step_s = STEP_S if ends else CALM_S / 6
            calm_s = 0 if ends else calm_s + step_s
            self._run(step_s)

    def _run(self, seconds: float) -> None:
        self._simulation.run(seconds, self._is_over)

    def _is_over(self) -> bool:
        has_ended = self._findings.has_stopped or self._boot.loop.is_closed()
        return has_ended or time.process_time() > self._deadline_s


def _alone(cluster: Cluster, member: Member) -> Cluster:
    """The smallest cluster in which that board can run its app."""
    node = replace(next(iter(cluster.nodes.values())), app={}) if member.is_client else member
    node = replace(node, voter=True, join=False, port=7100, client_port=7200)
    return replace(
        cluster, nodes={node.id: node}, clients={member.id: member} if member.is_client else {},
        link=WIFI, clock=replace(cluster.clock, server=None), heartbeat_ms=100,
        election_ms=(400, 800),
    )  # fmt: skip


def _copy_of_fakes(folder: Path) -> Path:
    """The copy is in the working directory, which the confined process can read."""
    copy = Path.cwd() / FOLDER
    for file in () if copy.exists() else folder.rglob("*.py"):
        (copy / file.relative_to(folder)).parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(file, copy / file.relative_to(folder))
    return copy
