"""`raftctl jobs` and `time`, a computer's clock, and backups of schedules, with local nodes."""

import asyncio
import json
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from datetime import datetime
from zoneinfo import ZoneInfo

import pytest

from host_tools.aio import AsyncClient
from host_tools.client import Client, Refused, run_request
from host_tools.client.reports import schedules
from host_tools.config.cluster import on_free_ports
from host_tools.local import launcher
from host_tools.local.supervisor import Processes
from host_tools.ops.backup.salvage import replay
from raft.app.daytime import clock
from raft.app.schedules import ledger
from tests.support import waiting
from tests.support.clients.backups import raftctl, values_in
from tests.support.processes.clusters import INTERPRETERS, free_cluster
from tests.support.waiting import PATIENCE_S, until

pytestmark = pytest.mark.slow

APP = """
import asyncio
from raft import Node

node = Node.from_config()
settings = node.dict("settings")

@node.schedule("pump", at=lambda: settings.local("start", node.settings["start"]))
async def water(run):
    while settings.local("hold"):
        await run.sleep(0.05)

@node.exclusive("[fan]\\x1b")
async def fan(number):
    await asyncio.Event().wait()

node.run()
"""
# Stands in for the kernel, whose state a test can't choose.
KERNEL = """
import os
from host_tools.local.runtime import time_source
time_source._max_error_us = lambda: 500 if "synchronized" in os.listdir() else 16000000
"""
SUSPENDED = """
import os, time
from host_tools.local.runtime import time_source

class Wall:
    def time(self):
        return time.time() + 3600 * ("woken" in os.listdir())

time_source.time = Wall()
"""
A_BOARD = """
[[node]]
id = 9
mac = "02:00:00:00:00:09"
board = "esp32_generic"
host = "127.0.0.1"
port = {0.port}
client_port = {0.client_port}
"""
ZONE = "Asia/Kolkata"
START = int(time.time()) + 12 * 3600
RECORD = ledger.Record(None).encoded()


@contextmanager
def running(folder, apps, toml="", lines=None):
    """apps: the source for each node, or None. The last node runs under MicroPython."""
    cluster = free_cluster(folder / "cluster.toml", len(apps), 8, 128)
    start = datetime.fromtimestamp(START, ZoneInfo(ZONE)).time()
    with cluster.path.open("a") as file:
        file.write(f'{toml}[clock]\ntimezone = "{ZONE}"\n[app]\nname = "lock"\nstart = {start}\n')
    lines = [] if lines is None else lines
    with Processes(cluster, launcher.CPYTHON, lambda node, line: lines.append(line)) as processes:
        for node, source in enumerate(apps, 1):
            app = folder / f"app{node}.py"
            app.write_text(source or "")
            options = ["--interpreter", INTERPRETERS[-1]] * (node == len(apps))
            processes.start(node, options=options + ["--app", str(app)] * bool(source))
        with Client(cluster.path, PATIENCE_S) as client:
            client.put("ready", "")
            yield client


@pytest.fixture(scope="module")
def garden(tmp_path_factory):
    with running(tmp_path_factory.mktemp("garden"), [APP, None, APP]) as client:
        until(lambda: all(status.get("clock") for status in client.statuses([1, 3]).values()))
        until(lambda: jobs(client).get("pump", {}).get("next_utc"))
        yield client


@pytest.fixture(scope="module")
def plain(tmp_path_factory):
    with running(tmp_path_factory.mktemp("plain"), [None]) as client:
        yield client


def run(client, *words, **options):
    return raftctl(client.cluster.path, *words, "--timeout", PATIENCE_S, **options)


def jobs(client):
    return {job["name"]: job for job in json.loads(run(client, "jobs", "--json").stdout)}


def stored_clock(client):
    return clock.unpacked(client.get(clock.KEY))


def test_local_nodes_have_this_computers_time(garden):
    boards = json.loads(run(garden, "time", "--json").stdout)["boards"]

    assert list(boards) == ["1", "3"]
    assert all(b["source"] == "computer" and abs(b["ahead_s"]) < 10 for b in boards.values())
    assert " IST " in run(garden, "time").stdout


def test_jobs_are_listed_with_their_holders_and_next_runs(garden):
    until(lambda: all(job["holder"] in (1, 3) for job in jobs(garden).values()))
    fan, pump = jobs(garden).values()
    table = run(garden, "jobs").stdout

    assert (fan["is_schedule"], pump["is_schedule"], pump["next_utc"]) == (False, True, START)
    assert abs(time.time() + pump["next_in_s"] - START) < PATIENCE_S
    assert "[fan]\ufffd" in table
    assert f"{datetime.fromtimestamp(START, ZoneInfo(ZONE)):%H:%M:%S} IST" in table


