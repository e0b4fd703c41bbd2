"""Makes boards the nodes of a cluster: flashed if need be, deployed, up.

1. Refuse an unsafe change of outputs (output_changes.py). Survey every board, and make its plan
   (survey.py). Refuse a cluster that is too old (old_boards.py), and a board that would have too
   little room.
2. Bring up the boards on which no node runs, all at the same time.
3. Restart the running nodes one by one, the leader last, so that the cluster goes on (order.py).
   Each restarts between two runs of its schedules (runs.py). Then apply changed priorities.
4. Bring up the client boards.

Before each restart and at the end, the boards that have the new version are judged (judge.py).

A board on USB is deployed to by cable, any other over the network.

Whether a node may found a cluster is not for the file alone to say: one that a running cluster
doesn't know waits until it is added, or else new boards could make a second cluster of their own.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

from host_tools.client import ClusterError, address_book, busy
from host_tools.client.membership import Membership
from host_tools.client.overview import foreign_of
from host_tools.client.status import Statuses
from host_tools.config import boards, cluster, edit
from host_tools.config.cluster import Cluster, Member
from host_tools.config.secrets_file import Secrets
from host_tools.device import detect, flashing, usb
from host_tools.device.detect import Asked, Silent
from host_tools.device.repl import Repl
from host_tools.device.workers import Workers
from host_tools.ops import board_plan, capacity, client_boards, ota, quorum
from host_tools.ops.deploy import measure, order, plan, runs
from host_tools.ops.deploy.cable import cable, install
from host_tools.ops.deploy.cable.survey import survey
from host_tools.ops.deploy.checks import old_boards, output_changes, output_survey
from host_tools.ops.deploy.job import TROUBLE, Job, NotTried, NotUp, Report
from host_tools.ops.deploy.judging.judge import Judge
from host_tools.ops.deploy.network import network
from host_tools.ops.deploy.outcome import DeployError, ProgramError, VersionInDoubt
from host_tools.ops.members import apply_priorities
from host_tools.toolchain import symbols
from host_tools.toolchain.analysis.description import Output


class Rollout:
    """secrets: with keys and Wi-Fi. firmwares: images of MicroPython to flash where they differ
    from the board's, beside those that were downloaded; None flashes nothing.

    force: also deploy to boards that seem up to date, and an app that seems too large.
    at_once: restart all running nodes at the same time. change_outputs: accept an unsafe change of
    outputs. cut_runs: restart a board during a long run that can't be resumed.
    """

    def __init__(
        self,
        described: Cluster,
        secrets: Secrets,
        firmwares: Sequence[Path] | None,
        force: bool,
        at_once: bool,
        report: Report,
        baud: int = flashing.BAUD,
        change_outputs: bool = False,
        cut_runs: bool = False,
        warn: Callable[[str], None] = lambda line: None,
    ) -> None:
        self._warn = warn
        self._baud = baud
        self._cluster = described
        self._secrets = secrets
        self._firmwares = firmwares
        self._force = force
        self._may_change_outputs = change_outputs
        self._may_cut_runs = cut_runs
        self._at_once = at_once
        self._report_as = report
        self._judge = Judge(described, force)
        self._interrupted: set[int] = set()  # the boards whose runs have taken too long to await
        self._flashed: dict[int, Job] = {}
        self._asked: dict[int, Asked] = {}  # the nodes' boards on USB
        self._has_new_nodes = False  # whether a status has shown a version that isn't too old
        self._known: set[int] = set()  # the nodes whose status has told their version
        self._replaced: set[int] = set()  # those that are deployed to by cable, all at once
        self._refusal = ""  # why no board may get this version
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
        self._asked = {i: asked[m.mac] for i, m in self._cluster.nodes.items() if m.mac in asked}
        for member in self._cluster.everyone.values():
            if member.mac in asked:
                self._note_address(member, asked[member.mac].address)
        wanted = list(dict.fromkeys(nodes))
        outputs = output_survey.survey(self._cluster, wanted, asked)
        danger = next(output_changes.dangers(outputs), "")
        if danger and not self._may_change_outputs:
            return [self._refused(node, asked, danger) for node in wanted]
        for line in output_changes.announcements(outputs):
            self._warn(line)
        members = [node for node in wanted if node in self._cluster.nodes]
        try:
            jobs = self._run_nodes(members, asked) if members else []
            if not members:
                self._check_versions([], capacity.replies(self._cluster, self._cluster.nodes)[0])
            jobs += self._run_clients([i for i in wanted if i not in members], asked)
            self._judge.finish(partial(self._report_as, ""))
            self._roll_back_trials()
        finally:
            for job in self._unrecorded:
                if not job.has_rolled_back:
                    plan.record(job.project, job.config, job.mark)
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
        self._check_versions(jobs, statuses)
        self._plan_busy(jobs, statuses, short)
        foreign = _mark_foreign(jobs, statuses)
        if members or short:
            self._check_rooms(jobs, statuses, short)

        self._judge.note_before([*jobs, *self._updated_earlier(nodes)])
        running = [] if self._at_once else order.one_by_one(jobs, members, self._judge.rank)
        others = [job for job in jobs if job not in running]
        seen = {board.node for board in asked.values() if board.has_vote and board.node}
        seen |= {job.member.id for job in jobs if job.reached and job.reached.has_vote}
        voters = members.voters if members else self._cluster.voters
        seen |= {node for node in short if node in voters and not short[node].recovery_index}
        majority = order.Majority(self._cluster, seen - foreign)

        is_led = bool(running) and majority.voters().can_lead
        self._each(others, self._check_update)
        self._each(others, self._install)
        for batch in self._batches(others, [job for job in jobs if job.was_up]):
            self._each(batch, lambda job: self._deploy(job, is_led and not job.is_stranger))
        majority.seen |= {job.member.id for job in others if job.has_vote} - foreign

        for job in running:
            self._each([job], lambda job: self._restart(job, majority))
            if not job.is_done:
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
            if job.asked is None and self._firmwares is None:
                self._config(job.member)  # build now: a board that sleeps doesn't wait for that
                if job.member.sleeps:
                    self._reporter(job)("waiting until it wakes", None)
                job.reached = client_boards.reach(self._cluster, job.member.id)
            if job.reached and job.reached.status.is_on_trial:
                network.await_earlier_trials(
                    job.reached.described, [job.member.id], self._reporter(job)
                )
                job.reached = client_boards.reach(self._cluster, job.member.id)
            self._survey(job)
            self._judge.note_before([job])
            if not job.was_up:
                self._check_update(job)
                self._await_turn(job, None, self._reporter(job))
                self._install(job)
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
        edited = cluster.load(self._cluster.path)
        self._cluster = edited if has_apps else edited.without_apps()

    def _find_nodes(
        self, nodes: list[int], asked: Mapping[str, Asked], members: Membership | None
    ) -> list[Job]:
        jobs = [self._job(node, asked) for node in nodes]
        absent = [job.member.id for job in jobs if job.asked is None and job.member.mac]
        reached = ota.reach(self._cluster, absent) if absent and self._firmwares is None else {}
        for job in jobs:
            job.reached = reached.get(job.member.id)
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
        reached = ota.reach(self._cluster, others) if others else {}
        jobs = [replace(self._job(node, {}), reached=one) for node, one in reached.items()]
        for job in jobs:
            self._each([job], self._survey)
        return [job for job in jobs if job.was_up]

    def _job(self, node: int, asked: Mapping[str, Asked]) -> Job:
        member = self._cluster.everyone[node]
        app = self._cluster.app_of(member).get("name", "")
        if early := self._flashed.get(node):
            return replace(early, member=member, app=app)
        return Job(member, app, asked.get(member.mac), project=self._cluster.folder)

    def _refused(self, node: int, asked: Mapping[str, Asked], danger: str) -> Job:
        job = self._job(node, asked)
        job.port = job.asked.port if job.asked else ""
        job.problem, job.was_tried = f"it was left as it is: {danger}", False
        return job

    def _survey(self, job: Job) -> None:
        survey(job, self._cluster, self._secrets, self._firmwares, self._force)

    def _replies(
        self, jobs: list[Job], asked: Mapping[str, Asked], told: Membership | None
    ) -> tuple[Statuses, Statuses]:
        """The whole and the short statuses of the nodes that may run."""
        if all(job.was_up for job in jobs):
            return {}, {}
        if told:
            nodes = {i for i, one in told.nodes.items() if (one.heard_ms or 0) <= quorum.ALIVE_MS}
            nodes |= {job.member.id for job in jobs if not (job.asked or job.reached)}
        else:
            idle = {mac for mac, board in asked.items() if not board.takes_part}
            nodes = {i for i, member in self._cluster.nodes.items() if member.mac not in idle}
        return capacity.replies(self._cluster, nodes) if nodes else ({}, {})

    def _check_versions(self, jobs: list[Job], statuses: Statuses) -> None:
        """Refuse the deployment if a status shows an old node that would run beside new ones."""
        known = {**statuses, **{job.member.id: job.reached.status for job in jobs if job.reached}}
        self._known = set(known)
        if self._at_once:
            self._replaced = {job.member.id for job in jobs if job.asked and not job.problem}
        old = {node for node, status in known.items() if old_boards.is_old(status)}
        self._has_new_nodes = len(old) < len(known)
        self._refuse_old(old)

    def _check_stopped(self, job: Job, repl: Repl) -> None:
        """The same for a board whose status was out of reach. Raises NotTried, ReplError."""
        node = job.member.id
        # Another node's former board is no part of this cluster, and its start will say so.
        if node in self._known or not (job.asked and job.asked.node == node):
            return
        if old_boards.has_old_checkpoint(repl):
            mark = job.asked.deployed
            alike = {i for i, one in self._asked.items() if one.is_running and one.deployed == mark}
            self._refuse_old({node, *alike})
            self._stop_if_doubted()

    def _refuse_old(self, nodes: set[int]) -> None:
        if left := nodes - self._replaced:
            self._refusal = old_boards.refusal(self._cluster, left, self._has_new_nodes)

    def _plan_busy(self, jobs: list[Job], statuses: Statuses, short: Statuses) -> None:
        """A busy board is planned by what this folder knows of it, and surveyed in its turn."""

        def make_plan(job: Job) -> None:
            node = job.member.id
            if node not in busy.detailed(short) or self._firmwares is not None:
                raise NotUp(busy.explained([node], "it was left as it is: plug it in"))
            job.reached = ota.Reached(short[node], self._cluster, (self._cluster,), is_busy=True)
            board_plan.note_status(self._cluster, job.member, short[node])
            job.config = self._config(job.member)

        for job in jobs:
            if job.asked or job.reached or not job.member.mac:
                continue
            if job.member.id in short:
                job.problem = ""  # The survey hasn't found it.
                self._each([job], make_plan)
            elif (status := statuses.get(job.member.id)) and self._firmwares is None:
                job.problem = ""  # It was busy only during the survey.
                job.reached = ota.Reached(status, self._cluster, (self._cluster,))
                self._each([job], self._survey)

    def _check_rooms(self, jobs: list[Job], statuses: Statuses, short: Statuses) -> None:
        """Leave members as they are that would get too little room for the cluster's state."""

        def check(job: Job) -> None:
            node = job.member.id
            room = capacity.configured(job.config)
            # A snapshot could take a busy board's radio, so `_deploy` first frees its app's heap.
            may_compact = node in {*statuses, *short} and not (job.reached and job.reached.is_busy)
            try:
                if capacity.shrinks(statuses, short, node, room) and may_compact:
                    self._reporter(job)("writing a snapshot", None)
                    capacity.compact(self._cluster, node)
            except capacity.TooSmall:
                if not self._force:
                    raise

        for job in jobs:
            if not job.is_stranger:
                self._each([job], check)

    # One board

    def _restart(self, job: Job, majority: order.Majority) -> None:
        """Deploy to a running node, and wait until it has a leader again."""
        node = job.member.id
        self._check_update(job)
        self._judge.note_before([job])
        if job.reached and not job.reached.is_busy:  # It may get its files before its turn.
            majority.release(node, self._reporter(job))
        else:
            self._await_turn(job, majority, self._reporter(job))
        if not job.reached:  # over the network it goes on if the deployment fails
            majority.down.add(node)
        self._install(job)
        self._deploy(job, not job.is_stranger, majority)
        majority.down.discard(node)
        if job.has_vote:
            majority.seen.add(node)

    def _check_update(self, job: Job) -> None:
        if job.reached:
            self._check_reached(job.member.id, job.reached)
            network.check(job.reached, job.config, self._cluster.folder, self._force)

    def _check_reached(self, node: int, reached: ota.Reached) -> None:
        """For a client board, and a node that was busy at first. Raises NotTried."""
        if not reached.is_busy and old_boards.is_old(reached.status):
            self._refuse_old({node})
            self._stop_if_doubted()

    def _await_turn(
        self, job: Job, majority: order.Majority | None, report: flashing.Report
    ) -> None:
        """Return when the version has shown no fault, and the board is needed for nothing."""
        if not self._at_once:
            self._release(job, majority, report)
            if self._await_gap(job, report):  # The cluster may have changed meanwhile.
                self._release(job, majority, report)

    def _release(self, job: Job, majority: order.Majority | None, report: flashing.Report) -> None:
        self._judge.check(report)
        self._stop_if_doubted()
        if majority:
            majority.release(job.member.id, report)

    def _stop_if_doubted(self) -> None:
        if self._refusal:
            raise NotTried(f"it was left as it is: {self._refusal}")
        if (culprit := self._judge.culprit) and not self._at_once:
            what = "the app fails" if culprit.is_app_blamed else "the update didn't succeed"
            raise NotTried(f"it was left as it is: {what} on {culprit.member.title}")

    def _await_gap(self, job: Job, report: flashing.Report) -> bool:
        has_given_up = job.member.id in self._interrupted
        if not job.was_running or has_given_up and self._may_cut_runs:
            return False
        port = job.asked.port if job.asked else ""
        gap = runs.await_gap(
            self._cluster, job.member.id, report, self._may_cut_runs, has_given_up, port
        )
        job.notes += tuple(note for note in gap.notes if note not in job.notes)
        if gap.notes:
            self._interrupted.add(job.member.id)
        return gap.has_waited

    def _install(self, job: Job) -> None:
        if early := self._flashed.get(job.member.id):
            job.port, job.micropython = early.port, early.micropython
            return
        install.take_over(job, is_flashing=self._firmwares is not None)
        if self._firmwares is not None:
            check = partial(self._check_stopped, job)
            install.install(job, self._force, self._baud, self._reporter(job), check)

    def _deploy(self, job: Job, is_led: bool, majority: order.Majority | None = None) -> None:
        report, folder = self._reporter(job), self._cluster.path.parent

        def refit(repl: Repl, facts: detect.Facts) -> Mapping[str, Any]:
            self._check_stopped(job, repl)
            if not self._at_once and job.was_running:
                self._judge.await_takeover(job, report)
                self._stop_if_doubted()
            if self._outputs(job) and not self._may_change_outputs:
                self._check_levels(job, output_survey.recorded(repl))
            measure.measure(repl, facts, self._cluster, job.member, self._force)
            job.config = self._config(job.member)
            return job.config

        if job.reached and job.reached.is_busy:
            report("restarting without its app", None)
            job.reached, planned = network.without_app(job.reached, job.member.id), job.config
            self._check_reached(job.member.id, job.reached)
            survey(job, self._cluster, self._secrets, None, force=True)
            # Only the whole status has the capacity, which the node keeps.
            has_grown = job.config.get("room_kb", 0) > planned.get("room_kb", 0)
            ignored = dict.fromkeys(("room_kb", "heap_loan", "thread_stack") if has_grown else ())
            if {**job.config, **ignored} != {**planned, **ignored}:
                raise DeployError("its memory differs from what was planned for: deploy again")
            node, room = job.member.id, capacity.configured(job.config)
            with suppress(capacity.TooSmall):  # `_check_rooms` has judged that.
                if capacity.shrinks({node: job.reached.status}, {}, node, room):
                    report("writing a snapshot", None)
                    capacity.compact(self._cluster, node)
        if job.reached:
            guidance = network.Guidance(
                self._judge.excused(job),
                partial(self._await_turn, job, majority),
                partial(self._check_remote_levels, job, job.reached),
                partial(self._judge.may_leave, job),
            )
            done = network.deploy(job.reached, job.config, report, folder, guidance)
        else:
            done = cable.deploy(
                job.port, job.config, job.member.mac, job.firmware_mark, report, folder, is_led,
                self._force, refit, self._judge.excused(job),
            )  # fmt: skip
            job.port = usb.current(job.port)
        job.written, job.removed, job.has_vote = done.written, done.removed, done.has_vote
        job.address, job.heap, job.notes = done.address, done.heap, job.notes + done.notes
        self._note_address(job.member, done.address)
        if done.heap and done.heap.warning and "small_heap" in job.config["board"]:
            job.notes += (done.heap.warning,)
        job.room_kb = job.config.get("room_kb")
        job.mark, job.is_on_trial = done.mark, done.is_on_trial
        if done.failure:
            raise job.roll_back(done.failure) if job.reached else job.fail(done.failure)
        if job.is_on_trial:
            self._unrecorded.append(job)
        elif job.reached:
            plan.record(folder, job.config, job.mark)
        self._judge.watch(job)

    def _outputs(self, job: Job) -> frozenset[Output]:
        return plan.outputs(self._cluster.app_of(job.member), job.member.id, job.project)

    def _check_levels(self, job: Job, olds: Iterable[Output]) -> None:
        """NVS has the safe levels even if the board's status doesn't. Raises DeployError."""
        outputs = self._outputs(job)
        for old in olds:
            if danger := output_changes.level_change(old, outputs):
                raise DeployError(f"it was left as it is: {danger}")

    def _check_remote_levels(self, job: Job, reached: ota.Reached, levels: list[int]) -> None:
        """levels: see `network.Guidance`. Raises DeployError."""
        if self._may_change_outputs or not (outputs := self._outputs(job)):
            return
        olds = output_survey.reported(self._cluster, job.member, reached)
        self._check_levels(job, [*(olds or ()), *output_survey.decoded(levels)])
        if olds is None:  # The survey may have relied on a stale record for the locks.
            job.notes += tuple(
                output_changes.warnings(output_changes.Board(job.member.id, None, outputs))
            )

    def _roll_back_trials(self) -> None:
        """Take a faulty app off the boards that are still on trial, the latest first."""
        culprit, majority = self._judge.culprit, order.Majority(self._cluster, set())
        if not (culprit and culprit.is_app_blamed):
            return
        for job in reversed(self._unrecorded):
            if not (job.reached and job.is_on_trial and job.app == culprit.app):
                continue
            with suppress(NotUp):
                majority.release(job.member.id, self._reporter(job))
                self._reporter(job)("rolling back", None)
                job.has_rolled_back = network.roll_back(job.reached, job.member.id, job.mark)
                job.is_on_trial = False
            if job.has_rolled_back and not job.problem:
                job.problem = f"it was rolled back: the app fails on {culprit.member.title}"

    # Helpers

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
        return [jobs] if self._at_once else order.batches(jobs, up)

    def _reporter(self, job: Job) -> flashing.Report:
        return partial(self._report_as, job.member.title)

    def _note_address(self, member: Member, address: str) -> None:
        """Clients ask there first, so that they need no broadcast."""
        if member.host == cluster.AUTO:
            address_book.save(self._cluster.path, member.id, address)

    def _config(self, member: Member) -> dict[str, Any]:
        kind = boards.load(member.board, project=self._cluster.folder)
        return plan.config_of(self._cluster, member, kind, self._secrets)


def _mark_foreign(jobs: list[Job], statuses: Statuses) -> set[int]:
    """Returns the nodes of another founding. `statuses` may lack them, as no leader hears them."""
    reached = {
        job.member.id: job.reached.status for job in jobs if job.reached and not job.reached.is_busy
    }
    foreign = set(foreign_of({**reached, **statuses}))
    for job in jobs:
        if job.reached and job.member.id in foreign:
            job.reached = replace(job.reached, is_foreign=True)
    return foreign
