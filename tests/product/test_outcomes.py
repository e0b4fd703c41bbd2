"""Locks last as long as asked, crowds get certain outcomes, and a full store's export goes back.

Each also beside the last release and across a rollback, while all replicas are compared.
"""

import asyncio
from collections import Counter
from contextlib import contextmanager, suppress

import pytest

from host_tools.client import NotCommitted, Refused, Unknown
from host_tools.config import export_file, keys
from host_tools.folders import FIRMWARE
from host_tools.ops.backup.restore import Import, exported
from host_tools.raftlib import access, seal
from tests.product.harness.mutants import edited
from tests.product.harness.replicas import state_of
from tests.product.harness.scenes import running, said, until
from tests.product.harness.sites import site_of

pytestmark = pytest.mark.slow
HEAPS = pytest.mark.parametrize("is_small", [True, False], ids=["small", "large"])


def start(site, *ids, firmware=FIRMWARE):
    for id in ids:
        config = site.simulation.config(id) | {"room_kb": 4, "state_kb": 4}
        site.start(id, firmware=firmware, config=config)
    site.until(lambda: all(map(site.votes, ids)))


@contextmanager
def cluster(is_small=True, released=None, edit=()):
    """Three nodes, of which node 1 leads. With `released`, node 3 runs that."""
    with site_of() as site:
        site.client.timeout = 20
        network = site.simulation.network
        network.lost = network.late = 0  # The last release's leader can't settle a repeated put.
        for board in site.boards.values():
            board.has_small_heap, board.edit = is_small, edited(edit)
        if released:
            site.start(1, 2)
            start(site, 3, firmware=released)
        start(site, *[1, 2] if released else [1, 2, 3])
        lead(site, 1)
        yield site
        assert_agreement(site)


def lead(site, id):
    site.simulation.run(2)
    if not site.boards[id].node.core.leading:
        site.client.transfer(id)
    site.simulation.run(1)


def assert_agreement(site):
    nodes = [board.node for board in site.boards.values()]
    site.until(lambda: len({node.applied for node in nodes}) == 1)
    assert state_of(nodes[0]) == state_of(nodes[1]) == state_of(nodes[2])


def roll_back(site, released):
    for id in site.boards:
        start(site, id, firmware=released)


def fill(client, value="21.5"):
    for prefix, text in ("log/", value), ("", ""):
        with suppress(NotCommitted):
            for number in range(1000):
                client.put(f"{prefix}{number}", text)
    assert number < 999


# Locks and sessions


def shortest_lock_s(site, key, disturb=lambda: None):
    """From asking for two seconds until another owner has it, at several places in a second."""
    simulation, client, lengths = site.simulation, site.client, []
    for turn in range(6):
        simulation.run(0.17 * turn)
        asked = simulation.now
        assert client.lock(key, "first", 2)[1] == 2
        disturb()
        while not client.lock(key, "second", 2)[0]:
            simulation.run(0.03)
        lengths.append((simulation.now - asked) / 1000)
        assert client.unlock(key, "second")
    return min(lengths)


def test_a_lock_lasts_as_long_as_asked_in_a_full_store_and_under_any_leader(released):
    with cluster(released=released) as site:
        site.client.lock("door", "first", 1)
        site.client.unlock("door", "first")
        fill(site.client)
        for leader in 1, 3:
            lead(site, leader)
            assert 2 <= shortest_lock_s(site, "door") < 3
        assert_agreement(site)

        leaders = iter([1, 3] * 3)
        assert shortest_lock_s(site, "door", lambda: site.client.transfer(next(leaders))) >= 2

        number, _ = site.client.lock("door", "first", 600)
        roll_back(site, released)
        assert site.client.lock("door", "first", 1) == (number, 1)
        site.client.unlock("door", "first")
        assert shortest_lock_s(site, "door") >= 2


def test_the_longest_lock_is_granted_for_what_is_certain():
    with cluster() as site:
        assert site.client.lock("door", "first", 65535) == (1, 65534)


def test_a_session_lasts_as_long_as_configured():
    with site_of(1) as site:
        site.join(1, config=site.simulation.config(1) | {"session_s": 8})
        sessions = site.boards[1].node.sessions
        for turn in range(6):
            site.simulation.run(0.17 * turn)
            with site.simulation.computer().client() as client:
                asked = site.simulation.now
                client.put("k", "v")
            session = max(sessions._sessions)
            while sessions.is_alive(session) and session in sessions._sessions:
                site.client.put("tick", "")
            assert site.simulation.now - asked >= 8000


# Crowds


