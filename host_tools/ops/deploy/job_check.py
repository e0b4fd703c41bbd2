"""Watches an app's jobs after a deployment. A board's first seconds don't show them: it starts as a
follower, and without a lock."""

import time
from collections.abc import Collection, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

from host_tools.client import Client, ClusterError
from host_tools.client.status import leader_of, rightful
from host_tools.config.cluster import Cluster
from host_tools.ops import client_boards, findings, remote_logs
from host_tools.ops.deploy.boot_check import OF_BOARD
from host_tools.ops.ota import Updater
from host_tools.raftlib import locking
from host_tools.toolchain import symbols
from host_tools.toolchain.analysis.jobs import Jobs

ASK_S, LOOK_S = 2.0, 0.5
RUN_S = 4.0  # for which jobs are seen to run; one that fails is started again every second
START_S = 20.0  # for a leader, and for the lock of a board that was reset to expire
NO_LEADER_S = 5.0  # then there is no majority yet
FAILURES = 2  # one may be a request that was lost in a change of leaders

Statuses = Mapping[int, Mapping[str, Any]]


@dataclass(frozen=True)
class Seen:
    """failures: a traceback for each board on which the app keeps failing. notes: warnings."""

    failures: Mapping[int, str] = field(default_factory=dict)
    notes: tuple[str, ...] = ()


def watch(described: Cluster, boards: Collection[int], jobs: Jobs, leader: int = 0) -> Seen:
    """boards: the ids of those that were deployed to.

    leader: the node that has to lead meanwhile, or 0. Leadership is transferred to it whenever
    another node leads, because a transfer can time out, and an election can undo it.
    """
    try:
        with Client(described.path, ASK_S) as client:
            return _Watch(described, client, boards, jobs).run(leader)
    except OSError as e:
        return _unseen(f"the cluster can't be reached ({e.strerror or e})")


def _unseen(why: str) -> Seen:
    return Seen(notes=(f"the app's jobs weren't seen to run: {why}; see `raftctl logs` later",))


class _Watch:
    def __init__(
        self, described: Cluster, client: Client, boards: Collection[int], jobs: Jobs
    ) -> None:
        self._described = described
        self._client = client
        self._boards = boards
        self._jobs = jobs
        self._counts: dict[int, int] = {}  # of failures, when each board was first heard
        self._locks: dict[str, bytes | None] = {}  # as they were first read

    def run(self, wanted: int) -> Seen:
        began = led = time.monotonic()
        running: float | None = None  # since when no obstacle was seen
        while True:
            statuses, now = self._statuses(), time.monotonic()
            if failing := self._failing(statuses):
                return Seen({board: self._traceback(statuses[board]) for board in failing})
            leader = leader_of({i: statuses[i] for i in statuses if i in self._described.nodes})
            led = now if leader else led
            obstacle = self._obstacle(statuses, leader)
            if wanted and leader not in (0, wanted):
                obstacle = f"node {wanted} didn't become the leader, or didn't stay it"
                with suppress(ClusterError):
                    self._client.transfer(wanted)
            running = None if obstacle else running or now
            if running and now - running >= RUN_S:
                return Seen()
            if obstacle and (now - began >= START_S or now - led >= NO_LEADER_S):
                return _unseen(obstacle)
            time.sleep(LOOK_S)

    def _statuses(self) -> Statuses:
        found = rightful(self._client.statuses())
        for board in self._described.clients.keys() & self._boards:
            if status := client_boards.status(self._described, board):
                found[board] = status
        return found

    def _failing(self, statuses: Statuses) -> list[int]:
        added = {}
        for board in statuses.keys() & self._boards:
            count = statuses[board].get("failures", 0)
            first = self._counts.setdefault(board, count)
            if count > first and statuses[board].get("last_failure", [""])[0] not in OF_BOARD:
                added[board] = count - first
        return sorted(added) if sum(added.values()) >= FAILURES else []

    def _obstacle(self, statuses: Statuses, leader: int) -> str:
        """Why a job may not have started on one of the boards; empty if all have."""
        if not leader and (busy := self._client.busy_nodes):
            return f"node {min(busy)} is too busy to send its status"
        if not leader:
            return "no leader answers"
        if statuses[leader]["applied"] < statuses[leader]["commit"] - 64:
            return "the leader is still reading its log"
        for lock in sorted(self._jobs.locks):
            try:
                value = self._client.get(lock)
            except ClusterError:
                return "no leader answers"
            _, board, expiry = locking.holder_in(value)
            if board and not self._has_new_app(board, statuses):
                return f"board {board}, which wasn't deployed to, holds the lock {lock}"
            if expiry and self._locks.setdefault(lock, value) == value:
                return f"the lock {lock} wasn't renewed, and hasn't expired yet"
        return ""

    def _has_new_app(self, board: int, statuses: Statuses) -> bool:
        """Whether it was deployed to, or has the same app anyway, as when a board is added."""
        if board in self._boards:
            return True
        folder = self._described.path.parent
        hashes = {
            symbols.app_hash(folder, id, statuses.get(id, {}).get("deployed", ""))
            for id in (board, *self._boards)
        }
        return len(hashes) == 1 and "" not in hashes

    def _traceback(self, status: Mapping[str, Any]) -> str:
        board, folder = status["node"], self._described.path.parent
        known = symbols.load(folder, board, status.get("deployed", ""))
        place = remote_logs.place_of(self._described, self._described.everyone[board])
        with suppress(remote_logs.Unreadable), Updater(place, remote_logs.ANSWER_S) as asks:
            if traceback := remote_logs.last_failure(asks, board, known)[1]:
                return traceback
        return findings.last_failure(status, folder) or "a task keeps raising"
