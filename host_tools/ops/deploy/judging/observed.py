"""What a deployment observes of one board: its statuses on the old and the new version."""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cached_property

from host_tools.client.reports.status import Status
from host_tools.config.cluster import Cluster
from host_tools.config.tomlfile import FileError
from host_tools.device.messages.log_parser import UNPRINTABLE
from host_tools.ops import remote_logs
from host_tools.ops.deploy import plan
from host_tools.ops.deploy.job import Job
from host_tools.ops.deploy.judging import regressions, sensors
from host_tools.ops.deploy.judging.regressions import CRASHED, RAISED, Problem
from host_tools.ops.membership import quorum
from host_tools.ops.memory import board_plan
from host_tools.ops.ota import Updater
from host_tools.raftlib import loader
from host_tools.toolchain.analysis.description import Description

# A small heap has room for the traceback only when the board has unloaded the code of the status
# that has just shown the failure. The board begins to do that after KEEP_MS.
TRACEBACK_S = 3 * loader.KEEP_MS / 1000


@dataclass
class ObservedBoard:
    job: Job
    places: tuple[Cluster, ...]
    before: set[Problem] = field(default_factory=set)
    measured: set[str] = field(default_factory=set)  # the readings that it had samples of
    old: Status | None = None  # its last status on the version before
    first: Status | None = None  # on the new version, like the next
    latest: Status | None = None  # None if it hasn't sent a whole status at the last poll
    started_at: float = 0.0
    heard_at: float = 0.0
    is_edited: bool = False  # whether a running app changes, without --force
    busy_since: float | None = None

    @cached_property
    def app(self) -> Description:
        """Its app in the new version, if it has one. Raises BuildError."""
        return board_plan.declared(self.job.cluster, self.job.member)

    def new_problems(self, status: Status, anywhere: list[Problem]) -> list[Problem]:
        """`anywhere` lists the problems that any board had before the deployment."""
        found, own = regressions.problems(status), self.before
        if not self.old:
            own = own | {problem for problem in found if problem.type == "ended"}
        had_crashed = self.old and self.old.restarts
        if self.first and status.restarts > self.first.restarts:
            found += [] if had_crashed else [Problem(CRASHED, regressions.APP)]
        if found and status.role == "leader" and self.job.app and self.app.names("leader_only"):
            own = own | {Problem("failing", old.name) for old in anywhere}
        return [problem for problem in found if regressions.is_new(problem, own, anywhere)]

    def new_sensors(self, status: Status) -> set[str]:
        """Those that an edit has added to this board, and whose first sample is due soon."""
        if not (self.is_edited and self.old):
            return set()
        added = dict(status.summary.sensors).keys() - dict(self.old.summary.sensors).keys()
        return {name for name in added if sensors.first_sample_s(self.app, name)}

    def traceback(self, status: Status, problem: Problem) -> str:
        """Empty unless the board's file has that of this problem: it is written once a minute."""
        job, last = self.job, status.last_failure or ("", "")
        if not problem.has_error_of(Problem(RAISED, *last)):
            return ""
        known = plan.built(job.config, job.cluster).symbols
        with (
            suppress(remote_logs.Unreadable),
            Updater(self.places[0], remote_logs.ANSWER_S) as asks,
        ):
            task, traceback = remote_logs.last_failure(asks, job.member.id, known, TRACEBACK_S)
            return traceback if task == last[0] else ""
        return ""

    def warnings(self, status: Status) -> Iterator[str]:
        """What is wrong or unknown on a board that has passed."""
        found = regressions.problems(status)
        for problem in [one for one in found if one.type != RAISED] or found:
            is_known = any(old.name == problem.name for old in self.before)
            yield "as before, " * is_known + self.sentence(problem)
        if status.summary.app_fault == "app_waiting":
            yield "its app hasn't run yet, and waits for the stored values: see `raftctl status`"
        states = dict(status.summary.sensors)
        # A task may feed a new reading, and shows that only by its first sample.
        lacking = {*(status.summary.no_values or ())}
        added = lacking - {*self.old.summary.uses} if self.old else set()
        for name in status.summary.uses:
            if states.get(name, "starting" if name in self.measured | added else "") == "starting":
                advice = "see `raftctl status` later"
                yield f"it has taken no sample of {name} since its start: {advice}"

    def sentence(self, problem: Problem) -> str:
        error = plan.built(self.job.config, self.job.cluster).symbols.text(problem.error)
        return UNPRINTABLE.sub("\ufffd", problem._replace(error=error).sentence)


def fetch_statuses(wanted: Iterable[ObservedBoard]) -> tuple[dict[int, Status], set[int]]:
    """Return the complete statuses, and the ids of all boards that have replied at all."""
    left = {board.job.member.id: board.places for board in wanted}
    places = [place for own in left.values() for place in own]
    statuses: dict[int, Status] = {}
    alive: set[int] = set()
    for place in [place for i, place in enumerate(places) if place not in places[:i]]:
        if nodes := [node for node in left.keys() - statuses.keys() if place in left[node]]:
            with suppress(OSError, FileError), Updater(place, quorum.ASK_S) as asks:
                statuses |= asks.statuses(nodes)
                alive |= {*asks.busy_nodes, *statuses}
    return {node: status for node, status in statuses.items() if not status.lacks_pages}, alive


def can_stand_in(other: Status, status: Status) -> bool:
    """A board on trial runs no job with an output, so the other one has to be ready for them."""
    ready = {
        name
        for name, job in other.jobs.items()
        if job.state == "running" or job.state == "waiting" and not job.reason
    }
    return (
        other.mark == status.mark
        and not other.is_on_trial
        and not regressions.problems(other)
        and status.jobs.keys() <= ready
        and status.jobs_with_function <= other.jobs_with_function
        and all(output in other.outputs for output in status.outputs)
    )


def sampled_readings(status: Status) -> set[str]:
    return {name for name, state in status.summary.sensors if state in ("ok", "differs")}
