"""In which order boards are brought up, and which are better left as they are."""

import threading
from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from host_tools.client.reports.membership import Known, Membership
from host_tools.client.reports.status import parsed
from host_tools.config.cluster import Cluster, Member, load
from host_tools.config.secrets_file import Secrets, Wifi
from host_tools.config.target import Target
from host_tools.device.detect import AT_REPL, Asked
from host_tools.device.flashing import Report
from host_tools.ops import ota
from host_tools.ops.deploy import finding, order, plan, runs
from host_tools.ops.deploy.cable import cable
from host_tools.ops.deploy.checks import old_boards
from host_tools.ops.deploy.job import Job
from host_tools.ops.deploy.judging import judge
from host_tools.ops.deploy.outcome import Deployed, DeployError
from host_tools.ops.deploy.rollout import Rollout
from host_tools.ops.deploy.route import Options
from host_tools.ops.membership import quorum
from host_tools.ops.memory import capacity
from host_tools.raftlib import messages
from host_tools.toolchain.building import Built
from host_tools.toolchain.memory.plan import Plan
from host_tools.toolchain.symbols import Symbols
from tests.host_tools.cli.running import run
from tests.support.clients.fake import Reply, Request, fake_cluster, members_answer, silent
from tests.support.processes.clusters import KEYS, write
from tests.support.waiting import PATIENCE_S

FOLLOWER = {"role": "follower", "term": 1, "leader": 1, "last": 9, "uptime_ms": 1}


class Boards:
    """Stands in for boards: `roles` of nodes, and those that don't come up.

    told: what the cluster says of its members by network. new: those that were no nodes yet. term:
    what the others tell. patience_s: of who waits for a node to be heard. failing: those on which
    the program fails.
    """

    patience_s = 0.0
    due = frozenset()  # those with a run

    def __init__(
        self,
        roles: dict[int, str],
        broken: tuple[int, ...] = (),
        learners: tuple[int, ...] = (),
        told: Membership | None = None,
        new: tuple[int, ...] = (),
        term: int = 0,
        failing: tuple[int, ...] = (),
    ) -> None:
        self.failing = failing
        self.short: dict[int, dict[str, Any]] = {}  # of busy nodes
        self.statuses: dict[int, dict[str, Any]] = {}
        self.roles = roles
        self.broken = broken
        self.learners = learners  # when they have come up
        self.told = told
        self.new = new
        self.term = term
        self.configs: dict[int, dict[str, Any]] = {}
        self.restarted: list[tuple[int, bool]] = []  # node, whether it had to have a leader
        self.handed_over: list[int] = []  # how many were restarted before

    def applying(self, path: Path, nodes: Iterable[int], or_damaged: bool = False) -> set[int]:
        return set()

    def hand_over(self, path: Path, successor: int) -> bool:
        self.handed_over.append(len(self.restarted))
        return True

    def deploy(
        self, port: str, config: dict[str, Any], mac: str, mark: str, report: Report,
        cluster: Cluster, is_led: bool, force: bool, refit: object, excused: object,
    ) -> Deployed:  # fmt: skip
        node = config["id"]
        self.restarted.append((node, is_led))
        self.configs[node] = config
        if node in self.broken:
            raise DeployError("it isn't up")
        failure = "Traceback:\nOSError: 19" if node in self.failing else ""
        return Deployed(("config.json",), (), node not in self.learners, f"10.0.0.{node}", failure)


