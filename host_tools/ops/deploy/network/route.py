"""The route to a running board that isn't on USB."""

from collections.abc import Iterable
from contextlib import ExitStack, suppress
from dataclasses import replace
from functools import partial

from host_tools.client.reports.overview import foreign_of
from host_tools.client.reports.status import Statuses
from host_tools.client.transport import busy
from host_tools.config import keys
from host_tools.config.cluster import Cluster
from host_tools.config.secrets_file import Secrets
from host_tools.device.flashing import Report
from host_tools.ops import client_boards, ota
from host_tools.ops.deploy import measure, plan
from host_tools.ops.deploy.checks import output_changes, output_survey
from host_tools.ops.deploy.checks.old_boards import OldBoards
from host_tools.ops.deploy.job import TROUBLE, Job, NotTried, NotUp
from host_tools.ops.deploy.network import network
from host_tools.ops.deploy.network.transfer import Transfer
from host_tools.ops.deploy.outcome import Deployed, DeployError
from host_tools.ops.deploy.route import Options, Route, Turn
from host_tools.ops.memory import capacity


class NetworkRoute(Route):
    """A job takes this route once one of the methods `find_*` has given it `reached`."""

    can_roll_back = True

    def __init__(self, secrets: Secrets, options: Options, old_boards: OldBoards) -> None:
        super().__init__(secrets, options, old_boards)
        self.cleanup = ExitStack()  # It abandons what was sent ahead in vain.
        self._ahead: dict[int, Transfer | None] = {}

    def find_nodes(self, described: Cluster, jobs: Iterable[Job]) -> None:
        absent = {job.member.id: job for job in jobs if job.asked is None and job.member.mac}
        for node, reached in (ota.reach(described, absent) if absent else {}).items():
            absent[node].reached = reached

    def find_busy(self, job: Job, statuses: Statuses, short: Statuses) -> None:
        """For a node that only these later statuses have shown.

        One that is still busy is planned by this folder's records, and surveyed in its turn.
        """
        node, described = job.member.id, job.cluster
        if node not in short:
            job.reached = ota.Reached(statuses[node], described, (described,))
            return self.survey(job)
        if node not in busy.detailed(short) or self._options.is_flashing:
            raise NotUp(busy.explained([node], "it was left as it is: plug it in"))
        job.reached = ota.Reached(short[node], described, (described,), is_busy=True)
        job.config = self._config(job)

    def find_client(self, job: Job, report: Report) -> None:
        client = job.member.id
        self._config(job)  # Build now: a board that sleeps doesn't wait for that.
        if job.member.sleeps:
            report("waiting until it wakes", None)
        job.reached = client_boards.reach(job.cluster, client)
        if job.reached and job.reached.status.is_on_trial:
            network.await_earlier_trials(job.reached.described, [client], report)
            job.reached = client_boards.reach(job.cluster, client)

    def survey(self, job: Job) -> None:
        reached = _reached(job)
        job.micropython = reached.micropython
        measure.note_memory(job.cluster, job.member, reached.status)
        job.config = self._config(job)
        mark = plan.mark(job.config, job.micropython, job.cluster)
        job.was_up = not self._options.force and reached.deployed.partition(".")[0] == mark

    def check(self, job: Job) -> None:
        self._old_boards.check_reached(job)
        newest, *older = (keys.number(key, job.cluster.name) for key in self._secrets.keys)
        lacks_key = older and not (job.status and newest in job.status.key_numbers)
        if lacks_key and not self._options.is_old_key_secret:
            raise NotTried(
                "it was left as it is: the new key would be readable with the one that it has now; "
                "plug it in, or pass --old-key-is-secret if nobody else can have that one"
            )
        network.check(_reached(job), job.config, job.cluster, self._options.force)

    def send_ahead(self, job: Job, turn: Turn) -> bool:
        """Whether this was the first call for that board. Its turn reports any trouble."""
        node = job.member.id
        if node in self._ahead or job.is_busy:
            return False
        self._ahead[node] = None
        with suppress(*TROUBLE):
            self.check(job)
            network.shorten_start(_reached(job), node)
            check_levels = partial(self.check_levels, job)
            self._ahead[node] = network.send_ahead(
                self._for_files(job), job.config, job.cluster, turn, check_levels, self.cleanup
            )
            turn.report("waiting for its turn", None)
        return True

    def waits_by_itself(self, job: Job) -> bool:
        return not job.is_busy

    def prepare(self, job: Job, report: Report) -> None:
        """A busy board restarts without its app, which frees the heap for its survey."""
        if not job.is_busy:
            return
        node, planned = job.member.id, job.config
        report("restarting without its app", None)
        job.reached = network.without_app(_reached(job), node)
        self._old_boards.check_reached(job)
        self.survey(job)
        job.was_up = False
        if job.config != planned:
            raise DeployError("its memory differs from what was planned for: deploy again")
        with suppress(capacity.TooSmall):  # The rollout has judged that.
            if capacity.shrinks(
                {node: job.reached.status}, {}, node, capacity.configured(job.config)
            ):
                report("writing a snapshot", None)
                capacity.compact(job.cluster, node)

    def deploy(self, job: Job, turn: Turn) -> Deployed:
        check_levels = partial(self.check_levels, job)
        if job.member.id not in self._ahead and not job.is_busy:
            network.shorten_start(_reached(job), job.member.id)
        ahead = self._ahead.get(job.member.id)
        done = network.deploy(
            self._for_files(job), job.config, job.cluster, turn, check_levels, ahead
        )
        if not (done.failure or done.is_on_trial):
            plan.record(job.cluster, job.config, done.mark)
        return done

    def check_levels(self, job: Job, levels: list[int]) -> None:
        """levels: the record of safe levels in the board's NVS."""
        if not (outputs := self._guarded_outputs(job)):
            return
        olds = output_survey.reported(job.cluster, job.member, _reached(job))
        self._check_levels(job, [*(olds or ()), *output_survey.decoded(levels)])
        if olds is None:  # The survey may have relied on a stale record for the locks.
            board = output_changes.Board(job.member.id, None, outputs)
            job.notes = tuple(dict.fromkeys((*job.notes, *output_changes.warnings(board))))

    def keep(self, job: Job) -> None:
        """Let the board's version outlast a power cut, although its trial goes on."""
        reached = _reached(job)
        try:
            network.keep(reached, job.member.id, job.mark)
        except network.GoneBack:
            why = network.why_rolled_back(reached.places, job.config, job.cluster)
            raise job.roll_back(why) from None
        except ota.UpdateError as e:
            raise DeployError(str(e)) from e

    def roll_back(self, job: Job) -> None:
        """End the board's trial as a failure, if it is still going on."""
        job.has_rolled_back = network.roll_back(_reached(job), job.member.id, job.mark)
        job.is_on_trial = False

    def _for_files(self, job: Job) -> ota.Reached:
        """The board, reached under the newest key alone: its files hold keys and passwords.

        `check` isn't enough. A status under the old key can be forged, and a client repeats a lost
        datagram under its other key.
        """
        reached = _reached(job)
        described = replace(reached.described, may_use_old_key=self._options.is_old_key_secret)
        return replace(reached, described=described)


def mark_foreign(jobs: list[Job], statuses: Statuses) -> set[int]:
    """Returns the nodes of another founding. `statuses` may lack them, as no leader hears them."""
    foreign = set(
        foreign_of({job.member.id: job.status for job in jobs if job.status} | {**statuses})
    )
    for job in jobs:
        if job.reached and job.member.id in foreign:
            job.reached = replace(job.reached, is_foreign=True)
    return foreign


def _reached(job: Job) -> ota.Reached:
    assert job.reached
    return job.reached
