"""Finds jobs that no board runs, during one seed."""

from typing import Any

from host_tools.testing.findings import ENDED, IDLE
from host_tools.testing.observer import Job
from host_tools.testing.project import Project
from host_tools.testing.runs import is_held_back
from host_tools.testing.simulate.run_checks import RunChecks

IDLE_S = 45  # beside its lock's time to live and its pause, for which a job may go undone


class Jobs:
    def __init__(self, project: Project) -> None:
        self._project = project
        self._observer = project._observer
        self._idle: dict[str, tuple[object, float]] = {}  # by job: its state, and since when
        self._schedules: dict[str, RunChecks] = {}

    def check(self, able: set[int]) -> None:
        """able: the ids of the boards that can reach a majority."""
        runs = self._project._runs
        runs.update()
        for key, job in self._observer.jobs.items():
            if key in runs.schedules:
                if key not in self._schedules:
                    self._schedules[key] = RunChecks(self._observer, runs.schedules[key])
                self._schedules[key].check(able)
            elif not job.returned:
                self._check_idle(key, job, job.boards & able)
            elif not job.ttl_s or job.returned == job.boards:
                self._report_end(key, job)

    def add_warnings(self, has_faults: bool) -> None:
        """Call at the end of the seed."""
        for checks in self._schedules.values():
            checks.add_warnings(has_faults)
        for finding in () if has_faults else self._observer.lost_locks.values():
            self._observer.report(finding)
        nodes = self._project._simulation.cluster.nodes.values()
        if self._project._clocks.was_supplied and all(node.mac for node in nodes):
            self._observer.warn(
                "time of day",
                "only the simulator gave the boards the time of day, which real ones forget in a "
                "power failure: set `server` under [clock]",
            )

    def _check_idle(self, key: str, job: Job, able: set[int]) -> None:
        now = self._project.now
        on_boards = [self._on_board(key, id) for id in able]
        pause_s = min((one.pause_s if one else 0 for one in on_boards), default=0)
        # A board that was out of reach starts its pause again.
        state = job.starts, pause_s, pause_s and able
        before, since = self._idle.get(key, (None, 0))
        if (
            job.running
            or state != before
            or not able
            or any(map(is_held_back, filter(None, on_boards)))
        ):
            self._idle[key] = state, now
        elif now - since > IDLE_S + job.ttl_s + pause_s:
            text = f"no board has run {job.name} for {now - since:.0f} s, though a majority was up"
            self._observer.report_now(IDLE, job.name, text)

    def _on_board(self, lock: str, id: int) -> Any:
        """The firmware's Job on that board, or None."""
        boot = self._project._simulation.boards[id].boot
        return (getattr(boot and boot.node, "known_jobs", None) or {}).get(lock.encode())

    def _report_end(self, lock: str, job: Job) -> None:
        """A job without a load may be meant to end; so may one that switches it just once."""
        observer = self._observer
        starts = [len(observer.periods(*key[:2])) for key in observer.guarded if key[2] == lock]
        if starts and (job.has_loop or max(starts) > 1):
            text = f"{job.name} has run and returned on each board in turn: a lasting job must loop"
            observer.report_now(ENDED, f"end of {job.name}", text)
        else:
            text = f"{job.name} has returned, and no board runs it: a lasting job must loop"
            observer.warn(f"end of {job.name}", text)
