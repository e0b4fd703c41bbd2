"""Every tool reports each type of problem alike. Run this module to update the manual's table."""

import asyncio
import json
import re
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from types import SimpleNamespace

import pytest

from host_tools.aio import AsyncClient
from host_tools.bridge.health import Health
from host_tools.bridge.topics import Topics
from host_tools.cli.commands import doctor
from host_tools.client import NotCommitted, operations
from host_tools.client.reports.status import Status, parsed
from host_tools.folders import MANUAL_FOLDER
from host_tools.ops.diagnosis import problems
from host_tools.ops.diagnosis.script_advice import adapted
from host_tools.raftlib import limits, messages
from host_tools.ui.web.owner import Owner
from tests.host_tools.cli.running import answers_status, run
from tests.host_tools.ops.test_verdict import HOLDS, members, record
from tests.support.processes.clusters import free_cluster

PAGE = MANUAL_FOLDER / "raftctl.md"
HEAD = "| Subject | Type | Sentence |\n|---|---|---|\n"
PUMP = {"jobs": {"pump": HOLDS}}
# By type: the fields of each node that isn't sound, or None if it sends no status
CASES = {
    "no_majority": {2: None, 3: None},
    "no_leader": {1: {"role": "follower"}},
    "slow": {1: None},
    "incomplete": {2: {"more": 1}},
    "no_member": {1: {"members": members(2, index=2)}},
    "app_failed": {2: {"app": "failed"}},
    "app_waiting": {2: {"app": "waiting"}},
    "no_sensor": {2: {"sensors": {"air": "starting"}}},
    "silent": {2: {"sensors": {"air": "silent"}}},
    "no_number": {2: {"sensors": {"air": "no_number"}}},
    "differs": {2: {"sensors": {"air": "differs"}}},
    "last_index": {1: {"last": limits.LAST_INDEX}},
    "unreachable": {2: None},
    "busy": {2: None},
    "damaged": {2: {"doubt": 7}},
    "empty": {2: {"empty": True}},
    "foreign": {1: {"foreign": [2]}, 2: {"leader": 0}},
    "overfull": {2: {"overfull": True, "room": 2048}},
    "full": {node: {"state": [8000, 8192]} for node in (1, 2, 3)},
    "lagging": {2: {"leader": 0}},
    "updating": {2: {"left_out": "app", "cause": "update"}},
    "disabled": {2: {"left_out": "app", "blamed": "app"}},
    "machine": {2: {"machines": [True, "", None]}},
    "inconsistent": {node: {"checksum": [5, node]} for node in (1, 2)},
    "diverged": {node: {"machines": [False, "", node]} for node in (1, 2)},
    "no_holder": {2: {"jobs": {"pump": ["done", 0, ""]}}},
    "overrun": {2: PUMP | {"troubles": [["pump", "overrun 26"]]}},
    "load_failed": {
        node: PUMP | {"troubles": [["pump", "lacks 26"], ["pump", "no_proof"]]} for node in (2, 3)
    },
    "blocked": {2: {"jobs": {"pump": ["running", 0, "the store is full", 0, 0]}}},
    "clock": {2: {"doubted": ["sntp", "owner", 900]}},
    "misfit": {2: {"settings": [True, "dose"]}},
    "failing": {2: {"failing": ["measure"]}},
    "ended": {2: {"ended": ["task poll"]}},
    "rolled_back": {1: {"deployed": "new"}, 2: {"deployed": "old", "gone_back": "new"}},
    "no_value": {2: {"uses": ["air"], "readings": ["air"]}},
    "no_time": {2: {"clock": None}, 3: {"clock": [86400, 0, "sntp"]}},
    **{
        type_: {2: PUMP | {"troubles": [["pump", type_]]}}
        for type_ in ("late", "unstable", "no_proof", "stuck")
    },
}
RECORDS = {type_: record(type_) for type_ in ("failed", "cut", "missed")}
RECORDS["overrun"] = record("cut")
RECORDS |= {type_: record("done", type_) for type_ in ("time", "setting", "overdue")}


def stage(monkeypatch, type_):
    """Replace the requests that every client makes."""
    case, store = CASES.get(type_, {2: PUMP}), {b"_jobs/pump": RECORDS.get(type_)}

    def status(node):
        answer = answers_status("follower" if node > 1 else "leader", 3, 1, facts=case.get(node))
        return json.loads(answer(SimpleNamespace(node=node, kind=messages.STATUS))[0].result)

    def statuses(asks, *_):
        yield from ()
        asks.short_statuses = {2: {"leader": 1}} if type_ == "busy" else {}
        return {node: status(node) for node in (1, 2, 3) if case.get(node, True)}

    def get(asks, key, *_):
        yield from ()
        return store.get(key)

    def keys(asks, prefix, *_):
        yield from ()
        return [key for key in store if key.startswith(prefix)]

    def members(asks):
        yield from ()
        raise NotCommitted("no reply")

    for steps in statuses, get, keys, members:
        monkeypatch.setattr(operations, steps.__name__, steps)
    monkeypatch.setattr(doctor.search.detect, "ask_all", lambda *how, **more: [])
    monkeypatch.setattr(doctor, "examine", lambda boards, report: [])


