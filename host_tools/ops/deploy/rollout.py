"""Makes boards the nodes of a cluster: flashed if need be, deployed, up.

Boards without a running node, all at the same time. Nodes that run are restarted one after the
other, the leader last, when another one has taken over from it, so that the cluster goes on. What
isn't plugged in, and runs, is deployed to over the network (network.py).

Whether a node may found a cluster is not for the file alone to say: one that a running cluster
doesn't know waits until it is added, or else new boards could make a second cluster of their own.
"""

import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path
from typing import Any

from host_tools.client import address_book
from host_tools.client.membership import Membership
from host_tools.config import boards, cluster, edit
from host_tools.config.cluster import Cluster, Member
from host_tools.config.secrets_file import Secrets
from host_tools.config.tomlfile import FileError
from host_tools.device import detect, downloads, firmware_image, flashing, heaps, romfs
from host_tools.device.detect import NOTHING, Asked, Silent
from host_tools.device.flashing import FlashError
from host_tools.device.loader import PRESS_S
from host_tools.device.ports import PortError
from host_tools.device.repl import Repl, ReplError
from host_tools.ops import capacity, client_boards, ota, quorum
from host_tools.ops.deploy import cable, install, job_check, measure, network, plan
from host_tools.ops.deploy.job import Job, NotTried, NotUp
from host_tools.ops.deploy.outcome import DeployError, ProgramError
from host_tools.ops.ota import Reached
from host_tools.ops.quorum import Voters
from host_tools.toolchain import building, libraries, symbols
from host_tools.toolchain.jobs import Jobs
from host_tools.toolchain.usage import Need

LOOK_S = 0.3
HEARD_S = 5.0  # until a leader has heard a node that has come up
CATCH_UP_S = 120.0  # until that node has what was written meanwhile

# Called with whose job it is, what is being done, and its share that is done (None: unknown)
Report = Callable[[str, str, float | None], None]


TROUBLE = (PortError, ReplError, FlashError, DeployError, NotUp, FileError, capacity.TooSmall)


