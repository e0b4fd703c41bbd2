"""Looking at a leader with a short heap never holds up its heartbeats or its job."""

import asyncio
import random
from contextlib import suppress

import pytest

from host_tools.bridge.election import LeaderClient
from host_tools.bridge.session import Session
from host_tools.cli.commands.status import REPLY_S, WAIT_S
from host_tools.client import Client, NotCommitted, snapshot
from host_tools.config import bridge_settings
from host_tools.config.cluster import Member
from host_tools.ops import ota, remote_logs
from host_tools.ops.diagnosis import survey
from host_tools.toolchain import building
from tests.boards import callers
from tests.boards.bridge_hour import Broker
from tests.boards.garden import Garden
from tests.support.clients import world_loop

pytestmark = pytest.mark.slow

TROUBLES = {"precandidate", "candidate", "lock_lost", "run_ended", "crash", "failure"}
REPEATS = 2  # so that a request meets the node's own work at various moments
MAX_REQUESTS = 15  # of one `raftctl status`, at the leader


def status(client):
    found = survey.take(client, WAIT_S)
    survey.measure_records(client, found)
    assert len(found.nodes) == 3 and not found.busy and found.own_records
    return found


def writes(client):
    client.put("a", "1")
    assert client.cas("a", "1", "2") and client.add("a") == 3 and client.delete("a")
    client.put("a", bytes(300))
    assert client.get("a") == client.local("a", client.leader).value == bytes(300)
    assert client.delete("a")
    assert client.lock("a", "me", 10)[0] and client.unlock("a", "me") and client.delete("a")
    client.put("settings/run_s", "800")


def refusals(client):
    with pytest.raises(NotCommitted):
        client.put("front", "no lock")
    with pytest.raises(NotCommitted):
        client.promote(9)
    with pytest.raises(NotCommitted, match="full"):  # The code for it counts against the capacity.
        client.put("a", "1", ttl_s=60)


def watch(client):
    with client.watch("a") as changes:
        client.put("a", "1")
        assert next(changes).value == b"1" and client.delete("a")


def members(client):
    client.add_member(Member(4, "10.0.0.4", 7100, 7200, voter=False))
    assert 4 in client.members().nodes
    client.remove_member(4)


def logs(client):
    leader = client.members().leader
    with ota.Updater(client.cluster) as updater:
        assert remote_logs.page(updater, leader, 0).uptime_ms
        assert remote_logs.last_failure(updater, leader, None) == ("", "")


REQUESTS = {
    "status": status,
    "writes": writes,
    "refusals": refusals,
    "watch": watch,
    "listing": Client.keys,
    "export": lambda client: snapshot.read(client, b"", with_ttls=True),
    "jobs": lambda client: (client.jobs(), client.job_history("front")),
    "members": members,
    "logs": logs,
}


def planted(folder, has_page):
    garden = Garden(folder, has_page)
    try:
        yield garden
    finally:
        garden.end()
        callers.give_back()
        building.forget()


@pytest.fixture
def garden(tmp_path):
    yield from planted(tmp_path, False)


@pytest.fixture
def garden_with_page(tmp_path):
    yield from planted(tmp_path, True)


def as_client(garden, request):
    with Client(garden.described.path, REPLY_S) as client:
        return request(client)


async def bridge(garden):
    random.seed(1)  # The bridge polls at random times.
    file = garden.described.path
    file.write_text(file.read_text().partition("\n[mqtt]")[0] + '\n[mqtt]\nhost = "127.0.0.1"\n')
    broker, reports = Broker(garden.world.timeline), []
    async with LeaderClient(file) as client:
        session = Session(client, bridge_settings.load(file), broker, "1", set(), reports.append)
        with suppress(TimeoutError):
            await asyncio.wait_for(session.run(), 8)
    assert ("raft/home/job/front/result", b"running") in broker.seen, reports


def stalls(garden, works):
    """The longest turn and the longest gap between heartbeats, of the works that exceed a bound."""
    found, heartbeat_ms = {}, garden.described.heartbeat_ms

    def repeat(work):
        for number in range(REPEATS):
            work()
            callers.sleep(3300 + 130 * number)  # The node has unloaded the code by then.

    for name, work in works.items():
        garden.forget()
        garden.do(lambda: repeat(work))  # noqa: B023
        turn_ms, gap_ms = garden.leader.longest_turn_ms, garden.longest_gap_ms()
        print(f"{name}: longest turn {turn_ms} ms, longest gap {gap_ms} ms")
        assert not garden.events() & TROUBLES, garden.said()
        if turn_ms > heartbeat_ms or gap_ms > 2 * heartbeat_ms:
            found[name] = turn_ms, gap_ms
    return found


def test_no_request_of_a_client_or_the_bridge_takes_longer_than_a_heartbeat(garden):
    works = {name: lambda one=one: as_client(garden, one) for name, one in REQUESTS.items()}
    works["bridge"] = lambda: world_loop.run(garden.world, lambda: bridge(garden))
    # With so little it keeps no status code. The figure swings with the garbage, as does that.
    assert any(garden.statuses()[garden.leader.id]["heap_free"] < 13_600 for _ in range(5))

    assert stalls(garden, works) == {}


def test_no_request_of_the_page_takes_longer_than_a_heartbeat(garden_with_page):
    garden = garden_with_page

    def expect(row, *request):
        rows = garden.browse(*request)
        assert row in [one[0] for one in rows], rows

    def state():
        expect("job", "state", "", "5")
        callers.sleep(3000)
        expect("verdict", "state", "", "5")

    works = {
        "state": state,
        "board": lambda: expect("board", "board"),
        "history": lambda: expect("run", "history", "front"),
        "set": lambda: expect("committed", "set", "run_s", "800"),
        "run": lambda: expect("refused", "run", "front"),
        "unpause": lambda: expect("committed", "unpause", "front"),
    }

    assert stalls(garden, works) == {}


def test_a_status_deposes_no_leader_whose_app_keeps_it_busy(garden_with_page):
    garden = garden_with_page

    def look():
        as_client(garden, lambda client: client.put("settings/busy_ms", "200"))
        for _ in range(6):
            assert as_client(garden, status).verdict.problems == [("the store", "full")]

    garden.forget()
    garden.do(look)

    assert not garden.events() & TROUBLES
    assert garden.longest_gap_ms() < garden.described.election_ms[0]


def test_a_status_takes_few_requests(garden):
    counts = []
    for _ in range(9):
        garden.forget()
        garden.do(lambda: as_client(garden, status))
        counts.append(len(garden.requests()))

    assert sorted(counts)[len(counts) // 2] <= MAX_REQUESTS, counts