@pytest.fixture
def roll_out(tmp_path, monkeypatch, unlinked):
    """Deploys onto such boards of a cluster of that many nodes."""

    def run(boards: Boards, nodes: int, at_once: bool = False, app: str = "") -> list[Job]:
        monkeypatch.setattr(cable, "deploy", boards.deploy)
        monkeypatch.setattr(order, "HEARD_S", boards.patience_s)
        monkeypatch.setattr(order, "RESTART_S", 0)
        members = [
            Member(i, "auto", 7100, 7200, mac(i), "esp32_generic") for i in range(1, nodes + 1)
        ]
        monkeypatch.setattr(quorum, "members", lambda path: boards.told)
        monkeypatch.setattr(quorum, "hand_over", boards.hand_over)
        monkeypatch.setattr(quorum, "applying", boards.applying)
        monkeypatch.setattr(runs, "await_gap", lambda *arguments: runs.Gap())
        monkeypatch.setattr(runs, "due_on", lambda *arguments: boards.due)
        monkeypatch.setattr(judge, "RUN_S", 0)
        monkeypatch.setattr(ota, "reach", lambda described, nodes: {})
        monkeypatch.setattr(
            capacity,
            "replies",
            lambda described, nodes: (parsed(boards.statuses), parsed(boards.short)),
        )
        described = Cluster(tmp_path / "cluster.toml", "home", {m.id: m for m in members})
        program = f'\n[app]\nname = "{app}"\n' if app else ""
        described.path.write_text(described.to_toml() + program)
        described = replace(described, app={"name": app} if app else {})
        found = [
            Asked(
                f"tty{node}", "esp32", mac(node), "1.26.1",
                None if node in boards.new else node, role, term=boards.term,
            )
            for node, role in boards.roles.items()
        ]  # fmt: skip
        made = Rollout(
            described, Secrets(KEYS, Wifi("home", "")), Options(at_once=at_once), lambda *args: None
        )
        return made.run([*described.nodes, *described.nodes], found)

    return run


def mac(node: int) -> str:
    return f"24:0a:c4:00:00:{node:02x}"


def problems(jobs: list[Job]) -> list[int]:
    return [job.member.id for job in jobs if job.problem]


def test_nodes_that_run_are_restarted_one_by_one_and_the_leader_last(roll_out) -> None:  # type: ignore[no-untyped-def]
    boards = Boards({1: "leader", 2: "follower", 3: "follower"})

    assert not problems(roll_out(boards, nodes=3))

    assert boards.restarted == [(2, True), (3, True), (1, True)]


def test_a_board_with_a_run_goes_even_after_the_leader(roll_out):
    boards = Boards({1: "leader", 2: "follower", 3: "follower"})
    boards.due = {2}

    assert not problems(roll_out(boards, nodes=3))

    assert [node for node, _ in boards.restarted] == [3, 1, 2]


def test_a_board_without_a_node_comes_first_for_then_it_may_be_spared_later(roll_out) -> None:  # type: ignore[no-untyped-def]
    boards = Boards({1: "follower", 2: "leader", 3: AT_REPL})

    assert not problems(roll_out(boards, nodes=3))

    assert boards.restarted == [(3, True), (1, True), (2, True)]


def test_when_one_does_not_come_up_the_majority_is_kept(roll_out) -> None:  # type: ignore[no-untyped-def]
    boards = Boards({1: "follower", 2: "leader", 3: "follower"}, broken=(1,))

    jobs = roll_out(boards, nodes=3)

    assert boards.restarted == [(1, True)]
    assert problems(jobs) == [1, 2, 3]
    assert "left as it is: without it 1 of 3 voters run, and 2 are needed" in jobs[2].problem


def test_a_program_that_fails_on_one_board_gets_onto_no_other(
    roll_out, monkeypatch: pytest.MonkeyPatch
) -> None:  # type: ignore[no-untyped-def]
    built = Built({}, Symbols({}, []), Plan(), Target())
    monkeypatch.setattr(plan, "built", lambda *args: built)
    for roles in ("leader", "follower", "follower"), (AT_REPL, AT_REPL, AT_REPL):
        boards = Boards(dict(enumerate(roles, 1)), failing=(1, 2, 3))

        jobs = roll_out(boards, nodes=3, app="leader_led")

        assert len(boards.restarted) == 1
        tried = boards.restarted[0][0]
        assert [job.member.id for job in jobs if job.was_tried] == [tried]
        assert problems(jobs) == [1, 2, 3]
        told = [job.problem for job in jobs]
        assert "apps/leader_led.py fails: OSError: 19" in told[tried - 1]
        assert told.count(f"it was left as it is: the app fails on node {tried}") == 2

    boards = Boards({1: AT_REPL, 2: AT_REPL, 3: AT_REPL}, broken=(1,))  # one has another trouble
    assert problems(roll_out(boards, nodes=3, app="leader_led")) == [1]
    boards = Boards({1: "leader", 2: "follower", 3: "follower"}, failing=(1, 2, 3))
    jobs = roll_out(boards, nodes=3, app="leader_led", at_once=True)
    assert all(job.was_tried for job in jobs) and len(boards.restarted) == 3


