"""Boards without a cable: `logs`, `monitor`, `doctor`, and a deployment that watches the jobs."""

import json
import sys

import pytest

from host_tools.cli.options import NEGATIVE, NOT_COMMITTED, NOT_POSSIBLE
from host_tools.client import Client
from host_tools.client.reports.overview import leader_of
from tests.boards.board import several
from tests.boards.several_boards import Desk
from tests.support.processes.node_process import Process
from tests.support.waiting import until

pytestmark = pytest.mark.slow

APP = """\
import asyncio
import os
import time
from raft import Node

node = Node.from_config()
orders = node.dict("orders")

@node.task
async def talk():
    while True:
        order = orders.local(str(node.id))
        if order == "raise":
            raise ValueError("unplugged \\x1b[2J")
        if order == "flood":
            for i in range(20):
                print("flood", time.ticks_ms(), i)
        else:
            print("hello", "\\x1b]0;title\\x07", len(os.listdir()), sep="-", end=" ")
            print("from", node.id)
        await asyncio.sleep(0.015 if order == "flood" else 0.5)

@node.leader_only
async def lead():
    open("led.txt", "w").close()
    need("for_leaders")

@node.exclusive("job")
async def hold(number):
    need("for_holders")
    await asyncio.sleep(3600)

def need(setting):
    if orders.local("armed"):  # A dry run has an empty store, so only boards get here.
        node.settings[setting]

node.run()
"""
RAISE_LINE = 14


def configure(desk, *settings):
    text = desk.file.read_text().partition("\n[app]")[0]
    lines = "".join(f"{name} = 1\n" for name in settings)
    desk.file.write_text(f'{text}\n[app]\nname = "mine"\n{lines}')


@pytest.fixture(scope="module")
def desk(tmp_path_factory):
    folder = tmp_path_factory.mktemp("wall")
    (folder / "apps").mkdir()
    (folder / "apps" / "mine.py").write_text(APP)
    with several(folder, 3) as boards:
        made = Desk(folder, boards)
        made.init()
        configure(made, "for_leaders", "for_holders")
        made.told("deploy", *made.ports)
        assert "warning" not in made.said[-1]
        with Client(made.file, 60) as client:
            client.put("orders/armed", "1")
        yield made


@pytest.fixture
def client(desk):
    with Client(desk.file, 60) as made:
        yield made
        for node in "123":
            made.delete(f"orders/{node}")


@pytest.fixture
def start(desk):
    """Starts a command that goes on until the test ends."""
    started = []

    def start(*words):
        command = [sys.executable, "-m", "host_tools.cli", *words, "--cluster", str(desk.file)]
        started.append(Process(command))
        return started[-1]

    yield start
    for process in started:
        process.end()


def has(process, text):
    process.until(lambda: any(text in line for line in process.lines))


def test_prints_and_a_traceback_arrive_and_the_failure_outlives_the_power(desk, client, start):
    logs = start("logs", "2", "--follow")
    has(logs, "from 2")
    client.put("orders/2", "raise")
    has(logs, f'File "apps/mine.py", line {RAISE_LINE}, in talk')
    has(logs, "task=talk")
    client.delete("orders/2")
    until(lambda: client.local("orders/2", 2).value is None)

    desk.boards[1].unplug()
    desk.boards[1].plug_in()

    until(lambda: client.statuses([2]).get(2, {}).get("failures") == 0)
    has(logs, "it has restarted")
    assert "node 2: last failure: the task talk raised ValueError: unplugged" in desk.told("status")
    assert f"line {RAISE_LINE}, in talk" in desk.told("logs", "2")
    assert any("hello-\ufffd]0;title\ufffd-" in line for line in logs.lines)
    assert all(line.isprintable() for text in desk.said[-2:] for line in text.split("\n"))
    assert all(line.isprintable() for line in logs.lines)


def test_a_leader_that_floods_its_log_stays_and_the_dropped_lines_are_counted(client, start):
    until(lambda: leader_of(client.statuses()))
    before = client.statuses()
    leader = leader_of(before)
    logs = start("logs", str(leader), "--follow", "--json")
    has(logs, "hello")

    def counted():
        items = [json.loads(line) for line in list(logs.lines)]
        floods = [item["text"].split() for item in items if item["text"].startswith("flood")]
        dropped = sum(item["facts"].get("dropped") or 0 for item in items)
        return len(floods), dropped, int(floods[-1][1]) - int(floods[0][1]) if floods else 0

    client.put(f"orders/{leader}", "flood")
    logs.until(lambda: counted()[1] > 8000)

    after = client.statuses()
    assert leader_of(after) == leader and after[leader]["term"] == before[leader]["term"]
    assert counted()[0] > 20
    print("lines shown, lines dropped, ms:", counted())


def test_monitor_shows_an_election_and_doctor_a_dead_board(desk, client, start):
    until(lambda: leader_of(client.statuses()))
    leader = leader_of(client.statuses())
    monitor = start("monitor")
    for node in "123":
        has(monitor, f"from {node}")

    desk.boards[leader - 1].unplug()
    try:
        for text in " timeout_ms=", " candidate last=", " voted candidate=", " leader last=":
            has(monitor, text)
        has(monitor, f"network:{leader} doesn't answer")
        examined, silent = desk.run("doctor"), desk.run("logs", str(leader))
    finally:
        desk.boards[leader - 1].plug_in()

    assert examined.returncode == NEGATIVE and examined.stdout.count(" network ") == 2
    assert f"error   node {leader}: its board" in examined.stdout
    assert silent.returncode == NOT_COMMITTED
    until(lambda: len(client.statuses()) == 3)


def test_a_version_whose_leader_job_raises_reaches_one_board(desk, client):
    until(lambda: len(client.statuses()) == 3)
    before = {status["deployed"] for status in client.statuses().values()}
    configure(desk, "for_holders")

    done = desk.run("deploy")

    assert done.returncode == NOT_POSSIBLE, done.stdout + done.stderr
    assert "in lead" in done.stderr and "KeyError: for_leaders" in done.stderr
    after = client.statuses()
    (changed,) = [node for node in after if after[node]["deployed"] not in before]
    assert leader_of(after) != changed


def test_a_version_whose_exclusive_job_raises_fails_each_deployment(desk):
    configure(desk, "for_leaders")

    for _ in range(2):
        done = desk.run("deploy", *desk.ports)

        assert done.returncode == NOT_POSSIBLE, done.stdout + done.stderr
        assert "in hold" in done.stderr and "KeyError: for_holders" in done.stderr
