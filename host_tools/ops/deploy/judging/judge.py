"""Watches the boards that run a new version, and applies the rule of regressions.py to them.

It judges only code that runs meanwhile. So it watches an updated board take an exclusive job over
before the old holder's files are replaced, but never takes a lock from a working holder to try it.

Once one board has passed the version's trial, the next is watched only for RUN_S. Its whole trial
is awaited if it gets other files or jobs, or if the update changes the release, the cluster key or
the capacity, because those take effect only afterwards.

Some findings get only a warning:

- A new reading that a task reports has no value. It is unknown which boards should have its sensor.
- A sensor may take longer for its first sample than sensors.MAX_WAIT_S.
- A board has become busy, but one was busy before, or the app is unchanged, as in an upgrade.
"""

import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from threading import RLock

from host_tools.client import Client
from host_tools.client.reports.status import Status
from host_tools.config.cluster import Cluster
from host_tools.config.tomlfile import FileError
from host_tools.device.flashing import Report
from host_tools.ops.deploy.job import Job
from host_tools.ops.deploy.judging import sensors
from host_tools.ops.deploy.judging.baseline import Baseline
from host_tools.ops.deploy.judging.job_check import LEADING, RUN_S, JobTracker
from host_tools.ops.deploy.judging.observed import (
    ObservedBoard,
    can_stand_in,
    fetch_statuses,
    sampled_readings,
)
from host_tools.ops.deploy.judging.regressions import BUSY, Problem
from host_tools.ops.deploy.network import network
from host_tools.ops.deploy.outcome import DeployError
from host_tools.ops.membership import quorum
from host_tools.toolchain import symbols

POLL_S = 0.4
SILENT_S = 60.0  # A board that was reset by its watchdog is back by then.
BUSY_S = 30.0  # A snapshot or a trial may take the heap for a status for so long.
START_S = 20.0  # for a transfer of leadership, or for the lock of a restarted board to expire