def count_in_a_crowd(site, clients, calls, pause_s, lost=50, meanwhile=lambda: None):
    """The outcomes of the clients' calls, after a check that the counter agrees with them."""
    computer, outcomes = site.simulation.computer(), Counter()
    before = site.client.add("visits", 0)

    async def visit(number):
        await asyncio.sleep(pause_s * number / clients)
        async with computer.async_client(20) as client:
            for _ in range(calls):
                try:
                    await client.add("visits")
                    outcomes["done"] += 1
                except (NotCommitted, Unknown) as e:
                    outcomes[type(e).__name__] += 1
                await asyncio.sleep(pause_s)

    site.simulation.network.lost = lost
    tasks = [computer.start(visit(number)) for number in range(clients)]
    site.simulation.run(1.5 * pause_s)
    meanwhile()
    assert site.simulation.run(600, lambda: all(task.done() for task in tasks))
    assert not computer.errors
    site.simulation.network.lost = 0
    counted = int(site.client.get("visits")) - before
    assert outcomes["done"] <= counted <= outcomes["done"] + outcomes["Unknown"]
    return outcomes


def test_a_crowd_is_served_in_a_full_store_and_through_a_change_of_leader(released):
    with cluster(False, released) as site:
        site.client.add("visits", 0)
        fill(site.client)

        outcomes = count_in_a_crowd(site, 200, 3, 5, meanwhile=lambda: lead(site, 2))

        assert outcomes == {"done": 600}


@HEAPS
def test_no_command_counts_twice_in_a_crowd_that_meets_a_rollback(released, is_small):
    with cluster(is_small, released) as site:
        clients, pause_s = (30, 15) if is_small else (160, 5)

        outcomes = count_in_a_crowd(
            site, clients, 4, pause_s, 50, lambda: roll_back(site, released)
        )

        assert outcomes["done"] > 3 * clients


@pytest.mark.parametrize("clients, pause_s", [(30, 15), (30, 40), (50, 2)])
def test_a_board_leaves_no_outcome_open_when_its_sessions_have_ended(clients, pause_s):
    with cluster() as site:
        outcomes = count_in_a_crowd(site, clients, 5, pause_s, lost=100)

        assert outcomes["done"] > 4 * clients and not outcomes["Unknown"]


@HEAPS
def test_the_clients_of_one_credential_leave_no_outcome_open(monkeypatch, is_small):
    with cluster(is_small) as site:
        described = site.simulation.cluster
        key = seal.keys_of(site.simulation.config(1)["keys"], described.name)[0]
        monkeypatch.setattr(
            keys, "credentials", lambda _: [access.credential(key, 5, access.WRITE)]
        )

        outcomes = count_in_a_crowd(site, 45, 5, 2)

        assert outcomes["done"] > 200 and not outcomes["Unknown"]


def visit_once(site, count):
    """As programs that end, or are killed, after one call."""
    computer = site.simulation.computer()
    for _ in range(count):
        with computer.client(2) as client:
            client.add("others")


def test_short_lived_clients_never_wait_and_a_lost_reply_outlasts_them():
    with cluster(False) as site:
        simulation, leader = site.simulation, site.boards[1]
        computer = simulation.computer()

        async def count():
            async with computer.async_client(60) as client:
                await client.add("visits")
                simulation.network.cuts.add((leader.host, computer.host))
                return await client.add("visits")

        task = computer.start(count())
        site.until(lambda: leader.node.own_kv.get(b"\6visits") == b"2")
        simulation.network.cuts.add((computer.host, leader.host))
        visit_once(site, 150)
        simulation.network.cuts.clear()

        site.until(task.done)
        assert task.result() == 2 and site.client.get("visits") == b"2"


def test_past_the_limit_a_new_client_is_refused_and_can_try_again():
    with cluster(False, edit=[("raft.limits", "MAX_ENDED = 16384", "MAX_ENDED = 5")]) as site:
        with pytest.raises(NotCommitted, match="try again"):
            visit_once(site, 200)
        served = int(site.client.get("others"))
        assert served >= 133

        site.simulation.run(20)
        visit_once(site, 1)
        assert int(site.client.get("others")) == served + 1


@HEAPS
def test_an_apps_write_goes_on_when_its_session_ends_before_it_arrives(tmp_path, is_small):
    app = """
    @node.task
    async def count():
        client = node.client()
        await client.add(b"own", wait=True)
        while not (node.id == 1 and node.core.leader == 2 and await client.get(b"go")):
            await asyncio.sleep(0.1)
        print("asks")
        await asyncio.sleep(0.05)
        print("sum", await client.add(b"own", wait=True))
    """
    with running(tmp_path, app) as pump, pump.computer.client(20) as client:
        for board in pump.boards:
            board.cut_power()
            board.has_small_heap = is_small
        pump.simulation.run(1)
        for board in pump.boards:
            board.restore_power()
        pump.simulation.run(15)
        if not pump.boards[1].node.core.leading:
            client.transfer(2)
        pump.simulation.run(12)
        before = int(client.get("own"))
        node = pump.boards[0].node
        session, submit = node.client().session, node.core.submit
        node.core.submit = lambda data: None  # as if each copy were lost
        for _ in range(10 if is_small else 120):
            with pump.computer.client(20) as other:
                other.add("others")
        assert session in node.sessions._sessions
        client.put("go", "1")
        until(pump, lambda: node.client().in_doubt)
        while session in node.sessions._sessions:
            with pump.computer.client(20) as other:
                other.add("others")
        node.core.submit = submit

        assert until(pump, lambda: said(pump, "sum "))[0].endswith(f"sum {before + 1}")