async def bridged(file):
    topics = Topics(SimpleNamespace(id="garden", discovery_prefix="homeassistant"))
    async with AsyncClient(file) as client:
        health = Health(client, topics, "presence")
        await health.update(parsed(await client.statuses()))
    return health.states[topics.health("text")].decode()


@pytest.mark.parametrize("type_", problems.PHRASES)
def test_no_remedy_for_a_script_needs_a_board(type_):
    statuses = {2: Status({"library": True})}
    remedy = adapted(problems.problem("node 2", type_, board=2), statuses).remedy

    assert not re.search(r"`(raftctl )?(logs|erase|up|deploy)\b|cluster.toml", remedy)


@pytest.mark.parametrize("type_", problems.PHRASES)
def test_all_tools_agree(tmp_path, monkeypatch, type_):
    file = free_cluster(tmp_path / "cluster.toml", 3).path
    stage(monkeypatch, type_)

    verdict = json.loads(run(file, "status", "--json").stdout)["health"]
    status, examined = run(file, "status"), run(file, "doctor", "--json", "--port", "any")
    with closing(Owner(file, lambda board: None, lambda: "")) as owner:
        viewed = {row[0]: row[1] for row in owner.reply("state", "", "")}

    subject, found = verdict["problems"][0]
    assert found == type_ and examined.exit_code == 1
    assert verdict["text"] == viewed["verdict"]["text"] == asyncio.run(bridged(file))
    assert status.stdout.startswith(verdict["text"])
    findings = json.loads(examined.stdout)["findings"]
    (remedy,) = [one["remedy"] for one in findings if one["where"] == subject]
    assert remedy and (remedy in status.output or type_ in ("unreachable", "no_leader"))
    if not subject.startswith(("node", "cluster", "the store")):
        assert remedy in run(file, "jobs").stdout


def test_the_view_shows_the_pin_that_has_stopped_a_job(tmp_path, monkeypatch):
    file = free_cluster(tmp_path / "cluster.toml", 3).path
    stage(monkeypatch, "overrun")

    with closing(Owner(file, lambda board: None, lambda: "")) as owner:
        (state,) = [row[2] for row in owner.reply("state", "", "") if row[1] == "pump"]

    assert (state["overrun_pin"], state["paused_s"]) == (26, None)


def test_a_page_waits_for_a_slow_reply_to_another(tmp_path, monkeypatch):
    file = free_cluster(tmp_path / "cluster.toml", 3).path
    stage(monkeypatch, "cut")
    statuses = operations.statuses
    monkeypatch.setattr("host_tools.ui.web.owner.READ_S", 0.02)
    monkeypatch.setattr(operations, "statuses", lambda *a: slowly(statuses(*a)))

    def slowly(steps):
        time.sleep(0.1)
        return (yield from steps)

    with (
        closing(Owner(file, lambda board: None, lambda: "")) as owner,
        ThreadPoolExecutor() as pool,
    ):
        replies = list(pool.map(lambda _: owner.reply("state", "", ""), range(2)))

    assert [rows[0][0] for rows in replies] == ["cluster"] * 2


def test_doctor_mentions_no_boards_when_it_checks_only_local_nodes(tmp_path, monkeypatch):
    file = free_cluster(tmp_path / "cluster.toml", 3).path
    stage(monkeypatch, "unstable")
    monkeypatch.setattr("host_tools.device.ports.found", list)

    examined = run(file, "doctor")

    assert examined.exit_code == 1 and "without it" not in examined.output


def current_page():
    rows = [
        f"| {subject} | `{type_}` | {problems.PHRASES[type_]} |\n"
        for subject, remedies in problems.TABLE.items()
        for type_ in remedies
    ]
    before, after = re.split(re.escape(HEAD) + r"(?:\|.*\n)*", PAGE.read_text("utf-8"))
    return before + HEAD + "".join(rows) + after


def test_the_manual_has_each_type_with_its_sentence():
    assert problems.REMEDIES.keys() == problems.PHRASES.keys()
    assert PAGE.read_text("utf-8") == current_page(), f"run `python -m {__name__}`"


if __name__ == "__main__":
    PAGE.write_text(current_page(), "utf-8")
