"""Knows how each board was before a new version, also across deployments that fail or stop."""

from collections.abc import Collection, Iterable

from host_tools.config.cluster import Cluster
from host_tools.ops import remote_logs
from host_tools.ops.deploy import plan
from host_tools.ops.deploy.job import Job
from host_tools.ops.deploy.judging import regressions
from host_tools.ops.deploy.judging.observed import ObservedBoard, fetch_statuses, sampled_readings
from host_tools.ops.deploy.judging.regressions import BUSY, Problem
from host_tools.ops.deploy.network import network
from host_tools.ops.deploy.outcome import status_bytes
from host_tools.ops.memory import board_plan
from host_tools.raftlib import excuses
from host_tools.toolchain import symbols

KEPT = (
    "it keeps the new version until you deploy a correction; if that version isn't the cause, "
    "`raftctl deploy --force` goes on"
)


class Baseline:
    """With `force`, what a failed deployment has caused counts as an earlier problem too."""

    def __init__(self, described: Cluster, force: bool) -> None:
        self.boards: dict[int, ObservedBoard] = {}
        self._cluster = described
        self._force = force

    def board(self, job: Job) -> ObservedBoard:
        cluster, member = self._cluster, job.member
        places = job.reached.places if job.reached else (remote_logs.place_of(cluster, member),)
        return self.boards.setdefault(member.id, ObservedBoard(job, places))

    def problems(self) -> list[Problem]:
        """Those that any board had."""
        return [problem for board in self.boards.values() for problem in board.before]

    def is_suspect(self, job: Job) -> bool:
        """Whether the deployment of the version that the board runs has failed."""
        return not symbols.has_run(self._cluster.folder, job.member.id, job.old_mark)

    def learn(self, jobs: Iterable[Job]) -> None:
        """Fetch the problems that these boards have now."""
        known = [self.board(job) for job in jobs]
        statuses, alive = fetch_statuses(
            one for one in known if one.job.app and one.job.was_running
        )
        for board in known:
            job = board.job
            board.old = statuses.get(job.member.id, board.old)
            if job.reached and not (board.old or job.reached.is_busy):
                board.old = job.reached.status
            is_busy = (
                job.member.id in alive - statuses.keys() or job.reached and job.reached.is_busy
            )
            self._recall(board, bool(is_busy))
            board.is_edited = not self._force and self._is_edited(board)

    def _recall(self, board: ObservedBoard, is_busy: bool) -> None:
        """The problems of a failed or half-deployed version don't count, or they would spread."""
        job, jobs = board.job, [one.job for one in self.boards.values()]
        stored = symbols.before(self._cluster.folder, job.member.id, job.old_mark)
        is_proven = any(one.old_mark == job.old_mark and not self.is_suspect(one) for one in jobs)
        is_awaited = any(one.app == job.app and one.was_running and not one.is_done for one in jobs)
        is_ahead = job.was_up and (is_awaited or job.member.is_client)  # Clients come one by one.
        if not self._force and (not is_proven or stored and (is_ahead or self.is_suspect(job))):
            board.before |= {Problem(*problem) for problem in stored.get("problems", ())}
            board.measured |= {*stored.get("measured", ())}
            return
        if is_busy:
            board.before.add(BUSY)
        if board.old:
            board.before |= {*regressions.problems(board.old)}
            board.measured |= sampled_readings(board.old)
        elif job.asked:
            board.before |= {Problem("failing", task) for task in job.asked.failing}

    def _is_edited(self, board: ObservedBoard) -> bool:
        """Whether an app that ran gets other code or options. An upgrade alone is no edit."""
        job, old = board.job, board.old
        if not (job.app and job.was_running and "room_kb" in job.config):
            return False
        if any(problem.type in ("app_failed", "disabled") for problem in board.before):
            return False  # How much heap it took is unknown, and its fix has to go through.
        if self.is_suspect(job) or old and old.source_id not in (None, job.config["source"]):
            return True
        built = plan.built(job.config, job.cluster)
        return board_plan.has_other_inputs(self._cluster.folder, job.member.id, built)

    def excused(self, job: Job) -> list[str]:
        """What doesn't count against the new version at that board's start (ota/excuses.py)."""
        board, anywhere = self.board(job), self.problems()
        lines = regressions.excused(board.before, anywhere)
        if board.old and board.is_edited and BUSY not in anywhere and not self.is_suspect(job):
            if network.free_heap(board.places[-1], job.member.id) >= status_bytes(job.config):
                return lines
        return [*lines, excuses.SHORT_HEAP]

    def record(self, culprit: Job | None, watched: Collection[int], has_passed: bool) -> None:
        """Keep it for a later deployment. `watched` has the boards that run the new version."""
        for node, board in self.boards.items():
            job = board.job
            has_failed = bool(
                culprit and culprit.is_app_blamed and culprit.failure and job.app == culprit.app
            )
            is_affected = job.mark or has_failed and node in watched
            before = {"problems": sorted(board.before), "measured": sorted(board.measured)}
            if has_passed and self.has_reached_all(job.app):
                symbols.note_before(self._cluster.folder, node, {}, False)
            elif is_affected and job.was_running and not job.has_rolled_back:
                symbols.note_before(self._cluster.folder, node, before, has_failed)
                job.notes += (KEPT,) if has_failed else ()
            elif has_failed and job.mark and culprit and culprit.member.id in watched:
                if not job.was_running:  # Its start has passed, but a repeat has to fail too.
                    symbols.note_before(self._cluster.folder, node, {}, True)

    def has_reached_all(self, app: str) -> bool:
        done = {i for i, one in self.boards.items() if one.job.was_up or one.job.mark}
        members = [one for one in self._cluster.everyone.values() if one.mac and one.id not in done]
        return all(self._cluster.app_of(one).get("name", "") != app for one in members)
