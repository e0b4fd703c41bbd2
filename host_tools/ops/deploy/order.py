"""The order in which boards are deployed to, so that the cluster keeps its majority."""

import time
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import replace

from host_tools.client.reports.membership import Membership
from host_tools.config.cluster import Cluster
from host_tools.ops.deploy.job import Job, NotUp
from host_tools.ops.membership import quorum
from host_tools.ops.membership.quorum import Voters

LOOK_S = 0.3
HEARD_S = 5.0  # until a leader has heard a node that has come up
RESTART_S = 25.0  # on top, for a voter that ran earlier: its old app may hang until the watchdog
CATCH_UP_S = 120.0  # until a node has what was written meanwhile


def running(jobs: Iterable[Job]) -> list[Job]:
    """The nodes that take part in the cluster, and so restart one by one."""
    return [job for job in jobs if job.reached or job.asked and job.asked.takes_part]


def rank(job: Job, members: Membership | None, due: Collection[int]) -> tuple[bool, bool]:
    """A board with a run goes last, since that may end meanwhile; among equals, the leader does."""
    return job.member.id in due, _is_leader(job, members)


def _is_leader(job: Job, members: Membership | None) -> bool:
    if members and members.leader:
        return members.leader == job.member.id
    role = job.reached.status.role if job.reached else job.asked and job.asked.runs
    return role == "leader"


def batches(jobs: Sequence[Job], up: Iterable[Job] = ()) -> Iterator[list[Job]]:
    """The jobs to do at a time: one alone for each app until that app has run, then the rest.

    Blank boards have no working app to lose, so they all go first and together.
    up: jobs whose apps are known to run. The caller does each batch before it takes the next.
    """
    known = {"", *(job.app for job in up)}
    blank = [job for job in jobs if job.asked and job.asked.is_blank]
    yield blank
    known |= {job.app for job in blank if not job.problem}
    rest = []
    for job in [job for job in jobs if job not in blank]:
        if job.is_done or job.app in known:
            rest.append(job)
            continue
        yield [job]
        if not job.problem:
            known.add(job.app)
    yield rest


class Majority:
    """Tracks the voters during a rollout.

    seen: voters that have reported to this computer that they run; they count where no leader
    answers. down: voters that were stopped and haven't come up, whatever the leader still thinks.
    updated: nodes that won't restart again, so that the first of them is the best next leader.
    """

    def __init__(self, described: Cluster, seen: set[int]) -> None:
        self.seen = seen
        self.down: set[int] = set()
        self.updated: list[int] = []
        self._cluster = described

    def voters(self) -> Voters:
        members = quorum.members(self._cluster.path)
        if members is None or not members.leader:
            return Voters(self.seen, len(self._cluster.voters))
        known = quorum.voters(members)
        late = known.late | quorum.applying(self._cluster.path, known.standing, or_damaged=True)
        return replace(known, standing=known.standing - self.down, late=late)

    def release(self, node: int, report: Callable[[str, None], None]) -> None:
        """Wait until the cluster can do without the node, and let another lead. Raises NotUp."""
        self._await_spare(node, report)
        self.seen.discard(node)
        members = quorum.members(self._cluster.path)
        if members and members.leader == node and len(members.voters) > 1:
            report("handing over to another leader", None)
            best = [one for one in self.updated if one in members.voters][:1]
            any(quorum.hand_over(self._cluster.path, successor) for successor in (*best, 0))

    def _await_spare(self, node: int, report: Callable[[str, None], None]) -> None:
        # A node that has just come up has yet to be heard, and to get what was written meanwhile.
        began = time.monotonic()
        while not (voters := self.voters()).can_spare(node):
            late = voters.late - {node}
            missing = self.seen - self.down - voters.standing - {node}
            heard_s = HEARD_S + RESTART_S if missing else HEARD_S
            if time.monotonic() > began + (CATCH_UP_S if late else heard_s):
                others = len(voters.standing - voters.late - {node})
                raise NotUp(
                    f"it was left as it is: without it {others} of {voters.total} voters run"
                    f"{' and have caught up' if late else ''}, and {voters.needed} are needed; "
                    "bring up the others first, or go on with --at-once"
                )
            if late:
                report(f"waiting for node {min(late)} to catch up", None)
            elif missing:
                report(f"waiting for node {min(missing)} to return", None)
            time.sleep(LOOK_S)