def test_blank_boards_are_written_at_the_same_time(roll_out, monkeypatch):
    monkeypatch.setattr(plan, "built", lambda *args: Built({}, Symbols({}, []), Plan(), Target()))
    boards = Boards(dict.fromkeys((1, 2, 3), AT_REPL), new=(1, 2, 3))
    together, deploy = threading.Barrier(3, timeout=PATIENCE_S), boards.deploy
    boards.deploy = lambda *arguments: (together.wait(), deploy(*arguments))[1]

    assert not problems(roll_out(boards, nodes=3, app="leader_led"))


def test_a_busy_board_waits_its_turn_and_counts_towards_the_majority(roll_out, monkeypatch):
    compacted = []
    monkeypatch.setattr(capacity, "compact", lambda described, node: compacted.append(node))
    boards = Boards({1: "follower"})
    boards.short = {2: {"role": "leader", "applied": 9, "used": 20_000, "outside": 19_000}}

    jobs = roll_out(boards, nodes=3)

    assert not boards.restarted and "without it 1 of 3 voters run" in jobs[0].problem
    assert "without it 1 of 3" in jobs[1].problem and "not found" in jobs[2].problem
    assert 2 not in compacted, "it lacks the heap for a snapshot while its app runs"


def test_a_board_that_was_busy_during_the_survey_is_checked_for_a_foreign_log(
    roll_out, monkeypatch
):
    statuses = {
        1: {"role": "leader", "term": 2, "leader": 1, "last": 9, "foreign": [3]},
        3: {"role": "follower", "term": 5, "leader": 0, "last": 7, "foreign": [1, 2]},
    }
    for status in statuses.values():
        status["version"] = "0.9.0"
    statuses[3] |= {"deployed": "a.b", "interpreter": "MicroPython 1.26.1"}
    monkeypatch.setattr(Rollout, "_replies", lambda *arguments: (parsed(statuses), {}))

    jobs = roll_out(Boards({1: "leader", 2: "follower"}), nodes=3)

    assert "node 3 has the log of another founding" in jobs[2].problem


@pytest.mark.parametrize(
    ("version", "is_old"),
    [(None, True), ("0.5.0", True), ("0.8.0", True), ("0.9.0", False), ("0.10.0", False)],
)
@pytest.mark.parametrize("at_once", [False, True])
def test_old_boards_are_deployed_to_only_all_at_once(roll_out, version, is_old, at_once):
    boards = Boards({1: "leader", 2: "follower", 3: "follower"})
    boards.statuses = {1: FOLLOWER | {"version": "0.9.0"}, 2: FOLLOWER | {"version": version}}

    jobs = roll_out(boards, nodes=3, at_once=at_once)

    if is_old and not at_once:
        assert not boards.restarted and problems(jobs) == [1, 2, 3]
        assert all("node 2 is older than 0.9.0" in job.problem for job in jobs)
        assert "`raftctl deploy 2 --at-once`" in jobs[0].problem
    else:
        assert len(boards.restarted) == 3 and not problems(jobs)


def test_an_old_node_that_runs_without_a_cable_stops_a_deployment_at_once(roll_out):
    boards = Boards({1: "leader", 2: "follower"})
    boards.statuses = dict.fromkeys((1, 2, 3), FOLLOWER | {"version": "0.8.0"})

    jobs = roll_out(boards, nodes=3, at_once=True)

    assert not boards.restarted and "node 3 is older than 0.9.0" in jobs[0].problem


def test_the_refusal_says_to_stop_an_old_node_on_a_computer(tmp_path):
    members = {1: Member(1, "auto", 7100, 7200, mac(1)), 3: Member(3, "pi.local", 7100, 7200)}
    described = Cluster(tmp_path / "cluster.toml", "home", members)

    assert "stop `raftctl node` for node 3" in old_boards.refusal(described, {1, 3}, False)
    assert "raftctl node" not in old_boards.refusal(described, {1}, False)


@pytest.mark.parametrize(
    "short", [{"role": "leader", "applied": 9, "used": 1 << 20, "outside": 0}, {}]
)
def test_the_store_of_busy_nodes_must_be_known_to_fit(roll_out, short) -> None:  # type: ignore[no-untyped-def]
    boards = Boards({1: "leader", 2: "follower", 3: "follower"})
    boards.short = dict.fromkeys(boards.roles, short | {"leader": 1})

    assert all("room for" in job.problem for job in roll_out(boards, nodes=3))