def test_a_run_starts_on_request_but_not_during_another(garden):
    garden.put("settings/hold", "true")

    assert "Run 1 of pump has started" in run(garden, "jobs", "--run", "pump", "--wait", 60).stdout
    assert "run 1 hasn't ended" in run(garden, "jobs", "--run", "pump", status=2).stderr
    assert "no schedule is called" in run(garden, "jobs", "--run", "pmup", status=2).stderr
    garden.delete("settings/hold")
    until(lambda: jobs(garden)["pump"]["result"] == "done")
    assert jobs(garden)["pump"].items() >= {"runs": 1, "next_utc": START}.items()


def test_a_run_is_put_on_a_board_stopped_paused_and_listed(garden):
    garden.put("settings/hold", "true")
    assert "on board 3" in run(garden, "jobs", "--run", "pump", "--on", 3, "--wait", 60).stdout
    assert "is stopped" in run(garden, "jobs", "--stop", "pump").stdout
    garden.delete("settings/hold")
    run(garden, "jobs", "--pause", "pump", "--for", "1d12h")

    assert "paused" in run(garden, "jobs", "--run", "pump", status=2).stderr
    assert "paused for at least another 1d1" in run(garden, "jobs").stdout
    until(lambda: "paused for up to another 1d1" in run(garden, "status").stdout)
    until(lambda: "stopped on request" in run(garden, "jobs", "pump").stdout)
    assert json.loads(run(garden, "jobs", "pump", "--json").stdout)[0]["board"] == 3
    assert "\0" not in run(garden, "get", "--prefix", "_runs/").stdout

    async def unpause():
        async with AsyncClient(garden.cluster.path, PATIENCE_S) as client:
            return await client.unpause_job("pump"), await client.job_history("pump")

    was_paused, runs = asyncio.run(unpause())
    assert was_paused and runs[0].result == "stopped"


@pytest.mark.parametrize(
    "words, reason",
    [
        ("--run pump --on 2", "doesn't have the job"),
        ("--stop [fan]\x1b", "is an exclusive job"),
        ("pmup", "no schedule is called"),
        ("--pause pump --for 2", "with a unit"),
        ("--stop pump --on 1", "needs --run"),
        ("pump --stop pump", "only one"),
    ],
)
def test_a_command_that_makes_no_sense_is_refused(garden, words, reason):
    refusal = run(garden, "jobs", *words.split(), status=2).stderr

    assert reason in refusal and "\x1b" not in refusal


def test_a_bad_setting_is_shown(garden):
    garden.put("settings/start", "25:00")
    until(lambda: "a setting is invalid (at='25:00'" in run(garden, "jobs").stdout)
    garden.delete("settings/start")
    until(lambda: jobs(garden)["pump"]["next_utc"] == START)


def test_backups_have_the_timing_of_schedules_and_the_values_of_users(garden):
    garden.put("_jobs/mine", "[1, 2]")
    saved = values_in(run(garden, "export", "_").stdout_bytes)
    flash = launcher.state_folder(garden.cluster, garden.leader) / launcher.FLASH_FILE
    old = {"_jobs/pump": RECORD.decode(), "_jobs/gone": RECORD.decode(), "_jobs/new": "x"}
    file = json.dumps({"raftctl_export": 2, "prefix": "_", "locks": [], "keys": old})

    backed_up = [b"_jobs/mine", b"_jobs/pump", b"_last/pump"]
    assert sorted(saved) == backed_up and saved[b"_jobs/mine"] == b"[1, 2]"
    salvaged = replay.salvage(flash.read_bytes()).contents.entries
    assert sorted(key for key in salvaged if key.startswith(b"_")) == backed_up
    assert (
        "2 added, 0 changed, 1 deleted" in run(garden, "import", "-", "--prune", stdin=file).stdout
    )
    kept = "_clock", "_hold/[fan]\x1b", "_hold/pump", "_jobs/gone", "_jobs/new", "_jobs/pump"
    assert garden.keys("_") == [*kept, "_last/pump", *garden.keys("_runs/")]
    garden.delete("_jobs/gone")
    assert "rename" in run(garden, "import", "-", stdin=b'{"_clock": "x"}', status=2).stderr