def test_a_client_board_goes_on_when_its_session_has_ended_and_a_copy_is_lost(tmp_path):
    app = """
    @node.task
    async def count():
        while node.id > 1:
            print("sum", await node.client().add(b"own"))
            await asyncio.sleep(30)
    """
    with running(tmp_path, app, 1, has_client=True) as pump:
        (node, board), network = pump.boards, pump.simulation.network
        node.cut_power()
        node.has_small_heap = True
        node.restore_power()
        until(pump, lambda: said(pump, "sum 1"))
        pump.simulation.run(15)
        for _ in range(20):
            with pump.computer.client() as other:
                other.add("others")
        session = board.node.connection.session
        assert len(node.node.sessions._sessions) == 20 and session.number == 1
        until(pump, lambda: session.in_doubt)
        network.cuts.add((node.host, board.host))
        pump.simulation.run(0.1)
        network.cuts.clear()

        until(pump, lambda: said(pump, "sum 2"), 5)
        assert not said(pump, "Unknown")


# Backups


def grow_counters(client):
    for bed in range(70):
        with suppress(NotCommitted):
            client.add(f"c{bed}")
    fill(client)
    for key in client.keys(""):
        if client.get(key) == b"1":
            client.add(key, 1 << 62)


def free_locks(client):
    with suppress(NotCommitted):
        for door in range(100):
            client.lock(f"door/{door}", "a", 1)
            client.unlock(f"door/{door}", "a")
    fill(client)


def settings_and_deadlines(client):
    client.put("alive", "yes", ttl_s=9999)
    fill(client)
    with suppress(NotCommitted):
        for number in range(100):
            client.put(f"settings/{number}", "20")


def long_values(client):
    fill(client, "v" * 300)


def import_all(client, contents, prune=False):
    plan = Import(client, contents, prune, (), False)
    for step in plan.steps:
        plan.apply(step)


@HEAPS
@pytest.mark.parametrize("filler", [grow_counters, free_locks, settings_and_deadlines, long_values])
def test_a_full_stores_export_goes_back_and_survives_a_rollback(released, is_small, filler):
    with cluster(is_small, released) as site:
        filler(site.client)
        saved = export_file.loads("file", export_file.dumps(exported(site.client, b"")))
    raised = {key: export_file.Entry(b"1000001") for key in saved.locks}

    with cluster(is_small, released) as site:
        import_all(site.client, saved)
        assert exported(site.client, b"").entries == saved.entries | raised
        with pytest.raises(NotCommitted, match="full"):
            site.client.put("more", "m" * 60)
        assert_agreement(site)

        roll_back(site, released)
        assert exported(site.client, b"").entries == saved.entries | raised
        assert not any(" overfull " in line for line in site.lines)


def test_an_export_that_no_such_store_could_hold_is_refused():
    entries = {b"log/%03d" % number: export_file.Entry(b"21.5") for number in range(150)}
    with cluster() as site:
        with pytest.raises(Refused, match="nothing was changed"):
            import_all(site.client, export_file.Contents(entries, locks=frozenset()))

        assert not site.client.keys("")


@HEAPS
def test_an_export_is_not_merged_beyond_the_capacity(is_small):
    with cluster(is_small) as site:
        fill(site.client, "1799000000")
        saved = export_file.loads("file", export_file.dumps(exported(site.client, b"")))
        for number in range(10, 20):
            site.client.delete(f"log/{number}")
            site.client.put(f"new/{number}", "1799000000")

        with pytest.raises(Refused, match="nothing was changed"):
            import_all(site.client, saved)
        import_all(site.client, saved, prune=True)

        assert exported(site.client, b"").entries == saved.entries


def test_an_import_stops_if_another_client_has_taken_the_room_for_its_excess():
    keys = [b"n/%03d" % number for number in range((4096 + 2300) // 64)]
    entries = dict.fromkeys(keys, export_file.Entry(b"1" * 19))
    with cluster() as site:
        contents = export_file.Contents(entries, locks=frozenset())
        plan = Import(site.client, contents, False, (), False)
        fill(site.client)

        with pytest.raises(NotCommitted, match="full"):
            for step in plan.steps:
                plan.apply(step)

        assert not any(" overfull " in line for line in site.lines)


@pytest.mark.parametrize("excess", [2300, 2800, 3200])
def test_no_import_overfills_a_board_or_stops_its_locks(excess):
    keys = [b"n/%03d" % number for number in range((4096 + excess) // 64)]
    entries = dict.fromkeys(keys, export_file.Entry(b"1" * 19))
    with cluster() as site:
        with suppress(Refused):
            import_all(site.client, export_file.Contents(entries, locks=frozenset()))

        assert site.client.keys("") == [key.decode() for key in keys if excess == 2300]