def test_a_learner_is_no_voter_that_the_others_could_do_without(roll_out) -> None:  # type: ignore[no-untyped-def]
    boards = Boards({1: "follower", 2: "leader", 3: "learner"}, learners=(3,))

    jobs = roll_out(boards, nodes=3)

    assert problems(jobs) == [1, 2] and boards.restarted == [(3, True)]

    # nor is one that has become one
    boards = Boards({1: "follower", 2: "leader", 3: AT_REPL}, learners=(3,))
    assert problems(roll_out(boards, nodes=3)) == [1, 2]


def test_of_five_one_may_fail(roll_out) -> None:  # type: ignore[no-untyped-def]
    boards = Boards(dict.fromkeys((1, 3, 4, 5), "follower") | {2: "leader"}, broken=(1,))

    jobs = roll_out(boards, nodes=5)

    assert problems(jobs) == [1]
    assert boards.restarted[-1] == (2, True)


def test_where_no_majority_can_be_kept_nothing_is_held_back(roll_out) -> None:  # type: ignore[no-untyped-def]
    assert not problems(roll_out(Boards({1: "leader"}), nodes=1))
    assert not problems(roll_out(Boards({1: "leader", 2: "follower"}), nodes=2))
    # the others are elsewhere, and nothing is known of them
    assert problems(roll_out(Boards({1: "leader"}), nodes=3)) == [2, 3]


def test_at_once_nobody_waits_for_a_leader(roll_out) -> None:  # type: ignore[no-untyped-def]
    boards = Boards({1: "leader", 2: "follower", 3: "follower"}, broken=(1,))

    assert problems(roll_out(boards, nodes=3, at_once=True)) == [1]

    assert sorted(boards.restarted) == [(1, False), (2, False), (3, False)]


def test_one_board_is_one_job_however_often_it_is_named(roll_out) -> None:  # type: ignore[no-untyped-def]
    assert [job.member.id for job in roll_out(Boards({1: "leader"}), nodes=1)] == [1]


# What the cluster itself says


def told(leader: int, *heard_ms: int, roles: dict[int, str] | None = None) -> Membership:
    """Members 1, 2, ..., heard by their leader so long ago."""
    roles = roles or {}
    known = [
        Known(i, roles.get(i, "voter"), 0, "auto", 7100, 7200, "replicate", 9, ms)
        for i, ms in enumerate(heard_ms, 1)
    ]
    return Membership(7, leader, {member.id: member for member in known})


def test_the_leader_that_the_cluster_names_goes_last_and_hands_over_first(roll_out) -> None:  # type: ignore[no-untyped-def]
    boards = Boards({1: "leader", 2: "follower", 3: "follower"}, told=told(2, 20, 0, 20))

    assert not problems(roll_out(boards, nodes=3))

    assert [node for node, _ in boards.restarted] == [1, 3, 2]
    assert boards.handed_over == [2]


def test_voters_that_are_not_plugged_in_here_count_if_the_leader_hears_them(roll_out) -> None:  # type: ignore[no-untyped-def]
    boards = Boards({1: "follower"}, told=told(2, 20, 0, 20))
    assert problems(roll_out(boards, nodes=3)) == [2, 3] and boards.restarted == [(1, True)]

    boards = Boards({1: "follower"}, told=told(2, 20, 0, 60_000))
    jobs = roll_out(boards, nodes=3)
    assert problems(jobs) == [1, 2, 3] and boards.restarted == []
    assert "without it 1 of 3 voters run, and 2 are needed" in jobs[0].problem


def test_one_that_has_just_come_up_is_given_the_time_to_be_heard(roll_out) -> None:  # type: ignore[no-untyped-def]
    boards = Late({1: "follower", 2: "leader", 3: "follower"}, told=told(2, 20, 0, 20))

    assert not problems(roll_out(boards, nodes=3))

    assert [node for node, _ in boards.restarted] == [1, 3, 2]


class Late(Boards):
    """After each restart the leader hears node 1 only when it was asked twice."""

    patience_s = 60.0

    def deploy(self, *args: Any) -> Deployed:
        self.asked = 0
        return super().deploy(*args)

    @property
    def told(self) -> Membership | None:
        self.asked += 1
        return told(2, 60_000 if self.asked < 3 else 20, 0, 20)

    @told.setter
    def told(self, told: Membership | None) -> None:
        self.asked = 3