@pytest.mark.quick
def test_a_request_that_no_board_takes_is_withdrawn(plain):
    plain.put("_jobs/pump", RECORD)

    assert "withdrawn" in run(plain, "jobs", "--run", "pump", "--wait", "1", status=3).stderr
    assert plain.get("_jobs/pump") == RECORD


def test_a_request_that_a_new_holder_drops_is_made_again(plain):
    plain.put("_jobs/pump", RECORD)
    before, asked = schedules.record(RECORD), schedules.requesting(RECORD)
    started = schedules.record(RECORD)
    started.number, started.result, started.board = before.number + 1, "running", 1
    with ThreadPoolExecutor() as pool, Client(plain.cluster.path) as client:
        request = pool.submit(run_request.start, client, "pump", 60)
        waiting.until(lambda: plain.cas("_jobs/pump", asked, RECORD))
        waiting.until(lambda: plain.cas("_jobs/pump", asked, started.encoded()))

        assert request.result().number == before.number + 1


def test_a_schedule_that_no_status_lists_is_found_by_its_lock(plain):
    plain.put("_jobs/bed", RECORD)
    assert "job bed: no board reports it" in run(plain, "jobs").stdout

    plain.lock("bed", "1-123456", 600)
    assert jobs(plain)["bed"]["holder"] == 1


def test_a_computer_without_an_app_publishes_only_on_request(plain):
    assert "no board that answers keeps" in run(plain, "time", "--set", status=2).stderr
    assert plain.get(clock.KEY) is None

    plain.put(clock.KEY, clock.packed(clock.ASKED, 0, 0, ""))
    until(lambda: stored_clock(plain)[0] == clock.CONFIRMED)
    assert abs(stored_clock(plain)[1] - time.time()) < PATIENCE_S

    old = int(time.time()) - 7 * 3600
    plain.put(clock.KEY, clock.packed(clock.CONFIRMED, old, old, "sntp"))
    until(lambda: stored_clock(plain) == [clock.CONFIRMED, 0, 0, ""])


def test_the_time_is_set_again_after_the_computer_has_slept(tmp_path):
    with running(tmp_path, [SUSPENDED + APP]) as client:
        until(lambda: client.statuses()[1].get("clock"))
        (launcher.state_folder(client.cluster, 1) / "woken").touch()

        until(lambda: client.statuses()[1]["clock"][0] > time.time() + 3500)


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux reports an unsynchronized clock")
def test_among_boards_only_raftctl_shares_an_unsynchronized_clock(tmp_path):
    lines, board = [], A_BOARD.format(on_free_ports(tmp_path, 1).nodes[1])
    with running(tmp_path, [KERNEL + APP], board, lines) as client:
        until(lambda: any("clock_withheld" in line for line in lines))
        assert (
            "unknown on board 1: run `raftctl time --set`" in run(client, "time", status=1).stderr
        )

        boards = json.loads(run(client, "time", "--set", "--json").stdout)["boards"]
        assert boards["1"]["source"] == "raftctl" and boards["9"] is None

        # Once it is synchronized, it refreshes a time that is hours old.
        (launcher.state_folder(client.cluster, 1) / "synchronized").touch()
        old = int(time.time()) - 7 * 3600
        client.put(clock.KEY, clock.packed(clock.CONFIRMED, old, old, "sntp"))
        until(lambda: client.statuses([1])[1]["clock"][2] == "computer")


def test_a_computer_among_boards_takes_no_lock_that_has_an_output(tmp_path):
    more = """
node.output(26, lock="pump")
node.output(27, lock="valve")

@node.exclusive("beds")
async def beds(number):
    async with node.lock("valve"):
        pass

node.schedule("lawn", every_s=60)(beds)
node.exclusive("".join(reversed("degdeh")))(beds)  # Its name is computed.
"""
    source = APP.replace("node.run()", more + "node.run()")
    board = on_free_ports(tmp_path / "unused.toml", 1).nodes[1]
    with running(tmp_path, [source], A_BOARD.format(board)) as client:

        def states():
            return [job[:3] for job in client.statuses([1])[1].get("jobs", {}).values()]

        until(lambda: ["running", 0, ""] in states())  # its job without an output

        assert ["declined", 0, "this computer has no real pins"] in states()
        assert client.get("pump") is None
        client.put("_jobs/pump", RECORD)
        with pytest.raises(Refused, match="without real pins"):
            client.run_job("pump", on=1)
        until(lambda: client.statuses([1])[1]["jobs"]["hedged"][0] == "declined")
        assert client.get("beds") is client.get("lawn") is None
