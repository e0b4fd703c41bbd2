"""`raftctl` and its exit codes."""

import json
import re
from pathlib import Path

import pytest

from host_tools.cli.group import COMMANDS
from host_tools.config.cluster import Cluster, Member, load
from host_tools.raftlib import FIRMWARE, Store
from raft.version import VERSION
from tests.host_tools.cli.running import LONG, answers_status, run
from tests.support.clients.client_time import client_time  # noqa: F401
from tests.support.clients.fake import Behaviour, fake_cluster, follows, leads, silent

OK, NEGATIVE, NOT_POSSIBLE, NOT_COMMITTED, UNKNOWN = range(5)
SHORT = ("--timeout", "0.3")


@pytest.fixture
def file(tmp_path: Path) -> Path:
    return tmp_path / "cluster.toml"


def is_one_line(text: str) -> bool:
    return text.startswith("Error: ") and text.count("\n") == 1


@pytest.mark.parametrize(
    ("first", "second", "is_told"), [([1], [1], False), ([2, 1], [2, 1], True), ([2, 1], [1], True)]
)
def test_status_tells_that_keys_are_being_changed(
    file: Path, first: list[int], second: list[int], is_told: bool
) -> None:
    nodes = [
        answers_status("leader", 3, 1, facts={"keys": keys}) for keys in (first, second, second)
    ]
    with fake_cluster(file, *nodes):
        assert ("`raftctl key show`" in run(file, "status", *LONG).stdout) == is_told


def test_values_are_stored_shown_compared_and_removed(file: Path) -> None:
    with fake_cluster(file, leads(1)):
        assert run(file, "put", "color", "blue", *LONG).exit_code == OK
        assert run(file, "get", "color", *LONG).stdout == "blue\n"
        assert run(file, "cas", "color", "blue", "red", *LONG).exit_code == OK
        assert run(file, "cas", "color", "blue", "green", *LONG).exit_code == NEGATIVE
        assert run(file, "cas", "--absent", "color", "x", *LONG).exit_code == NEGATIVE
        assert run(file, "cas", "--absent", "size", "5", *LONG).exit_code == OK
        assert run(file, "keys", *LONG).stdout == "color\nsize\n"
        assert run(file, "keys", "s", "--json", *LONG).stdout == '["size"]\n'
        assert run(file, "delete", "color", *LONG).exit_code == OK


def test_what_is_not_there_is_an_answer_in_the_negative(file: Path) -> None:
    with fake_cluster(file, leads(1)):
        for command in ("get", "delete"):
            result = run(file, command, "nothing", *LONG)

            assert (result.exit_code, result.stdout) == (NEGATIVE, "")
            assert result.stderr == "no such key: nothing\n"
        result = run(file, "get", "nothing", "--json", *LONG)
        assert result.exit_code == NEGATIVE
        assert json.loads(result.stdout) == {"key": "nothing", "value": None, "base64": None}


def test_any_bytes_go_in_by_stdin_and_out_by_json(file: Path) -> None:
    with fake_cluster(file, leads(1)):
        assert run(file, "put", "raw", "-", *LONG, stdin=b"\xff\x00\n").exit_code == OK

        shown = json.loads(run(file, "get", "raw", "--json", *LONG).stdout)

        assert shown == {"key": "raw", "value": None, "base64": "/wAK"}


def test_values_and_keys_may_begin_with_a_minus(file: Path) -> None:
    with fake_cluster(file, leads(1)):
        for arguments in (
            ("put", "cold", "-5", *LONG),
            ("put", *LONG, "cold", "-half"),  # which is no -h
            ("put", "cold", "--timeout=20", "-5"),
            ("cas", "cold", "-5", "-1.5e3", *LONG),
            ("cas", "-key", "--absent", *LONG, "--fast"),
            ("put", "cold", *LONG, "--", "--timeout"),
        ):
            assert run(file, *arguments).exit_code == OK, arguments
        assert run(file, "get", "cold", *LONG).stdout == "--timeout\n"
        assert run(file, "get", "-key", *LONG).stdout == "--fast\n"
        assert run(file, "keys", "-k", *LONG).stdout == "-key\n"
        assert run(file, "delete", "-key", *LONG).exit_code == OK
        # nor does it matter what the command calls them
        assert run(file, "put", "cold", "value", *LONG).exit_code == OK
        assert run(file, "get", "cold", *LONG).stdout == "value\n"
        too_many = run(file, "put", "cold", "5", "--timoeut", "3")
        assert too_many.exit_code == NOT_POSSIBLE and "--timoeut" in too_many.stderr


