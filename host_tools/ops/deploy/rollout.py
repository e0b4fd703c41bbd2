"""Restarts the boards with a new version, so that their cluster goes on.

1. Refuse an unsafe change of outputs. Survey every board, and make its plan. Refuse a cluster that
   is too old, and a board that would have too little room.
2. Bring up the boards on which no node runs, all at the same time.
3. Restart the running nodes one by one (order.py), each between two runs of its schedules
   (runs.py). While one is on trial, the next get their files. Then apply changed priorities.
4. Bring up the client boards.
5. Roll back the boards that are still on trial if the app has failed; else let them keep it.

Before each restart and at the end, the boards that have the new version are judged (judge.py).

A board on USB is deployed to by cable, any other over the network (route.py).

Whether a node may found a cluster is not for the file alone to say: one that a running cluster
doesn't know waits until it is added, or else new boards could make a second cluster of their own.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial

from host_tools.client import ClusterError
from host_tools.client.finding import address_book
from host_tools.client.reports.membership import Membership
from host_tools.client.reports.status import Status, Statuses
from host_tools.config import cluster, edit
from host_tools.config.cluster import Cluster, Member
from host_tools.config.secrets_file import Secrets
from host_tools.device import flashing, heaps
from host_tools.device.detect import Asked, Silent
from host_tools.device.workers import Workers
from host_tools.ops import board_setup
from host_tools.ops.deploy import order, plan, runs
from host_tools.ops.deploy.cable import install
from host_tools.ops.deploy.cable.route import CableRoute
from host_tools.ops.deploy.checks import output_changes, output_survey
from host_tools.ops.deploy.checks.old_boards import OldBoards
from host_tools.ops.deploy.job import TROUBLE, Job, NotTried, NotUp, Report
from host_tools.ops.deploy.judging.judge import Judge
from host_tools.ops.deploy.network import network
from host_tools.ops.deploy.network.route import NetworkRoute, mark_foreign
from host_tools.ops.deploy.outcome import ProgramError, VersionInDoubt, status_bytes
from host_tools.ops.deploy.route import Options, Route, Turn
from host_tools.ops.membership import quorum
from host_tools.ops.membership.members import apply_priorities
from host_tools.ops.memory import capacity
from host_tools.raftlib import excuses
from host_tools.toolchain import symbols


class Rollout:
    """secrets: with keys and Wi-Fi."""

    def __init__(
        self,
        described: Cluster,
        secrets: Secrets,
        options: Options,
        report: Report,
        warn: Callable[[str], None] = lambda line: None,
    ) -> None:
        self._cluster = described
        self._options = options
        self._report_as = report
        self._warn = warn
        self._old_boards = OldBoards(described, options.at_once)
        self._cable = CableRoute(secrets, options, self._old_boards)
        self._network = NetworkRoute(secrets, options, self._old_boards)
        self._judge = Judge(described, options.force)
        self._interrupted: set[int] = set()  # the boards whose runs have taken too long to await
        self._flashed: dict[int, Job] = {}
        self._waiting: list[Job] = []  # the running nodes whose turn hasn't come
        self._unrecorded: list[Job] = []  # Their boards were on trial, and may still roll back.

    def run(
        self, nodes: Iterable[int], found: Sequence[Asked | Silent], flashed: Iterable[Job] = ()
    ) -> list[Job]:
        """Bring up these nodes and clients on the boards that were found, the nodes first.

        One that fails stops no other, unless the new version may be the cause. flashed: from
        preparation.py. Raises ClusterFileError.
        """
        self._flashed = {job.member.id: job for job in flashed}
        asked = {board.mac: board for board in found if isinstance(board, Asked)}
        for member in self._cluster.everyone.values():
            if member.mac in asked:
                self._note_address(member, asked[member.mac].address)
        wanted = list(dict.fromkeys(nodes))
        outputs = output_survey.survey(self._cluster, wanted, asked)
        danger = next(output_changes.dangers(outputs), "")
        if danger and not self._options.change_outputs:
            return [self._refused(node, asked, danger) for node in wanted]
        for line in output_changes.announcements(outputs):
            self._warn(line)
        members = [node for node in wanted if node in self._cluster.nodes]
        try:
            jobs = self._run_nodes(members, asked) if members else []
            if not members:
                self._old_boards.learn(
                    [], capacity.replies(self._cluster, self._cluster.nodes)[0], asked
                )
            jobs += self._run_clients([i for i in wanted if i not in members], asked)
            self._judge.finish(partial(self._report_as, ""))
            self._roll_back_trials()
            self._keep_trials()
        finally:
            self._network.cleanup.close()
            for job in self._unrecorded:
                if not job.has_rolled_back:
                    plan.record(job.cluster, job.config, job.mark)
            self._judge.record()
        if self._judge.culprit and self._judge.culprit.member.id not in wanted:
            jobs.append(self._judge.culprit)
        warnings = {board.id: tuple(output_changes.warnings(board)) for board in outputs}
        for job in jobs:
            if job.written:
                job.notes += tuple(w for w in warnings.get(job.member.id, ()) if w not in job.notes)
        return jobs

    def _run_nodes(self, nodes: list[int], asked: Mapping[str, Asked]) -> list[Job]:
        members = quorum.members(self._cluster.path)
        if members and members.leader:
            heard = [
                i for i, one in members.nodes.items() if (one.heard_ms or 0) <= quorum.ALIVE_MS
            ]
            network.await_earlier_trials(
                self._cluster, self._cluster.nodes.keys() & heard, partial(self._report_as, "")
            )
        self._settle_founders(members, asked)
        jobs = self._find_nodes(nodes, asked, members)
        self._each(jobs, self._survey)
        statuses, short = self._replies(jobs, asked, members)
        self._old_boards.learn(jobs, statuses, asked)
        self._plan_busy(jobs, statuses, short)
        foreign = mark_foreign(jobs, statuses)
        if members or short:
            self._check_rooms(jobs, statuses, short)

        self._judge.note_before([*jobs, *self._updated_earlier(nodes)])
        running = [] if self._options.at_once else order.running(jobs)
        others = [job for job in jobs if job not in running]
        seen = {board.node for board in asked.values() if board.has_vote and board.node}
        seen |= {job.member.id for job in jobs if job.had_vote and not job.asked}
        voters = members.voters if members else self._cluster.voters
        seen |= {node for node in short if node in voters and not short[node].recovery_index}
        majority = order.Majority(self._cluster, seen - foreign)

        is_led = bool(running) and majority.voters().can_lead
        self._each(others, lambda job: self._route(job).check(job))
        self._each(others, self._prepare)
        for batch in self._batches(others, [job for job in jobs if job.was_up]):
            self._each(batch, lambda job: self._deploy(job, is_led and not job.is_stranger))
        majority.seen |= {job.member.id for job in others if job.has_vote} - foreign

        self._waiting = running
        while self._waiting:
            job = self._next(members)
            self._waiting.remove(job)
            self._each([job], lambda job: self._restart(job, majority))
            if not job.is_done:
                majority.updated.append(job.member.id)
                self._judge.try_as_leader(job, self._reporter(job))

        if not members and any(job.is_stranger for job in jobs):
            # Only the file was asked. The cluster may answer now, such as with a new key.
            if members := quorum.members(self._cluster.path):
                for job in jobs:
                    job.is_stranger = job.member.id not in members.nodes
        if members and not any(job.problem for job in jobs):
            try:
                apply_priorities(self._cluster, quorum.members(self._cluster.path) or members)
            except ClusterError as e:
                jobs[0].notes += (f"the priorities weren't changed ({e}): deploy again",)
        return jobs

    def _run_clients(self, clients: list[int], asked: Mapping[str, Asked]) -> list[Job]:
        """The cluster needs none of them, so they restart together."""
        jobs = [self._job(client, asked) for client in clients]

        def bring_up(job: Job) -> None:
            if not (job.is_found or self._options.is_flashing):
                self._network.find_client(job, self._reporter(job))
            self._survey(job)
            self._judge.note_before([job])
            if not job.was_up:
                self._route(job).check(job)
                self._await_turn(job, None, self._reporter(job))
                self._prepare(job)
                self._deploy(job, is_led=False)

        for batch in self._batches(jobs):
            self._each(batch, bring_up)
        return jobs

    # Before any board is touched

    def _settle_founders(self, told: Membership | None, asked: Mapping[str, Asked]) -> None:
        """Record who may found the cluster: nobody, once its members have changed."""
        founders = self._cluster.founders
        here = {node: asked.get(self._cluster.nodes[node].mac) for node in founders}
        added = self._cluster.nodes.keys() - founders
        if told and (told.index or told.leader):
            founders = self._cluster.with_members(told.nodes).founders
        elif any(symbols.was_deployed(self._cluster.folder, node) for node in added):
            founders = []  # The added nodes may be running out of this computer's reach.
        elif told:
            founders = [node for node in founders if node in told.nodes]
        elif any(board and board.term for board in here.values()):
            # It has been led, and nobody can say by whom: a board that was no node yet only joins.
            if any(board and board.node is None for board in here.values()):
                founders = []
        edit.set_founders(self._cluster.path, founders)
        has_apps = any(map(self._cluster.app_of, self._cluster.everyone.values()))
        edited = replace(cluster.load(self._cluster.path), recordings=self._cluster.recordings)
        self._cluster = edited if has_apps else edited.without_apps()

    def _find_nodes(
        self, nodes: list[int], asked: Mapping[str, Asked], members: Membership | None
    ) -> list[Job]:
        jobs = [self._job(node, asked) for node in nodes]
        if not self._options.is_flashing:
            self._network.find_nodes(self._cluster, jobs)
        for job in jobs:
            if members:
                job.is_stranger = job.member.id not in members.nodes
            else:
                job.is_stranger = job.member.join and bool(self._cluster.founders)
        return jobs

    def _updated_earlier(self, wanted: list[int]) -> list[Job]:
        """The other nodes that a partial deployment has given this version. They are judged too."""
        others = [
            i
            for i in self._cluster.nodes
            if i not in wanted and symbols.before(self._cluster.folder, i)
        ]
        jobs = [self._job(node, {}) for node in others]
        self._network.find_nodes(self._cluster, jobs)
        for job in jobs:
            if job.is_found:
                self._each([job], self._survey)
        return [job for job in jobs if job.was_up]

    def _job(self, node: int, asked: Mapping[str, Asked]) -> Job:
        member = self._cluster.everyone[node]
        app = self._cluster.app_of(member).get("name", "")
        if early := self._flashed.get(node):
            return replace(early, member=member, app=app, cluster=self._cluster)
        return Job(member, app, asked.get(member.mac), cluster=self._cluster)

    def _refused(self, node: int, asked: Mapping[str, Asked], danger: str) -> Job:
        job = self._job(node, asked)
        job.port = job.asked.port if job.asked else ""
        job.problem, job.was_tried = f"it was left as it is: {danger}", False
        return job

    def _survey(self, job: Job) -> None:
        self._route(job).survey(job)

    def _replies(
        self, jobs: list[Job], asked: Mapping[str, Asked], told: Membership | None
    ) -> tuple[Statuses, Statuses]:
        """The whole and the short statuses of the nodes that may run."""
        if all(job.was_up for job in jobs):
            return {}, {}
        if told:
            nodes = {i for i, one in told.nodes.items() if (one.heard_ms or 0) <= quorum.ALIVE_MS}
            nodes |= {job.member.id for job in jobs if not job.is_found}
        else:
            idle = {mac for mac, board in asked.items() if not board.takes_part}
            nodes = {i for i, member in self._cluster.nodes.items() if member.mac not in idle}
        return capacity.replies(self._cluster, nodes) if nodes else ({}, {})

    def _plan_busy(self, jobs: list[Job], statuses: Statuses, short: Statuses) -> None:
        """Look again for the boards that were too busy for the survey."""
        replied = {*short} if self._options.is_flashing else {*short, *statuses}
        for job in jobs:
            if job.member.mac and not job.is_found and job.member.id in replied:
                job.problem = ""
                self._each([job], lambda job: self._network.find_busy(job, statuses, short))

    def _check_rooms(self, jobs: list[Job], statuses: Statuses, short: Statuses) -> None:
        """Leave members as they are that would get too little room for the cluster's state."""

        def check(job: Job) -> None:
            node = job.member.id
            room = capacity.configured(job.config)
            # A snapshot could take a busy board's radio, so its route first frees its app's heap.
            may_compact = node in {*statuses, *short} and not job.is_busy
            try:
                if capacity.shrinks(statuses, short, node, room) and may_compact:
                    self._reporter(job)("writing a snapshot", None)
                    capacity.compact(self._cluster, node)
            except capacity.TooSmall as e:
                if not self._options.force:
                    kind = heaps.kind_of(self._cluster, job.member)
                    release = board_setup.how_to_release(self._cluster, job.member, kind)
                    if release and not kind.is_released:
                        raise capacity.TooSmall(f"{e}. For more room, {release}") from e
                    raise

        for job in jobs:
            if not job.is_stranger:
                self._each([job], check)

    def _next(self, members: Membership | None) -> Job:
        """Of the nodes that wait for their restarts."""
        left = [job for job in self._waiting if not job.is_done]
        if len(left) < 2 or self._judge.culprit:
            return self._waiting[0]
        members = quorum.members(self._cluster.path) or members
        due = runs.due_on(self._cluster, [job.member.id for job in left if job.app])
        return min(left, key=lambda job: (self._judge.rank(job), order.rank(job, members, due)))

    # One board

    def _restart(self, job: Job, majority: order.Majority) -> None:
        """Deploy to a running node, and wait until it has a leader again."""
        node, route = job.member.id, self._route(job)
        route.check(job)
        self._judge.note_before([job])
        if route.waits_by_itself(job):  # It may get its files before its turn.
            majority.release(node, self._reporter(job))
        else:
            self._await_turn(job, majority, self._reporter(job))
        if not route.can_roll_back:
            majority.down.add(node)
        self._prepare(job)
        self._deploy(job, not job.is_stranger, majority)
        majority.down.discard(node)
        if job.has_vote:
            majority.seen.add(node)

    def _await_turn(
        self, job: Job, majority: order.Majority | None, report: flashing.Report
    ) -> None:
        """Return when the version has shown no fault, and the board is needed for nothing."""
        if not self._options.at_once:
            self._release(job, majority, report)
            if self._await_gap(job, report):  # The cluster may have changed meanwhile.
                self._release(job, majority, report)

    def _release(self, job: Job, majority: order.Majority | None, report: flashing.Report) -> None:
        self._judge.check(report)
        self._stop_if_doubted()
        if majority:
            majority.release(job.member.id, report)

    def _stop_if_doubted(self) -> None:
        self._old_boards.check()
        if (culprit := self._judge.culprit) and not self._options.at_once:
            what = "the app fails" if culprit.is_app_blamed else "the update didn't succeed"
            raise NotTried(f"it was left as it is: {what} on {culprit.member.title}")

    def _await_gap(self, job: Job, report: flashing.Report) -> bool:
        has_given_up = job.member.id in self._interrupted
        if not job.was_running or has_given_up and self._options.cut_runs:
            return False
        port = job.asked.port if job.asked else ""
        gap = runs.await_gap(
            self._cluster, job.member.id, report, self._options.cut_runs, has_given_up, port
        )
        job.notes += tuple(note for note in gap.notes if note not in job.notes)
        if gap.notes:
            self._interrupted.add(job.member.id)
        return gap.has_waited

    def _prepare(self, job: Job) -> None:
        self._route(job).prepare(job, self._reporter(job))

    def _on_stopped(self, job: Job) -> None:
        if not self._options.at_once and job.was_running:
            self._judge.await_takeover(job, self._reporter(job))
            self._stop_if_doubted()

    def _may_leave(self, job: Job, status: Status) -> bool:
        """If the board's trial has to be awaited, one more board gets its files meanwhile."""
        if self._judge.may_leave(job, status):
            return True
        left = [one for one in self._waiting if not one.is_done]
        any(self._route(one).send_ahead(one, self._turn(one, False, None)) for one in left)
        return False

    def _turn(self, job: Job, is_led: bool, majority: order.Majority | None) -> Turn:
        return Turn(
            self._reporter(job),
            is_led,
            lambda: self._judge.excused(job) + [excuses.SHORT_LOAN] * self._options.force,
            partial(self._await_turn, job, majority),
            partial(self._on_stopped, job),
            partial(self._may_leave, job),
        )

    def _deploy(self, job: Job, is_led: bool, majority: order.Majority | None = None) -> None:
        route = self._route(job)
        done = route.deploy(job, self._turn(job, is_led, majority))
        job.written, job.removed, job.has_vote = done.written, done.removed, done.has_vote
        job.address, job.heap, job.notes = done.address, done.heap, job.notes + done.notes
        self._note_address(job.member, done.address)
        if done.heap and "small_heap" in job.config["board"]:
            job.notes += tuple(filter(None, [done.heap.warning(status_bytes(job.config))]))
        job.room_kb = job.config.get("room_kb")
        job.mark, job.is_on_trial = done.mark, done.is_on_trial
        if done.failure:
            raise job.roll_back(done.failure) if route.can_roll_back else job.fail(done.failure)
        if job.is_on_trial:
            self._unrecorded.append(job)
        self._judge.watch(job)

    def _roll_back_trials(self) -> None:
        """Take a faulty app off the boards that are still on trial, the latest first."""
        culprit, majority = self._judge.culprit, order.Majority(self._cluster, set())
        if not (culprit and culprit.is_app_blamed):
            return
        for job in reversed(self._unrecorded):
            if not (job.is_on_trial and job.app == culprit.app):
                continue
            with suppress(NotUp):
                majority.release(job.member.id, self._reporter(job))
                self._reporter(job)("rolling back", None)
                self._network.roll_back(job)
            if job.has_rolled_back and not job.problem:
                job.problem = f"it was rolled back: the app fails on {culprit.member.title}"

    def _keep_trials(self) -> None:
        """Make a sound version final on the boards that are still on trial."""
        if self._judge.culprit and self._judge.culprit.is_app_blamed:
            return
        for job in self._unrecorded:
            if job.is_on_trial and not job.problem:
                try:
                    self._network.keep(job)
                except TROUBLE as e:
                    job.problem, job.is_app_blamed = str(e), isinstance(e, ProgramError)

    # Helpers

    def _route(self, job: Job) -> Route:
        return self._network if job.reached else self._cable

    def _each(self, jobs: list[Job], step: Callable[[Job], None]) -> None:
        """Do the step for all jobs that aren't done, in parallel. An error ends that job."""

        def attempt(job: Job) -> None:
            try:
                self._stop_if_doubted()
                step(job)
            except TROUBLE as e:
                job.problem = str(e)
                job.was_tried = not isinstance(e, NotTried)
                job.is_app_blamed = isinstance(e, ProgramError)
                if isinstance(e, VersionInDoubt):
                    self._judge.culprit = self._judge.culprit or job
                with suppress(*TROUBLE):  # The job's warning then names the renamed file.
                    install.give_back(job)

        left = [job for job in jobs if not job.is_done]
        if len(left) == 1:
            attempt(left[0])
        elif left:
            with Workers() as pool:
                list(pool.map(attempt, left))

    def _batches(self, jobs: list[Job], up: Iterable[Job] = ()) -> Iterable[list[Job]]:
        return [jobs] if self._options.at_once else order.batches(jobs, up)

    def _reporter(self, job: Job) -> flashing.Report:
        return partial(self._report_as, job.member.title)

    def _note_address(self, member: Member, address: str) -> None:
        """Clients ask there first, so that they need no broadcast."""
        if member.host == cluster.AUTO:
            address_book.save(self._cluster.path, member.id, address)
