"""Plays scenarios on one version, in a process that versions.py starts.

`host_tools` and the firmware are that version's own, so an alarm is what its `raftctl status` would
say. This module may therefore use only what both versions have.
"""

import json
import pickle
import sys
from collections import defaultdict
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any

from host_tools.client import ClusterError, operations
from host_tools.client.jobs import holder_of
from host_tools.config.model import Clock
from host_tools.device.messages.log_parser import parse
from host_tools.folders import FIRMWARE
from host_tools.ops.diagnosis import survey
from host_tools.raftlib import reading_keys, requests
from host_tools.simulation import Simulation, pins
from host_tools.simulation.board import Board
from host_tools.simulation.boot import Boot
from tests.product.comparison.scenario import BOARD_FAULTS, Event, Measurements, Scenario
from tests.product.harness.pump import Pump, cluster

LEADER_POLL_MS = 250
STATUS_S = 10
COLD, STUCK = 10, 35  # In degrees Celsius.
STOPPED_CHIP_S = 3 * 86400  # A stopped chip shows a time that is this old.


class Site(Pump):
    """A cluster that plays one scenario."""

    def __init__(self, simulation: Simulation, scenario: Scenario, is_traced: bool) -> None:
        app = simulation.cluster.path.parent / "apps" / "pump.py"
        app.parent.mkdir()
        app.write_text(scenario.source, "utf-8")
        super().__init__(simulation, 0, print if is_traced else None, app=app)
        self._scenario = scenario
        self._measured: Measurements = defaultdict(float)
        self._defects: set[tuple[int, str]] = set()
        self._killed: list[Board] = []
        self._unwritten: list[Event] = []
        for board in self.boards:
            board.habits = {"flash", "wakeups", "wrap"}

    def play(self) -> Measurements:
        simulation, end_s = self.simulation, self._scenario.end_s
        self.start()
        for event in self._scenario.events:
            self._after(round(1000 * event.at_s), self._apply, event)
        self._poll_leader()
        for second in range(1, int(end_s) - 3):  # A status may take the last seconds.
            simulation.timeline.run_until(1000 * second)
            self._write_settings()
            if second % STATUS_S == 0:
                self._request_status()
        simulation.timeline.run_until(round(1000 * end_s))
        self._measure_pins()
        return dict(self._measured)

    def kill(self, board: Board, ms: int) -> None:
        board.cut_power()
        self._killed.append(board)

    def _apply(self, event: Event) -> None:
        if event.action == "put":
            self._unwritten.append(event)
            return
        for board in self._boards_for(event):
            if event.action in BOARD_FAULTS:
                self.inflict(event.action, board, event.value)
                continue
            self._note(f"{event.action} {board.id}")
            if event.action == "repair":
                self._defects = {one for one in self._defects if one[0] != board.id}
            else:
                self._defects.add((board.id, event.action))
            board.has_router = (board.id, "no router") not in self._defects

    def _write_settings(self) -> None:
        """Write as a client that knows no declarations, and try again after an outage."""
        if self._unwritten and self._leader():
            _, _, key, value = self._unwritten[0]
            try:
                with self.computer.client(1) as client:
                    client._command(operations.put(key, str(value), None))
            except ClusterError:
                return
            self._note(f"{key} = {value}")
            del self._unwritten[0]

    def _boards_for(self, event: Event) -> list[Board]:
        """Return the boards with the event's role. The first board stands in for a vacant role."""
        boards = [board for board in self.boards if board not in self._killed]
        if event.action.endswith("sensor"):
            boards = [board for board in boards if board.id in self._scenario.sensors]
        if event.target == "all":
            return boards
        sample = self._stored(reading_keys.PREFIX + b"air")
        roles = {
            "source": sample and json.loads(sample)[1],
            "holder": holder_of(self._stored(self._scenario.lock.encode())),
            "leader": self._leader(),
        }
        if event.target == "spare":
            return [min(boards, key=lambda board: [board.id == id for id in roles.values()])]
        return [max(boards, key=lambda board: board.id == roles[event.target])]

    def _nodes(self) -> list[Any]:
        return [board.node for board in self.boards[: self._scenario.nodes] if board.node]

    def _stored(self, key: bytes) -> bytes | None:
        nodes = [node for node in self._nodes() if node.compaction.restored]
        node = max(nodes, key=lambda node: node.applied, default=None)
        return node and requests.get_answer(node.sessions.machine.query(requests.get_query(key)))

    def _leader(self) -> int:
        """Return the id of a running leader that a majority follows, or 0."""
        nodes = self._nodes()
        followed = [node.core.leader for node in nodes]
        leaders = (node.id for node in nodes if node.core.leading)
        return next((id for id in leaders if 2 * followed.count(id) > self._scenario.nodes), 0)

    def _probe(self, boot: Boot) -> SimpleNamespace:
        id, timeline = boot.board.id, self.simulation.timeline

        def has(defect: str) -> bool:
            return (id, defect) in self._defects

        def celsius() -> int:
            if has("dead sensor") or has("loose sensor") and timeline.now % 20_000 < 4000:
                raise OSError(116)
            return STUCK if has("stuck sensor") else COLD

        def read_chip() -> int:
            stopped_at = timeline.start_utc - STOPPED_CHIP_S
            return int(stopped_at if has("stopped chip") else timeline.utc())

        def draw() -> None:
            if has("dead display"):
                raise OSError(19)

        return SimpleNamespace(
            has_sensor=id in self._scenario.sensors, celsius=celsius, read_chip=read_chip, draw=draw
        )

    def _poll_leader(self) -> None:
        if not self._leader():
            self._measured["leaderless_s", "cluster"] += LEADER_POLL_MS / 1000
        self._after(LEADER_POLL_MS, self._poll_leader)

    def _request_status(self) -> None:
        with self.computer.client(1) as client:
            verdict = survey.take(client, 1).verdict
        self._note(verdict.text)
        for problem in {problem for _, problem in verdict.problems}:
            self._measured["alarm_s", problem] += STATUS_S

    def _read(self, board: Board, line: str, time: int) -> None:
        super()._read(board, line, time)
        if " run_ended " in line and (event := parse(line)) and event.facts["result"] == "done":
            self._measured["runs_done", event.facts["name"]] += 1

    def _measure_pins(self) -> None:
        wired, end_s = {board.id: board.pins for board in self.boards}, self._scenario.end_s
        for pin in {pin for board in self.boards for _, pin, _ in board.pins.changes}:
            on_s = gap_s = off_at_s = 0.0
            for period in pins.periods(wired, pin, 1):
                start_s, stop_s = (min(end_s, ms / 1000) for ms in period[:2])
                self._note(f"pin {pin} was on from {start_s} to {stop_s} s on board {period.board}")
                on_s += stop_s - start_s
                gap_s, off_at_s = max(gap_s, start_s - off_at_s), max(off_at_s, stop_s)
            self._measured["on_s", f"pin {pin}"] = on_s
            self._measured["gap_s", f"pin {pin}"] = max(gap_s, end_s - off_at_s)

    def _note(self, text: str) -> None:
        if self._trace:
            self._trace(f"{self.simulation.now:7} -- {text}")


def measure(scenario: Scenario, is_traced: bool) -> Measurements:
    config = cluster(scenario.nodes, bool(scenario.clients))
    config = replace(config, heartbeat_ms=200, election_ms=(600, 1200))
    if scenario.has_sntp:
        config = replace(config, clock=Clock(server=("time.example", 123)))
    with Simulation(config, scenario.seed) as simulation:
        return Site(simulation, scenario, is_traced).play()


def serve() -> None:
    """Reply to each pickled request on stdin. A trace goes to stderr."""
    assert FIRMWARE.parent == Path.cwd().resolve(), f"{FIRMWARE} belongs to another version"
    replies, sys.stdout = sys.stdout.buffer, sys.stderr
    while sys.stdin.buffer.peek(1):
        pickle.dump(measure(*pickle.load(sys.stdin.buffer)), replies)
        replies.flush()


if __name__ == "__main__":
    serve()
