"""Finds the jobs that haven't run on a new version, since a board starts without any."""

import shlex
from collections.abc import Iterator, Mapping
from contextlib import suppress

from host_tools.client import Client, ClusterError
from host_tools.client.jobs import holder_of
from host_tools.client.reports import schedules
from host_tools.client.reports.status import Status
from host_tools.ops.membership import quorum
from host_tools.toolchain.analysis.description import Description

RUN_S = 3.0  # A job counts as tried after so long. A failing task has raised three times by then.
LEADING = ""  # stands for the `leader_only` jobs, which have no lock's name


class JobTracker:
    """Follows the statuses of the boards that run one app in its new version."""

    def __init__(self, app: Description) -> None:
        self.untried = {*app.locks("exclusive", "schedule"), *[LEADING] * app.names("leader_only")}
        self._rehearsed = app.recording.tried
        self.is_under_way = False  # whether waiting a little longer would show another job run
        self._tried: set[str] = set()
        self._records: dict[str, schedules.Record | None] = {}  # by schedule
        self._running_since: dict[tuple[str, int], float] = {}  # by job and board
        self._old_runs: dict[tuple[str, int], int] = {}  # the runs before that board's restart

    def observe(self, statuses: Mapping[int, Status], client: Client, now: float) -> None:
        running = set()
        for board, status in statuses.items():
            if status.role == "leader" and status.commit - status.applied <= quorum.CLOSE:
                running.add((LEADING, board))
            for name in status.jobs_with_function:
                self.untried.add(name)
                if status.jobs[name].is_schedule:
                    self._records.setdefault(name)
                elif status.jobs[name].state in ("running", "done"):
                    running.add((name, board))
        self._running_since = {key: self._running_since.get(key, now) for key in running}
        self._tried |= {key[0] for key in running if now - self._running_since[key] >= RUN_S}
        self.is_under_way = any(name in self.untried - self._tried for name, _ in running)
        if any(status.has_leader for status in statuses.values()):
            with suppress(ClusterError):
                self._read_store(statuses, client)
        self.untried -= self._tried

    def _read_store(self, statuses: Mapping[int, Status], client: Client) -> None:
        for name in sorted(self.untried - self._tried - {LEADING}):
            if name not in self._records:
                # The lock of a board that was reset has to expire first.
                self.is_under_way |= holder_of(client.get(name)) in statuses
            elif last := schedules.record(client.get(schedules.key_of(name))):
                self._records[name] = last
                ended = last.number - (last.result == schedules.RUNNING)
                old = {board: self._old_runs.setdefault((name, board), ended) for board in statuses}
                if last.result == schedules.DONE and last.number > old.get(last.board, ended):
                    self._tried.add(name)

    def advice(self) -> Iterator[str]:
        """A line for each job that has run neither on a board nor in the dry run."""
        for name in sorted(self.untried - self._rehearsed):
            last, quoted = self._records.get(name), shlex.quote(name)
            if name == LEADING:
                how = "`raftctl transfer NODE` lets a node with that version lead"
            elif last and last.result == schedules.RUNNING:
                how = f"`raftctl jobs {quoted}` will show how its present run ends"
            elif name in self._records:
                how = f"try it with `raftctl jobs --run {quoted}`"
            else:
                how = "it starts when such a board gets its lock, and `raftctl status` shows that"
            subject = f"job {name}" if name else "the leader_only job"
            yield f"{subject} hasn't been seen to run on the new version yet: {how}"
