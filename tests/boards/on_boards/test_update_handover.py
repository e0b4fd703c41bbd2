"""Updates over the network under a running schedule: no run is cut, and no job is left undone."""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import count
from pathlib import Path
from typing import Any

import pytest

from host_tools.client import Client, NotCommitted
from host_tools.client.reports.status import NO_STATUS
from host_tools.ops.deploy import runs
from host_tools.ops.deploy.job import NotTried
from host_tools.ops.deploy.network import network
from host_tools.ops.deploy.network.transfer import Transfer
from host_tools.ops.ota import UpdateError, Updater
from host_tools.raftlib import board_requests
from tests.boards import callers, fixed_paths
from tests.boards.board import RELEASED_HEAP
from tests.boards.fill import fill_up
from tests.boards.greenhouse import Greenhouse

pytestmark = pytest.mark.slow

PUMP = '''"""Is on most of the time, and can't be resumed: "app": {"name": "pump"}."""
from raft import Node

node = Node.from_config()
pump = node.output(26, lock="water")

@node.schedule("water", every_s=30)
async def water(run):
    pump.on()
    await run.sleep(22)

node.run()
'''


@pytest.fixture
def house(tmp_path: Path) -> Iterator[Greenhouse]:
    with pumping(tmp_path, PUMP) as made:
        yield made


@contextmanager
def pumping(folder, program):
    (folder / "apps").mkdir()
    (folder / "apps" / "pump.py").write_text(program)
    made = Greenhouse(folder, 3, {}, RELEASED_HEAP, app="pump")
    try:
        while not any(job.runs for job in jobs_of(made)):
            pass
        yield made
    finally:
        made.end()


def jobs_of(house: Greenhouse) -> list[Any]:
    found: list[Any] = []

    def read() -> None:
        with Client(house.described.path, 30) as client:
            found.extend(client.jobs())

    house.do(read)
    return found


def test_five_updates_cut_no_run(house: Greenhouse) -> None:
    for number in range(5):
        house.change(session_s=1000 + number)
        assert [job.problem for job in house.deploy()] == [""] * 3, house.said()

    (water,) = jobs_of(house)
    assert water.runs > 10 and (water.cut, water.missed) == (0, 0)
    assert [status["restarts"] for status in house.statuses().values()] == [0] * 3