class Rollout:
    """secrets: with keys and Wi-Fi.

    firmwares: to flash where MicroPython is missing, or another; what was downloaded, too.

    None: nothing is flashed. force: look at boards as well that say that they are as they should,
    and deploy an app that seems too large. at_once: restart nodes that run all at the same time.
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
    ) -> None:
        self._baud = baud
        self._cluster = described
        self._secrets = secrets
        self._firmwares = firmwares
        self._force = force
        self._at_once = at_once
        self._report_as = report
        self._failed: set[int] = set()  # restarted, and not come up
        self._failed_on: Member | None = None  # the board on which the program has failed

    def _report(self, node: int, step: str, share: float | None) -> None:
        self._report_as(self._cluster.everyone[node].title, step, share)

    def run(self, nodes: Iterable[int], found: Sequence[Asked | Silent]) -> list[Job]:
        """Bring up these nodes and clients on the boards that were found, the nodes first.

        One that fails stops no other, unless its app does. Raises ClusterFileError.
        """
        asked = {board.mac: board for board in found if isinstance(board, Asked)}
        for member in self._cluster.everyone.values():
            if member.mac in asked:
                self._note_address(member, asked[member.mac].address)
        wanted = list(dict.fromkeys(nodes))
        members = [node for node in wanted if node in self._cluster.nodes]
        jobs = self._run_nodes(members, asked) if members else []
        jobs += self._run_clients([i for i in wanted if i not in members], asked)
        if not any(job.problem for job in jobs):
            self._watch_jobs([job for job in jobs if not (job.is_stranger or job.member.sleeps)])
        return jobs

    def _app_name(self, job: Job) -> str:
        return str(self._cluster.app_of(job.member).get("name", ""))

    def _jobs_of(self, job: Job) -> Jobs:
        """What only one board at a time runs of its app."""
        name, chip = self._app_name(job), boards.load(job.member.board).chip
        return building.jobs_of(name, boards.MACHINE_CODES[chip]) if name else Jobs()

    def _try_as_leader(self, job: Job) -> None:
        """A board starts as a follower. Before others get its app, let it run what leaders do."""
        node = job.member.id
        if job.has_vote and not job.is_stranger and self._jobs_of(job).has_leader_only:
            self._report(node, "trying the app as the leader", None)
            quorum.await_caught_up(self._cluster.path, node)
            if quorum.hand_over(self._cluster.path, node):
                failure = job_check.watch(self._cluster, {node}, Jobs(True)).failures.get(node)
                if failure:
                    quorum.hand_over(self._cluster.path)
                    raise self._program_error(job, failure)

    def _watch_jobs(self, jobs: list[Job]) -> None:
        """See the leader and the holders of locks run the app."""
        owners = {job.member.id: job for job in jobs if self._jobs_of(job)}
        if owners:
            for node in owners:
                self._report(node, "watching the app's jobs", None)
            wanted = Jobs.joined(map(self._jobs_of, owners.values()))
            seen = job_check.watch(self._cluster, owners.keys(), wanted)
            for node, failure in seen.failures.items():
                owners[node].problem = str(self._program_error(owners[node], failure))
                owners[node].was_up = False
            owners[min(owners)].notes += seen.notes

    def _program_error(self, job: Job, failure: str) -> ProgramError:
        job.failure = failure
        what = f"apps/{name}.py" if (name := self._app_name(job)) else "the new version"
        return ProgramError(
            f"{what} fails: {failure.splitlines()[-1]}; correct it, and deploy again"
        )

    def _note_address(self, member: Member, address: str) -> None:
        """Clients ask there first, so that they need no broadcast."""
        if member.host == cluster.AUTO:
            address_book.save(self._cluster.path, member.id, address)

    def _run_clients(self, clients: list[int], asked: Mapping[str, Asked]) -> list[Job]:
        """The cluster needs none of them, so they restart together."""
        jobs = [Job(self._cluster.clients[client]) for client in clients]
        for job in jobs:
            job.asked = asked.get(job.member.mac)

        def bring_up(job: Job) -> None:
            if job.asked is None and self._firmwares is None:
                self._config(job.member)  # build now: a board that sleeps doesn't wait for that
                if job.member.sleeps:
                    self._report(job.member.id, "waiting until it wakes", None)
                job.reached = client_boards.reach(self._cluster, job.member.id)
            self._look(job)
            if not job.was_up:
                self._prepare(job)
                self._deploy(job, is_led=False)

        for together in self._in_turn(jobs):
            self._each(together, bring_up)
        return jobs

    def _run_nodes(self, nodes: list[int], asked: Mapping[str, Asked]) -> list[Job]:
        told = quorum.members(self._cluster.path)
        self._settle_founders(told, asked)
        jobs = [Job(self._cluster.nodes[node]) for node in nodes]
        for job in jobs:
            job.asked = asked.get(job.member.mac)
            job.is_stranger = job.member.id not in told.nodes if told else job.member.join
        if self._firmwares is None:
            absent = [job.member.id for job in jobs if job.asked is None and job.member.mac]
            reached = ota.reach(self._cluster, absent) if absent else {}
            for job in jobs:
                job.reached = reached.get(job.member.id)
        self._each(jobs, self._look)
        if told and not all(job.is_done for job in jobs):
            self._check_rooms(jobs, told)
        rolling = [] if self._at_once else [job for job in jobs if _rolls(job)]
        at_once = [job for job in jobs if job not in rolling]
        seen = {board.node for board in asked.values() if board.has_vote and board.node}
        seen |= {job.member.id for job in jobs if job.reached and job.reached.has_vote}
        is_led = bool(rolling) and self._voters(seen).can_lead
        self._each(at_once, self._prepare)
        for together in self._in_turn(at_once, [job for job in jobs if job.was_up]):
            self._each(together, lambda job: self._deploy(job, is_led and not job.is_stranger))
        seen |= {job.member.id for job in at_once if job.has_vote}
        tried = set[str]()  # apps
        for job in sorted(rolling, key=lambda job: _is_leader(job, told)):
            self._each([job], lambda job: self._replace(job, seen))
            if not job.is_done and self._app_name(job) not in tried:
                tried.add(self._app_name(job))
                self._each([job], self._try_as_leader)
        if not told and any(job.is_stranger for job in jobs):
            # Only the file was asked. The cluster may answer now, such as with a new key.
            if told := quorum.members(self._cluster.path):
                for job in jobs:
                    job.is_stranger = job.member.id not in told.nodes
        return jobs

    def _in_turn(self, jobs: list[Job], up: Iterable[Job] = ()) -> Iterator[list[Job]]:
        """The jobs to do at a time: one alone for each app, until that is known to run.

        up: those whose apps are known to run.
        """
        app = self._app_name
        known = {"", *map(app, up)}
        left = []
        for job in jobs:
            if self._at_once or job.is_done or app(job) in known:
                left.append(job)
                continue
            yield [job]
            if not job.problem:
                known.add(app(job))
        yield left

    def _settle_founders(self, told: Membership | None, asked: Mapping[str, Asked]) -> None:
        """Write down who has founded the cluster: no other node ever shall."""
        founders = self._cluster.founders
        here = {node: asked.get(self._cluster.nodes[node].mac) for node in founders}
        if told:
            founders = [node for node in founders if node in told.nodes]
        elif any(board and board.term for board in here.values()):
            # It has been led, and nobody can say by whom: a board that was no node yet waits. If it
            # is a member, it won't have to wait long.
            founders = [i for i, board in here.items() if not board or board.node is not None]
        edit.set_founders(self._cluster.path, founders)
        self._cluster = cluster.load(self._cluster.path)

    def _voters(self, seen: set[int]) -> Voters:
        """What is known of them; seen: those that have told on their serial lines that they run."""
        told = quorum.members(self._cluster.path)
        if told is None or not told.leader:
            return Voters(seen, len(self._cluster.voters))
        known = quorum.voters(told)
        late = known.late | quorum.applying(self._cluster.path, known.standing)
        return replace(known, standing=known.standing - self._failed, late=late)

    def _each(self, jobs: list[Job], step: Callable[[Job], None]) -> None:
        def attempt(job: Job) -> None:
            try:
                if self._failed_on is not None and not self._at_once:
                    raise NotTried(
                        f"it was left as it is: the app fails on {self._failed_on.title}"
                    )
                step(job)
            except TROUBLE as e:
                job.problem = str(e)
                job.was_tried = not isinstance(e, NotTried)
                if isinstance(e, ProgramError):
                    self._failed_on = job.member

        left = [job for job in jobs if not job.is_done]
        if len(left) == 1:
            attempt(left[0])
        elif left:
            with ThreadPoolExecutor(len(left)) as pool:
                list(pool.map(attempt, left))

    # What is to be done, without disturbing anybody

    def _look(self, job: Job) -> None:
        member, asked = job.member, job.asked
        if job.reached:
            return self._look_at_remote(job, job.reached)
        if not member.mac:
            raise NotUp(
                f"node {member.id} of {self._cluster.path} has no mac: set it to its board's MAC "
                f"address (`raftctl boards`); on a computer "
                f"`raftctl node --id {member.id}` runs it"
            )
        if asked is None:
            raise NotUp(
                f"the board {member.mac} was not found: plug it in (`raftctl boards` lists what is "
                "there)"
            )
        board = boards.load(member.board)
        if asked.chip != board.chip:
            raise NotUp(
                f"{asked.port} has an {asked.chip}, and {board.name} has an {board.chip}: correct "
                f"`board` of {member.title} in {self._cluster.path}"
            )
        job.port, job.micropython, job.address = asked.port, asked.micropython, asked.address
        if asked.refusal:
            raise NotUp(asked.refusal)
        measure.note_psram(self._cluster, member, asked)
        if self._firmwares is not None:
            # A node keeps the variant of MicroPython that uses its PSRAM.
            kind = heaps.kind_of(self._cluster, member) if asked.node else board
            job.image = downloads.fitting(kind, self._firmwares)
        if job.image:
            job.firmware_mark = install.mark(flashing.application(job.image, board))
        job.was_up = not self._force and self._is_up(job, asked)

    def _check_rooms(self, jobs: list[Job], told: Membership) -> None:
        """Leave members as they are that would get too little room for the cluster's state."""
        heard = [
            node for node, known in told.nodes.items() if (known.heard_ms or 0) <= quorum.ALIVE_MS
        ]
        statuses = capacity.statuses(self._cluster, heard)

        def check(job: Job) -> None:
            node = job.member.id
            room = capacity.configured(self._config(job.member))
            try:
                if capacity.shrinks(statuses, node, room) and node in statuses:
                    self._report(node, "writing a snapshot", None)
                    capacity.compact(self._cluster, node)
            except capacity.TooSmall:
                if not self._force:
                    raise

        for job in jobs:
            if not job.is_stranger:
                self._each([job], check)

    def _look_at_remote(self, job: Job, reached: Reached) -> None:
        job.micropython = reached.micropython
        measure.note_psram(self._cluster, job.member, reached.status)
        files = plan.mark(self._config(job.member), reached.micropython)
        job.was_up = not self._force and reached.deployed.partition(".")[0] == files

    def _is_up(self, job: Job, asked: Asked) -> bool:
        if not asked.takes_part:
            return False
        config = self._config(job.member)
        files, _, firmware = asked.deployed.partition(".")
        is_same = asked.node == job.member.id and job.firmware_mark in ("", firmware)
        if not is_same or files != plan.mark(config, asked.micropython):
            return False
        folder = self._cluster.path.parent
        if not symbols.has_run(folder, job.member.id, asked.deployed):
            return False  # its program has failed: whoever deploys again wants to know about that
        # It may have been deployed from elsewhere.
        symbols.save(folder, job.member.id, asked.deployed, plan.built(config).symbols)
        return True

    # A node that takes part

    def _replace(self, job: Job, seen: set[int]) -> None:
        """Restart a node as it should be, and wait until it has a leader.

        seen: voters that have told that they run.
        """
        node = job.member.id
        self._check_spare(node, seen)
        seen.discard(node)
        self._hand_over(node)
        if not job.reached:  # else it goes on if that fails, and the leader hears it
            self._failed.add(node)
        self._prepare(job)
        self._deploy(job, is_led=not job.is_stranger)
        self._failed.discard(node)
        if job.has_vote:
            seen.add(node)

    def _check_spare(self, node: int, seen: set[int]) -> None:
        """Whether the majority can do without it.

        Who has just come up has yet to be heard, and to get what was written meanwhile.
        """
        began = time.monotonic()
        while not (voters := self._voters(seen)).can_spare(node):
            late = voters.late - {node}
            if time.monotonic() > began + (CATCH_UP_S if late else HEARD_S):
                others = len(voters.standing - voters.late - {node})
                raise NotUp(
                    f"it was left as it is: without it {others} of {voters.total} voters run"
                    f"{' and have caught up' if late else ''}, and {voters.needed} are needed; "
                    "bring up the others first, or go on with --at-once"
                )
            if late:
                self._report(node, f"waiting for node {min(late)} to catch up", None)
            time.sleep(LOOK_S)

    def _hand_over(self, node: int) -> None:
        """Nobody has to miss a leader that goes: another one takes over, or else is elected."""
        told = quorum.members(self._cluster.path)
        if told and told.leader == node and len(told.voters) > 1:
            self._report(node, "handing over to another leader", None)
            quorum.hand_over(self._cluster.path)

    # Until the board has MicroPython

    def _prepare(self, job: Job) -> None:
        if self._firmwares is not None:
            assert job.asked
            self._flash(job, job.asked)

    def _flash(self, job: Job, asked: Asked) -> None:
        board = boards.load(job.member.board)
        has_all = False
        image = job.image.read_bytes() if job.image else b""
        config = self._config(job.member)
        # Any heap but a plain ESP32's is known only once MicroPython runs.
        is_bounded = not self._force and board.chip == "esp32" and not firmware_image.variant(image)
        too_large = plan.too_large(config, romfs.FUNCTION in image) if is_bounded else ""
        lacking = self._lacking(job, image)
        if asked.runs != NOTHING:
            self._report(job.member.id, "comparing MicroPython", None)
            with Repl(job.port, reset=detect.Resetter()) as repl:
                there = detect.facts(repl).mac
                if there != job.member.mac:
                    repl.restart()
                    raise NotUp(f"{job.port} has the board {there} now: `raftctl up` again")
                has_all = install.has_all(repl, board, job.image)
                lacking = [] if has_all else libraries.absent(repl, lacking)
                if not has_all and (lacking or too_large or job.image is None):
                    repl.restart()  # what has run may run on
        if has_all:
            return
        if job.image is None:
            raise NotUp(
                f"{job.port} has no MicroPython that can keep a raft log: get it with `raftctl "
                f"firmware {board.name}`, or give its file with --firmware"
            )
        if too_large:
            raise ProgramError(too_large)
        plan.check_imports(job.port, config, lacking)
        done = flashing.flash(
            job.port, job.image, board, False, self._baud,
            lambda step, share: self._report(job.member.id, step, share), claim=True,
            mac=job.member.mac,
        )  # fmt: skip
        job.flashed, job.wiped = done.written, done.wiped
        hint = "; press RESET if it doesn't" if done.may_wait else ""
        self._report(job.member.id, f"starting MicroPython{hint}", None)
        job.port, job.micropython = install.booted(job.port, PRESS_S if done.may_wait else 0)

    def _lacking(self, job: Job, image: bytes) -> list[str]:
        """What the app certainly imports, and neither its folder nor the new MicroPython has."""
        missing = plan.built(self._config(job.member)).missing
        needed = [module for module, by in missing.items() if by.need == Need.CERTAIN]
        return [module for module in needed if module.encode() not in image]

    def _deploy(self, job: Job, is_led: bool) -> None:
        config, folder = self._config(job.member), self._cluster.path.parent

        def report(step: str, share: float | None) -> None:
            self._report(job.member.id, step, share)

        def refit(repl: Repl, facts: detect.Facts) -> dict[str, Any]:
            measure.measure(repl, facts, self._cluster, job.member, self._force)
            return self._config(job.member)

        if job.reached:
            done = network.deploy(job.reached, config, report, folder, self._force)
        else:
            done = cable.deploy(
                job.port, config, job.member.mac, job.firmware_mark, report, folder, is_led,
                self._force, refit,
            )  # fmt: skip
            config = self._config(job.member)
        job.written, job.removed, job.has_vote = done.written, done.removed, done.has_vote
        job.address, job.heap, job.notes = done.address, done.heap, done.notes
        self._note_address(job.member, done.address)
        if done.heap and done.heap.warning and "small_heap" in config["board"]:
            job.notes += (done.heap.warning,)
        job.room_kb = config.get("room_kb")
        if done.failure:
            raise self._program_error(job, done.failure)

    def _config(self, member: Member) -> dict[str, Any]:
        kind = boards.load(member.board)
        return plan.config_of(self._cluster, member, kind, self._secrets)


def _rolls(job: Job) -> bool:
    """Whether it takes part in the cluster, which is to go on."""
    return job.reached is not None or job.asked is not None and job.asked.takes_part


def _is_leader(job: Job, told: Membership | None) -> bool:
    if told and told.leader:
        return told.leader == job.member.id
    runs = job.reached.status["role"] if job.reached else job.asked and job.asked.runs
    return runs == "leader"