def test_one_that_has_just_come_up_is_given_the_time_to_catch_up(roll_out) -> None:  # type: ignore[no-untyped-def]
    # given writes that go on, so that whoever was restarted lacks many entries
    boards = Behind({1: "follower", 2: "leader", 3: "follower"})

    assert not problems(roll_out(boards, nodes=3))

    # then no other one was restarted before it had them: nothing could have been committed
    assert [node for node, _ in boards.restarted] == [1, 3, 2]
    assert boards.lacked == [0, 0, 0]


def test_one_that_does_not_catch_up_holds_the_others_back(roll_out, monkeypatch) -> None:  # type: ignore[no-untyped-def]
    monkeypatch.setattr(order, "CATCH_UP_S", 0.0)
    boards = Behind({1: "follower", 2: "leader", 3: "follower"}, step=0)

    jobs = roll_out(boards, nodes=3)

    assert problems(jobs) == [2, 3] and [node for node, _ in boards.restarted] == [1]
    assert "without it 1 of 3 voters run and have caught up, and 2 are needed" in jobs[2].problem


class Behind(Boards):
    """A restarted node lacks 300 entries, and has `step` more each time that the leader is asked.

    lacked: how many another one lacked when a node was restarted.
    """

    def __init__(self, roles: dict[int, str], step: int = 100) -> None:
        self.missing = 0
        self.late = 0
        self.step = step
        self.lacked: list[int] = []
        super().__init__(roles)

    def deploy(self, port: str, config: dict[str, Any], *args: Any) -> Deployed:
        self.lacked.append(self.missing)
        self.missing, self.late = 300, config["id"]
        return super().deploy(port, config, *args)

    @property
    def told(self) -> Membership | None:
        self.missing = max(0, self.missing - self.step)
        known = told(2, 20, 0, 20).nodes
        nodes = {
            i: replace(k, match=900 - self.missing * (i == self.late)) for i, k in known.items()
        }
        return Membership(7, 2, nodes)

    @told.setter
    def told(self, told: Membership | None) -> None:
        pass


def test_one_that_goes_through_its_log_yet_gets_no_leadership(roll_out) -> None:  # type: ignore[no-untyped-def]
    boards = Applying({1: "follower", 2: "leader", 3: "follower"}, told=told(2, 20, 0, 20))

    assert not problems(roll_out(boards, nodes=3))

    assert [node for node, _ in boards.restarted] == [1, 3, 2]
    assert boards.asked == [0, 0, 0]


class Applying(Boards):
    """A restarted node is done with its log when it was asked thrice. asked: how often, in the end,
    it would have to be yet when another one was restarted."""

    left = 0

    def deploy(self, port: str, config: dict[str, Any], *args: Any) -> Deployed:
        self.asked = [*getattr(self, "asked", []), self.left]
        self.left, self.late = 3, config["id"]
        return super().deploy(port, config, *args)

    def applying(self, path: Path, nodes: Iterable[int], or_damaged: bool = False) -> set[int]:
        self.left = max(0, self.left - 1)
        return {self.late} if self.left else set()


def test_who_is_a_voter_the_cluster_knows_and_not_the_file(roll_out) -> None:  # type: ignore[no-untyped-def]
    roles = {3: "learner", 4: "standby", 5: "dead"}
    boards = Boards(dict.fromkeys(range(1, 6), "follower"), told=told(1, *[20] * 5, roles=roles))

    # two voters: none can be spared, and both have to be restarted
    assert not problems(roll_out(boards, nodes=5))


def test_one_that_has_not_come_up_is_not_counted_as_soon_as_that(roll_out) -> None:  # type: ignore[no-untyped-def]
    boards = Boards(
        {1: "follower", 2: "leader", 3: "follower"}, broken=(1,), told=told(2, 20, 0, 20)
    )

    assert problems(roll_out(boards, nodes=3)) == [1, 2, 3]
    assert boards.restarted == [(1, True)]