class Judge:
    """force: what a failed deployment has caused counts as an earlier problem too.

    culprit: the first job whose board stops the rollout. It has its `problem`.
    """

    def __init__(self, described: Cluster, force: bool) -> None:
        self.culprit: Job | None = None
        self._cluster = described
        self._before = Baseline(described, force)
        self._boards = self._before.boards
        self._watched: dict[int, ObservedBoard] = {}  # those that run the new version
        self._trackers: dict[str, JobTracker] = {}  # by app
        self._is_finishing = self._has_passed = False
        self._lock = RLock()  # Boards that the majority doesn't need are deployed to in threads.

    # Before a board's restart

    def note_before(self, jobs: Iterable[Job]) -> None:
        """Learn the problems that these boards have now."""
        with self._lock:
            sound = [job for job in jobs if not job.problem]
            self._before.learn(sound)
            for job in sound:
                if job.was_up:
                    self.watch(job)

    def rank(self, job: Job) -> tuple[bool, ...]:
        """A board that needs a correction goes first, and then those that can show every fault."""
        return not self._before.is_suspect(job), bool(self._before.board(job).before)

    def excused(self, job: Job) -> list[str]:
        with self._lock:
            return self._before.excused(job)

    def await_takeover(self, job: Job, report: Report) -> None:
        """The board has stopped, but still has its files. See its jobs run on the new version."""
        if self._has_passed_a_job_on(job):
            self._await_jobs(report)

    def may_leave(self, job: Job, status: Status) -> bool:
        """Whether to stop waiting for the board's trial, which includes to roll it back."""
        if self._has_passed_elsewhere(job, status):
            return True
        with self._lock:
            if self._has_passed_a_job_on(job):
                self._poll()
        return self.culprit is not None

    def _has_passed_a_job_on(self, job: Job) -> bool:
        old, tracker = self._before.board(job).old, self._trackers.get(job.app)
        return bool(old and tracker) and any(
            one.state == "running" and not one.is_schedule
            for one in (old.jobs.values() if old else ())
        )

    def _has_passed_elsewhere(self, job: Job, status: Status) -> bool:
        """Whether a sound board has passed this version's trial, and can do this board's work."""
        with self._lock:
            old, sound = (
                self._before.board(job).old,
                [b.latest for b in self._watched.values() if b.latest],
            )
        if job.member.sleeps or not old or old.announced != status.announced:
            return False
        return any(can_stand_in(other, status) for other in sound)

    # After it

    def watch(self, job: Job) -> None:
        """That board runs the new version now."""
        if job.is_stranger or job.member.sleeps or not (job.app or job.reached):
            return
        with self._lock:
            board = self._watched[job.member.id] = self._before.board(job)
            board.started_at = board.heard_at = time.monotonic()
            if job.app and not job.was_up and job.app not in self._trackers:
                self._trackers[job.app] = JobTracker(board.app)

    def check(self, report: Report, goes_on: Callable[[], bool] = bool) -> None:
        """Poll until each board has shown how it is and `goes_on` is false, or one is a culprit."""
        with self._lock:
            while self._watched and not self.culprit:
                awaited = self._poll()
                if self.culprit or not (goes_on() or awaited):
                    return
                report(awaited or "watching the app's jobs", None)
                time.sleep(POLL_S)

    def try_as_leader(self, job: Job, report: Report) -> None:
        """Let the board lead until the app's `leader_only` jobs have run, if they haven't yet."""
        node, tracker = job.member.id, self._trackers.get(job.app)
        if not (tracker and LEADING in tracker.untried and job.has_vote and node in self._watched):
            return
        report("trying the app as the leader", None)
        quorum.await_caught_up(self._cluster.path, node)
        end = time.monotonic() + START_S

        def goes_on() -> bool:
            status = self._boards[node].latest
            if not status or LEADING not in tracker.untried or time.monotonic() > end:
                return False
            if status.role != "leader":  # A transfer can time out, and an election can undo it.
                quorum.hand_over(self._cluster.path, node)
            return True

        self.check(report, goes_on)
        if self.culprit is job:
            # The successor is named, because a copy of a request for any node may hand it back.
            others = [other for other in self._cluster.nodes if other != node]
            any(quorum.hand_over(self._cluster.path, other) for other in 3 * others)

    def _await_jobs(self, report: Report) -> None:
        began = time.monotonic()

        def goes_on() -> bool:
            waited_s, trackers = time.monotonic() - began, self._trackers.values()
            return any(
                t.untried and waited_s < (START_S if t.is_under_way else RUN_S) for t in trackers
            )

        self.check(report, goes_on)

    def finish(self, report: Report) -> None:
        """Give the jobs the time to start, and note on the boards what remains wrong or unknown."""
        self._is_finishing = True
        self._await_jobs(report)
        if self.culprit:
            return
        self._has_passed = True
        for node, board in sorted(self._boards.items()):
            job = board.job
            if job.problem or not job.app or job.is_stranger or job.member.sleeps:
                continue
            if board.latest:
                symbols.note_run(self._cluster.folder, node)
                job.notes += tuple(board.warnings(board.latest))
            elif "offline" not in job.config["board"]:
                job.notes += ("it has sent no status, so see `raftctl status` for how its app is",)
            if not job.was_up and (tracker := self._trackers.pop(job.app, None)):
                job.untried = () if self._joins_same_app(job) else tuple(tracker.advice())
                job.notes += job.untried

    def record(self) -> None:
        """Keep how the boards were before, for a later deployment that goes on from here."""
        self._before.record(self.culprit, self._watched, self._has_passed)

    def _poll(self) -> str:
        """Judge each board once. Returns what has yet to be seen, if anything."""
        statuses, alive = fetch_statuses(self._watched.values())
        now = time.monotonic()
        awaited = []
        for node, board in self._watched.items():
            board.latest = statuses.get(node)
        for board in list(self._watched.values()):
            try:
                awaited.append(self._judge(board, board.job.member.id in alive, now))
            except DeployError as e:
                board.job.problem, board.job.was_up = str(e), False
                self.culprit = self.culprit or board.job
        with suppress(OSError, FileError), Client(self._cluster.path, quorum.ASK_S) as client:
            for app, tracker in self._trackers.items():
                own = {
                    i: status for i, status in statuses.items() if self._boards[i].job.app == app
                }
                tracker.observe(own, client, now)
        return max(awaited, default="")

    def _judge(self, board: ObservedBoard, is_alive: bool, now: float) -> str:
        """Raises DeployError if the board stops the rollout."""
        job, status, title = board.job, board.latest, board.job.member.title
        if is_alive:
            board.heard_at = now
        elif not (
            job.reached or board.first or now - board.started_at < (START_S if board.old else RUN_S)
        ):
            del self._watched[job.member.id]  # Only a cable leads there, so its start had to do.
        elif now - board.heard_at < SILENT_S:
            return f"waiting for the status of {title}"
        else:
            raise DeployError(network.SILENT)
        if not status:
            return self._awaited_status(board, now) if is_alive else ""
        board.busy_since = None
        if job.is_on_trial and (status.has_rolled_back or status.mark != job.mark):
            raise job.roll_back(network.why_rolled_back(board.places, job.config, job.cluster))
        board.first = board.first or status
        job.is_on_trial &= status.is_on_trial
        if problem := next(iter(board.new_problems(status, self._before.problems())), None):
            raise job.fail(board.traceback(status, problem) or board.sentence(problem))
        if name := self._awaited_sample(board, status, now):
            return f"waiting for a sample of {name} on {title}"
        return f"watching {title}" if job.is_on_trial and now - board.started_at < RUN_S else ""

    def _awaited_status(self, board: ObservedBoard, now: float) -> str:
        """The board is busy. Raises DeployError if that is new, and lasts."""
        if not board.is_edited or BUSY in self._before.problems():
            return ""
        board.busy_since = board.busy_since or now
        if now - board.busy_since < BUSY_S:
            return f"waiting for the status of {board.job.member.title}"
        raise board.job.fail(f"{BUSY.sentence}, since the app leaves it too little heap")

    def _awaited_sample(self, board: ObservedBoard, status: Status, now: float) -> str:
        """A reading that the board has yet to measure. Raises DeployError if that is late."""
        if status.summary.app_fault == "app_waiting":  # Its `measure` functions haven't started.
            board.started_at = now
            return ""
        job, has_sensor = board.job, dict(status.summary.sensors)
        elsewhere = {
            name
            for one in self._watched.values()
            if one.latest
            for name in sampled_readings(one.latest)
        }
        expected = board.measured & {*status.summary.uses} | board.new_sensors(status)
        for name in sorted(expected - sampled_readings(status)):
            app = board.app
            # The edit may move the sensor to a later board. Only another's sensor is at stake.
            is_at_stake = any(
                name in one.measured for i, one in self._boards.items() if i not in self._watched
            )
            is_complete = self._is_finishing and self._before.has_reached_all(job.app)
            may_move = name in elsewhere or not (is_at_stake or is_complete)
            limit_s = sensors.first_sample_s(app, name)
            if name not in has_sensor and (may_move or not limit_s or sensors.may_job_measure(app)):
                continue  # `finish` warns of it.
            if now - board.started_at < (limit_s or sensors.MAX_WAIT_S):
                return name
            raise job.fail(board.sentence(Problem("silent", name)))
        return ""

    def _joins_same_app(self, job: Job) -> bool:
        """Whether it is a new board whose app the boards outside this deployment run already."""
        folder, outside = self._cluster.folder, self._cluster.everyone.keys() - self._boards.keys()
        others = {symbols.app_hash(folder, node) for node in outside} - {""}
        return not job.was_running and symbols.app_hash(folder, job.member.id) in others