def test_the_version_is_that_of_the_project() -> None:
    packages = [FIRMWARE / name for name in ("package.json", "client.json")]

    assert run(None, "--version").stdout == f"raftctl {VERSION}\n"
    assert {json.loads(file.read_text("utf-8"))["version"] for file in packages} == {VERSION}


def test_a_variable_stands_in_place_of_the_option(
    file: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("RAFTCTL_CLUSTER", str(file))
    assert run(None, "init", "--desk", "--nodes", "5").exit_code == OK
    assert len(load(file).nodes) == 5

    other = run(file.with_name("other.toml"), "status")

    assert "other.toml does not exist" in other.stderr


@pytest.mark.parametrize(
    "arguments",
    [("put", "k", "v"), ("get", "k"), ("delete", "k"), ("cas", "k", "a", "b"), ("keys",)],
)
def test_no_answer_is_no_success(file: Path, arguments: tuple[str, ...]) -> None:
    with fake_cluster(file, follows(0), silent, silent):
        result = run(file, *arguments, *SHORT)

    assert (result.exit_code, result.stdout) == (NOT_COMMITTED, "")
    assert is_one_line(result.stderr)


def test_a_command_without_an_answer_is_neither_success_nor_failure(file: Path) -> None:
    leader = leads(1, lambda request, reply: [] if request.is_command else [reply])
    with fake_cluster(file, leader):
        result = run(file, "put", "k", "v", *SHORT)

    assert (result.exit_code, result.stdout) == (UNKNOWN, "")
    assert is_one_line(result.stderr)


@pytest.mark.parametrize(
    "arguments",
    [
        ("put", "k" * 65, "v"),
        ("put", "k", "v" * 1025),
        ("cas", "k", "too few"),
        ("cas", "k", "--absent", "too", "many"),
        ("get", "k", "--timeout", "0"),
        ("node", "--id", "9"),
        ("node", "--id", "1", "--interpreter", "perl"),
        ("unheard-of",),
    ],
)
def test_what_can_not_be_done_is_told_apart(file: Path, arguments: tuple[str, ...]) -> None:
    with fake_cluster(file, leads(1)):
        result = run(file, *arguments)

    assert (result.exit_code, result.stdout) == (NOT_POSSIBLE, "")
    assert result.stderr.splitlines()[-1].startswith("Error: ")


@pytest.mark.parametrize("arguments", [("status",), ("get", "k"), ("node", "--id", "1")])
def test_without_a_file_there_is_no_cluster(file: Path, arguments: tuple[str, ...]) -> None:
    result = run(file, *arguments)

    assert result.exit_code == NOT_POSSIBLE
    assert is_one_line(result.stderr) and "raftctl init" in result.stderr


def test_a_node_that_is_a_board_does_not_run_here(file: Path) -> None:
    nodes = {1: Member(1, "auto", 7100, 7200, "24:0a:c4:00:00:01", "esp32_generic")}
    file.write_text(Cluster(file, "demo", nodes).to_toml(), encoding="utf-8")

    result = run(file, "node", "--id", "1")

    assert result.exit_code == NOT_POSSIBLE
    assert result.stderr == (
        "Error: node 1 is the board 24:0a:c4:00:00:01, and not on this machine: `raftctl up 1` "
        "starts it, and `raftctl view --desk` imitates all boards here\n"
    )


def test_status_shows_each_node_and_those_that_are_missing(file: Path) -> None:
    leader, follower = answers_status("leader", 3, 1), answers_status("follower", 3, 1)
    with fake_cluster(file, leader, follower, silent):
        result = run(file, "status", *SHORT)
        shown = json.loads(run(file, "status", "--json", *SHORT).stdout)

    assert result.exit_code == OK
    verdict, _, first, second, third = result.stdout.splitlines()
    assert verdict == "Not healthy: node 3 doesn't answer. The cluster survives no more failures."
    assert " ".join(first.split()) == "1 leader 3 1 5 5 6 25% 1m05s CPython 3.11.7 -"
    assert second.split()[1] == "follower"
    assert third.split() == ["3", "unreachable"]
    assert "\x1b" not in result.stdout
    assert shown["leader"] == 1
    assert shown["nodes"]["1"]["term"] == 3
    assert shown["nodes"]["3"] is None


def test_status_flash_shows_how_full_and_how_worn_each_flash_is(file: Path) -> None:
    with fake_cluster(file, answers_status("leader", 3, 1), silent, answers_status("x", 3, 1)):
        result = run(file, "status", "--flash", *SHORT)
        shown = json.loads(run(file, "status", "--flash", "--json", *SHORT).stdout)

    assert result.exit_code == OK
    head, first, second, _ = result.stdout.splitlines()
    assert " ".join(head.split()) == (
        "node sectors left out snapshot size erases written entries/erase years"
    )
    assert " ".join(first.split()) == "1 10/40 2 4 3.0 KB 20 64.0 KB 25.0 0.4"
    assert second.split() == ["2", "unreachable"]
    assert max(len(line) for line in result.stdout.splitlines()) <= 80
    assert shown["leader"] == 1
    assert shown["nodes"]["2"] is None
    years = shown["nodes"]["1"].pop("years_left")
    # 20 erases of 40 sectors in 65 s; each has had ten already
    assert years == pytest.approx((100_000 - 10) * 2 * 65 / (365.25 * 86_400))
    assert shown["nodes"]["1"] == {
        "sectors": 40, "used": 10, "left_out": 2, "snapshot_index": 4, "snapshot_bytes": 3072,
        "erases": 20, "bytes_programmed": 65536, "entries_per_erase": 25.0,
    }  # fmt: skip


@pytest.mark.parametrize("flash", [(), ("--flash",)])
def test_status_tells_why_a_learner_has_no_vote(file: Path, flash: tuple[str, ...]) -> None:
    five = {"index": 1, "voters": [1, 2, 3, 4, 5], "standby": [], "learners": [], "dead": []}
    leader = answers_status("leader", 3, 1, members=five)
    learner = answers_status("learner", 3, 1, Store.ALL)
    with fake_cluster(file, leader, answers_status("learner", 3, 1, 77), learner, leader, leader):
        result = run(file, "status", *flash, *SHORT)

    assert result.exit_code == OK
    *_, two, three = result.stdout.splitlines()
    assert two.startswith(
        "node 2 has no vote: it is new or its flash was damaged: it needs entries"
    )
    assert " up to 77; " in two
    assert three.startswith("node 3 has no vote: its flash was wiped, replaced or damaged")
    assert flash or [line.split()[1] for line in result.stdout.splitlines()[2:5]] == (
        ["leader", "learner", "learner"]
    )


@pytest.mark.parametrize(
    ("behaviours", "message"),
    [
        (
            (answers_status("leader", 3, 1), answers_status("learner", 3, 1, 7), silent),
            "1 of 3 voters answer and can vote, 2 are needed (the log of node 2 is damaged or "
            "wiped): start node 3, or",
        ),
        (
            (silent, silent, silent),
            "no node answers: check that nodes run where cluster.toml says, with the key of ",
        ),
        ((answers_status("leader", 3, 1), silent, silent), "1 of 3 voters answer"),
        ((answers_status("follower", 3, 0),) * 3, "no leader"),
        # the leader of an older term is one no more
        ((answers_status("leader", 3, 1), answers_status("candidate", 4, 0)), "no leader"),
    ],
)
def test_status_fails_without_a_leader_and_a_majority(
    file: Path, behaviours: tuple[Behaviour, ...], message: str
) -> None:
    with fake_cluster(file, *behaviours):
        result = run(file, "status", *SHORT)

    assert result.exit_code == NOT_COMMITTED
    assert is_one_line(result.stderr) and message in result.stderr
    assert "node" in result.stdout


def test_status_tells_how_often_nodes_have_failed(file: Path) -> None:
    leader = answers_status("leader", 3, 1, facts={"restarts": 0, "failures": 0})
    follower = answers_status("follower", 3, 1, facts={"restarts": 2, "failures": 1})
    with fake_cluster(file, leader, follower, answers_status("follower", 3, 1)):
        result = run(file, "status", *SHORT)

    assert result.stdout.splitlines()[5:] == [
        "node 2: it has failed and restarted 2 times and background tasks have failed once "
        "since power-on"
    ]
    assert result.exit_code == 0


def test_status_names_the_task_that_resets_or_blocks_a_board(file):
    left_out = {"blamed": "publish", "cause": "watchdog", "left_out": "task", "retry_s": 40}
    nodes = [
        answers_status("leader", 3, 1, facts={"blocked": "quick", "blocked_ms": 120}),
        answers_status("follower", 3, 1, facts=left_out),
        answers_status("follower", 3, 1, facts={"blocked": "measure", "blocked_ms": 750}),
    ]
    with fake_cluster(file, *nodes):
        result = run(file, "status", *SHORT)

    remedy = "run calls that block with `await node.in_thread(function, ...)`, and let loops await"
    assert result.stdout.splitlines()[5:] == [
        "node 2: the app's task publish has blocked the node until the watchdog reset the board; "
        f"the task is disabled, and tried again in 40 s: {remedy}",
        f"node 3: the app's task measure has blocked the node for 750 ms: {remedy}",
    ]


def test_status_tells_why_nodes_have_refused_datagrams(file: Path) -> None:
    some = {"forged": 60, "repeated": 30, "strangers": 9, "limited": 0}
    leader = answers_status("leader", 3, 1, facts={"udp": some})
    follower = answers_status("follower", 3, 1, facts={"udp": {**some, "limited": 1}})
    with fake_cluster(file, leader, follower, answers_status("follower", 3, 1)):
        result = run(file, "status", *SHORT)

    assert result.stdout.splitlines()[5:] == [
        "node 2 has refused datagrams since its start: 60 forged, or with another key, "
        "30 duplicated or replayed, 9 from unknown nodes and clients, "
        "1 over a credential's rate limit"
    ]
    assert result.exit_code == 0


def test_status_tells_members_apart_and_names_those_that_are_unheard_of(file: Path) -> None:
    members = {"index": 9, "voters": [1, 2], "standby": [3], "learners": [4], "dead": [5]}
    leader = answers_status("leader", 3, 1, silent={2: 720_000}, members=members)
    others = [answers_status("learner", 3, 1) for _ in (3, 4, 5)]
    with fake_cluster(file, leader, silent, *others, answers_status("out", 3, 0)):
        result = run(file, "status", *SHORT)

    table = [line.split()[:2] for line in result.stdout.splitlines()[2:8]]
    assert table == [
        ["1", "leader"], ["2", "unreachable"], ["3", "standby"], ["4", "learner"], ["5", "dead"],
        ["6", "out"],
    ]  # fmt: skip
    stranger, unheard = result.stdout.splitlines()[8:]
    assert unheard.startswith("node 2, a voter, has been silent for 12m00s: start it, or `raftctl ")
    assert stranger.startswith("node 6 is no member: `raftctl add 6`")
    assert "1 of 2 voters answer" in result.stderr


def test_init_writes_a_file_that_works_and_overwrites_none(file: Path) -> None:
    assert run(file, "init", "--desk", "--nodes", "5").exit_code == OK
    assert len(load(file).nodes) == 5

    refused = run(file, "init", "--desk")

    assert refused.exit_code == NOT_POSSIBLE
    assert "--force" in refused.stderr
    assert len(load(file).nodes) == 5
    assert run(file, "init", "--desk", "--force").exit_code == OK
    assert len(load(file).nodes) == 3


@pytest.mark.parametrize("command", [None, *COMMANDS])
def test_help_fits_a_terminal_of_80_columns(command: str | None) -> None:
    result = run(None, *([command] if command else []), "--help")

    assert result.exit_code == OK
    assert max(len(line) for line in result.stdout.splitlines()) <= 80
    assert not result.stdout.replace("[ARGS]...", "").count("...")  # no sentence is cut short


def test_help_lists_each_command_once() -> None:
    listed = re.findall(r"^  ([a-z]+) +\S.*\.$", run(None, "--help").stdout, re.MULTILINE)

    assert listed == list(COMMANDS)


def test_help_tells_the_exit_codes() -> None:
    text = run(None, "--help").stdout

    for code in (OK, NEGATIVE, NOT_POSSIBLE, NOT_COMMITTED, UNKNOWN):
        assert f"\n    {code}  " in text