def test_new_nodes_of_the_file_found_no_second_cluster(roll_out, tmp_path: Path) -> None:  # type: ignore[no-untyped-def]
    # given a cluster of three that runs, and a file that was made larger by hand
    roles = {1: "leader", 2: "follower", 3: "follower"} | dict.fromkeys((4, 5, 6, 7), AT_REPL)
    boards = Boards(roles, told=told(1, 0, 20, 20))

    # when
    jobs = roll_out(boards, nodes=7)

    # then the four, which would be a majority of seven, wait to be added
    assert not problems(jobs)
    assert load(tmp_path / "cluster.toml").founders == []
    for node, config in boards.configs.items():
        assert config["nodes"][str(node)]["join"]
    assert [job.is_stranger for job in jobs] == [False] * 3 + [True] * 4
    assert [is_led for node, is_led in boards.restarted if node > 3] == [False] * 4


@pytest.mark.parametrize(("term", "founders"), [(3, []), (0, [1, 2, 3, 4, 5, 6, 7])])
def test_where_nobody_answers_by_network_new_boards_join_those_that_were_led(  # type: ignore[no-untyped-def]
    roll_out, tmp_path: Path, term: int, founders: list[int]
) -> None:
    # given three that run, and a fourth that isn't plugged in
    roles = {1: "leader", 2: "follower", 3: "follower"} | dict.fromkeys((5, 6, 7), AT_REPL)
    boards = Boards(roles, new=(5, 6, 7), term=term)

    roll_out(boards, nodes=7)

    assert load(tmp_path / "cluster.toml").founders == founders


def test_a_change_of_members_is_recorded(roll_out, tmp_path: Path) -> None:  # type: ignore[no-untyped-def]
    without = told(1, 0, 20, 20)
    del without.nodes[2]
    boards = Boards({1: "leader", 2: AT_REPL, 3: "follower"}, told=without)

    roll_out(boards, nodes=3)

    assert load(tmp_path / "cluster.toml").founders == []


def test_a_cluster_is_asked_by_network(tmp_path: Path) -> None:
    file = tmp_path / "cluster.toml"
    known = told(2, 20, 0, 9999).nodes.values()
    members = [replace(member, state="") if member.id == 2 else member for member in known]

    def leader(request: Request) -> list[Reply | bytes]:
        if request.kind == messages.STATUS:
            return [Reply(messages.OK, 3, b'{"commit": 900, "applied": 300}')]
        return [Reply(messages.OK, 3, members_answer(7, members))]

    with fake_cluster(file, silent, leader, silent):
        answer = quorum.members(file)
        assert answer and answer.leader == 2
        assert quorum.voters(answer) == quorum.Voters({1, 2}, 3)
        assert quorum.hand_over(file)
        assert quorum.applying(file, [2]) == {2}
    assert quorum.members(tmp_path / "other.toml") is None


def test_a_cluster_that_nobody_has_led_yet_has_no_members(tmp_path: Path) -> None:
    file = tmp_path / "cluster.toml"

    def founder(request: Request) -> list[Reply | bytes]:
        return [Reply(messages.OK, 0, members_answer(0, []))]

    with fake_cluster(file, founder):
        assert quorum.members(file) is None


def test_a_member_is_no_stranger_because_the_cluster_did_not_answer_before(roll_out, monkeypatch):
    # given a node that was added, and a cluster that only answers once it has the new key
    boards = Boards({1: "leader", 2: "follower", 3: "follower"}, new=(3,), term=2)
    deploy = boards.deploy

    def deploy_and_answer(*arguments):
        boards.told = told(1, 0, 20, 20)
        return deploy(*arguments)

    monkeypatch.setattr(boards, "deploy", deploy_and_answer)

    jobs = roll_out(boards, nodes=3, at_once=True)

    assert boards.configs[3]["nodes"]["3"]["join"]
    assert [job.is_stranger for job in jobs] == [False] * 3


@pytest.mark.parametrize("flag", ["--force", "--change-outputs", "--cut-runs"])
def test_each_flag_of_deploy_waives_only_its_own_check(tmp_path, monkeypatch, unlinked, flag):
    members = {1: Member(1, "auto", 7100, 7200, mac(1), "esp32_generic")}
    described, made = Cluster(tmp_path / "cluster.toml", "home", members), []
    write(described, wifi=Wifi("home", ""))
    monkeypatch.setattr(finding, "find", lambda *arguments, **options: [])
    monkeypatch.setattr(Rollout, "run", lambda self, *arguments: made.append(self) or [])

    assert run(described.path, "deploy", flag).exit_code == 0

    options = made[0]._options
    waived = options.force, options.change_outputs, options.cut_runs
    assert waived == (flag == "--force", flag == "--change-outputs", flag == "--cut-runs")