def test_the_code_for_an_update_leaves_a_margin_on_a_leader_with_the_job(
    request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(fixed_paths.ENVIRONMENT, "BOARD_SHOWS_LOADS", "1")
    house = request.getfixturevalue("house")

    def lead() -> None:
        with Client(house.described.path) as client:
            client.transfer(client.jobs()[0].holder)

    house.do(lead)
    house.change(session_s=1000)
    assert [job.problem for job in house.deploy()] == [""] * 3, house.said()

    said = "".join(board.log.read_text() for board in house.boards)
    loads = [(int(free), name) for name, free in re.findall(r"loaded (\S+) leaving (\S+)", said)]
    assert "raft.release" in [name for _, name in loads]
    assert min(loads)[0] >= 4000, sorted(loads)[:10]


def test_a_full_store_leaves_room_for_the_job_and_for_updates(request, monkeypatch):
    monkeypatch.setitem(fixed_paths.ENVIRONMENT, "BOARD_SHOWS_LOADS", "1")  # Each load counts.
    house = request.getfixturevalue("house")
    house.do(lambda: fill_up(house.described.path))

    for number in range(2):
        house.change(session_s=1000 + number)
        assert [job.problem for job in house.deploy()] == [""] * 3

    assert [" crash " in board.log.read_text() for board in house.boards] == [False] * 3
    assert [(job.cut, job.missed) for job in jobs_of(house)] == [(0, 0)]


def leads(client, node):
    try:
        client.transfer(node)
    except NotCommitted as e:
        assert "isn't fit to lead" in str(e)
        return False
    return True


def test_a_board_hands_over_by_itself_and_returns_when_the_host_is_gone(house: Greenhouse) -> None:
    node = jobs_of(house)[0].holder

    def begin() -> None:
        with Client(house.described.path) as client, Updater(house.described) as asks:
            client.transfer(node)
            asks.order(node, board_requests.BEGIN)
            assert not client.get("water").partition(b" ")[2].startswith(b"%d-" % node)
            while not leads(client, node):  # as a higher priority would, once it has restarted
                callers.sleep(500)
            asks.order(node, board_requests.BEGIN)
            status = asks.statuses([node])[node].fields
            assert status["role"] == "follower" and "jobs" not in status
            while not asks.statuses([node]).get(node, NO_STATUS).lists_jobs:
                callers.sleep(5000)

    house.do(begin)


def test_a_failed_transfer_gives_each_board_its_app_back(
    house: Greenhouse, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail(*arguments: object) -> None:
        raise UpdateError("worn out")

    monkeypatch.setattr(Transfer, "_send", fail)
    house.change(session_s=1000)

    assert [job.problem for job in house.deploy()] == ["worn out"] * 3

    assert ["jobs" in status for status in house.statuses().values()] == [True] * 3


def test_an_update_that_is_refused_restarts_no_board(house, monkeypatch):
    def refuse(node, facts, files):
        assert "free" not in facts, "counting that stalls a board while its output may be on"
        raise network.DeployError("another format")

    monkeypatch.setattr(network, "_check_facts", refuse)
    house.change(session_s=1000)
    began = house.world.timeline.now

    assert all(job.problem == "another format" for job in house.deploy())

    taken_ms = house.world.timeline.now - began
    assert [status["uptime_ms"] > taken_ms for status in house.statuses().values()] == [True] * 3


@pytest.mark.parametrize(
    ("resume", "cut_runs", "is_updated", "result"),
    [(False, False, False, "running"), (False, True, True, "cut"), (True, False, True, "running")],
)
def test_a_long_run_is_cut_only_on_request(
    tmp_path, monkeypatch, resume, cut_runs, is_updated, result
):
    monkeypatch.setattr(runs, "MAX_RUN_S", 2)
    program = PUMP.replace("every_s=30", f"every_s=7200, resume={resume}").replace("22", "3600")
    with pumping(tmp_path, program) as house:
        holder = jobs_of(house)[0].holder
        house.change(session_s=1000)

        jobs = {job.member.id: job for job in house.deploy(cut_runs=cut_runs)}

        own, (water,) = jobs.pop(holder), jobs_of(house)
        assert (water.runs, water.result) == (1, result)
        assert bool(own.written) == is_updated and all(job.written for job in jobs.values())
        assert "run 1 of water" in (own.notes[0] if is_updated else own.problem)


def test_a_board_that_falls_silent_has_not_ended_its_run(house, monkeypatch):
    monkeypatch.setattr(runs, "MAX_RUN_S", 5)
    holder = jobs_of(house)[0].holder

    def silence(*step):
        monkeypatch.setattr(Updater, "statuses", lambda asks, nodes: {})

    def wait():
        with pytest.raises(NotTried, match="run 1 of water"):
            runs.await_gap(house.described, holder, silence)

    house.do(wait)


@pytest.mark.parametrize(
    "failures, why", [(3, "run 1 of water is still going on"), (1000, "doesn't say whether a run")]
)
def test_a_record_that_cannot_be_read_may_be_that_of_a_run(house, monkeypatch, failures, why):
    monkeypatch.setattr(runs, "MAX_RUN_S", 5)
    holder, get, reads = jobs_of(house)[0].holder, Client.get, count()

    def failing_get(*arguments):
        if next(reads) < failures:
            raise NotCommitted("there is no leader")
        return get(*arguments)

    def wait():
        with pytest.raises(NotTried, match=why):
            runs.await_gap(house.described, holder, lambda *step: None)

    monkeypatch.setattr(Client, "get", failing_get)
    house.do(wait)


def test_ctrl_c_while_a_board_restarts_gives_it_its_app_back(house, monkeypatch):
    order = Updater.order

    def interrupted(asks, *arguments):
        monkeypatch.setattr(Updater, "order", order)
        order(asks, *arguments)
        raise KeyboardInterrupt

    def work():
        with Updater(house.described) as asks:
            transfer = Transfer(asks, 1, {}, {})
            with pytest.raises(KeyboardInterrupt):
                transfer.facts()
            transfer.abandon()

    monkeypatch.setattr(Updater, "order", interrupted)
    house.do(work)

    assert "jobs" in house.statuses()[1]
