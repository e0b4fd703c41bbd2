"""Which changes of guarded outputs a rollout refuses."""

from dataclasses import replace

import pytest

from host_tools.client import Client
from host_tools.client.reports.status import Status
from host_tools.config.cluster import Cluster, Member
from host_tools.config.secrets_file import Secrets, Wifi
from host_tools.ops import ota
from host_tools.ops.deploy.checks import output_survey
from host_tools.ops.deploy.checks.output_changes import Board, dangers, warnings
from host_tools.ops.deploy.outcome import DeployError
from host_tools.ops.deploy.rollout import Rollout
from host_tools.ops.deploy.route import Options
from host_tools.ops.membership import quorum
from host_tools.toolchain import symbols
from host_tools.toolchain.analysis.description import Output
from tests.support.clients.fake import fake_cluster, leads
from tests.support.processes.clusters import KEYS

PUMP, RENAMED, FAN = (26, "pump", 0), (26, "pump-lock", 0), (27, "fan", 0)


def board(id, old, new, **more):
    return Board(id, *(frozenset(map(Output._make, rows)) for rows in (old, new)), **more)


@pytest.mark.parametrize(
    "old, new, words",
    [
        ([PUMP], [RENAMED], "lock changes"),
        ([PUMP], [FAN], "lock changes"),
        ([PUMP], [(None, "pump-lock", 0)], "lock changes"),
        ([PUMP, FAN], [(26, "fan", 0), (27, "pump", 0)], "lock changes"),
        ([PUMP], [(26, "pump", 1)], "safe level of pin 26"),
        ([(2, "pump", 0)], [], "without a guard"),
    ],
)
def test_unsafe_changes(old, new, words):
    assert words in next(dangers([board(id, old, new, unguarded={2}) for id in (1, 2)]))


@pytest.mark.parametrize(
    "old, new, words",
    [
        ([PUMP], [PUMP, FAN], ""),
        ([], [RENAMED], ""),
        ([PUMP], [], "pin 26 is no longer guarded"),
        ([PUMP], [(25, "pump", 1), FAN], "pin 26 is no longer guarded"),
        ([PUMP], [(26, None, None)], "computes"),
    ],
)
def test_other_changes_get_a_warning_at_most(old, new, words):
    boards = [board(id, old, new) for id in (1, 2)]

    assert not list(dangers(boards))
    assert [words in line for line in warnings(boards[0])] == [True] * bool(words)


def test_a_board_that_is_left_out_counts_and_the_last_one_may_follow():
    assert list(dangers([board(1, [], [RENAMED]), board(2, [PUMP], [RENAMED], is_target=False)]))
    assert not list(dangers([board(1, [RENAMED], [RENAMED]), board(2, [PUMP], [RENAMED])]))


@pytest.mark.parametrize("source", ["status", "record", "held lock"])
def test_a_renamed_lock_stops_even_a_forced_rollout(tmp_path, monkeypatch, source):
    (tmp_path / "apps").mkdir()
    (tmp_path / "apps" / "pump.py").write_text("node.output(26, 'pump-lock')\n")
    status = {"deployed": "old"} | ({"outputs": [PUMP]} if source == "status" else {})
    if source == "record":
        symbols.save(tmp_path, 2, "old", symbols.Symbols({}, []), outputs=[PUMP])
    started = []
    monkeypatch.setattr(quorum, "ASK_S", 20)
    monkeypatch.setattr(output_survey, "_statuses", lambda described, members: {2: Status(status)})
    monkeypatch.setattr(Rollout, "_run_nodes", lambda *args: started.append(True) or [])
    nodes = {i: Member(i, "auto", 1, 2, f"02:00:00:00:00:0{i}", "esp32_generic") for i in (1, 2)}
    with fake_cluster(tmp_path / "cluster.toml", leads(1)) as fake, Client(fake.file, 20) as client:
        if source == "held lock":
            client.lock("pump", "2-123456789", 600)
        described = Cluster(fake.file, "home", nodes, app={"name": "pump"})
        secrets = Secrets(KEYS, Wifi("home", ""))

        jobs = Rollout(described, secrets, Options(force=True, at_once=True), print).run(nodes, [])

        assert ['from "pump" to "pump-lock"' in job.problem for job in jobs] == [True, True]
        assert not started
        Rollout(described, secrets, Options(change_outputs=True), print).run(nodes, [])
        assert started


@pytest.mark.parametrize(
    "mark, levels, words",
    [
        ("stale", [26 | 128], "from 1 to 0"),
        ("stale", [26], ""),
        ("stale", [], ""),
        ("now", [], ""),
    ],
)
def test_a_board_without_its_app_is_checked_by_its_recorded_levels(tmp_path, mark, levels, words):
    (tmp_path / "apps").mkdir()
    (tmp_path / "apps" / "pump.py").write_text("node.output(26, 'pump')\n")
    symbols.save(tmp_path, 1, mark, symbols.Symbols({}, []), outputs=[PUMP])
    nodes = {1: Member(1, "auto", 1, 2, "02:00:00:00:00:01", "esp32_generic")}
    described = Cluster(tmp_path / "cluster.toml", "home", nodes, app={"name": "pump"})
    reached = ota.Reached(Status({"deployed": "now", "left_out": "app"}), described, ())

    def check(is_allowed):
        rollout = Rollout(
            described, Secrets(KEYS, None), Options(force=True, change_outputs=is_allowed), print
        )
        rollout._network.check_levels(replace(rollout._job(1, {}), reached=reached), levels)

    if words:
        with pytest.raises(DeployError, match=words):
            check(False)
    check(bool(words))


@pytest.mark.parametrize(
    "options, status, is_named",
    [
        ("max_on_s=9", {"outputs": [PUMP]}, True),
        ("max_on_s=9", {}, False),  # a busy board
        ("max_on_s=9", {"outputs": [PUMP], "stops": [26]}, False),
        ("max_on_s=9, stop_on_overrun=False", {"outputs": [PUMP]}, False),
        ("min_off_s=9", {"outputs": [PUMP]}, False),
    ],
)
def test_an_output_that_newly_stops_its_job_is_named_first(
    tmp_path, monkeypatch, options, status, is_named
):
    (tmp_path / "apps").mkdir()
    (tmp_path / "apps" / "pump.py").write_text(f"node.output(26, 'pump', {options})\n")
    told = []
    monkeypatch.setattr(output_survey, "_statuses", lambda described, members: {1: Status(status)})
    monkeypatch.setattr(output_survey, "_holders", lambda described: {})
    monkeypatch.setattr(Rollout, "_run_nodes", lambda *args: told.append("rollout") or [])
    nodes = {1: Member(1, "auto", 1, 2, "02:00:00:00:00:01", "esp32_generic")}
    described = Cluster(tmp_path / "cluster.toml", "home", nodes, app={"name": "pump"})

    Rollout(
        described, Secrets(KEYS, None), Options(force=True, at_once=True), print, told.append
    ).run(nodes, [])

    named = ["pin 26" in line and "stop_on_overrun=False" in line for line in told[:-1]]
    assert named == [True] * is_named and told[-1] == "rollout"
