"""Ordinary apps and commands that used to give two relays, none, or one for too long."""

from itertools import pairwise
from random import Random

import pytest

from host_tools.client import ClusterError
from host_tools.ops.diagnosis.jobs import summaries
from tests.product.harness.observers import RELAY, relay_periods
from tests.product.harness.scenes import STEADY, running, said, settled_holder, until

BOARDS = pytest.mark.parametrize("nodes, has_client", [(3, False), (1, True)])


def periods(pump):
    return relay_periods(pump.boards, pump.safe)


def rests_s(pump):
    return [(after.start - before.end) / 1000 for before, after in pairwise(periods(pump))]


def summary(pump):
    """What `raftctl status` says about the job."""
    (line,) = summaries({board.id: board.node.status() for board in pump.boards if board.node})
    return str(line)


@pytest.mark.slow_variants
@BOARDS
@pytest.mark.parametrize("start", ['node.exclusive("pump")(water)', "node.task(by_hand)"])
def test_a_job_that_fails_on_all_boards_pauses_ever_longer(tmp_path, nodes, has_client, start):
    program = f"""
    async def water(number):
        relay.on()
        await asyncio.sleep(3)
        raise OSError("no display")

    async def by_hand():
        async with node.lock("pump"):
            await water(0)

    {start}
    """
    with running(tmp_path, program, nodes, has_client) as pump:
        count = len(pump.boards)
        until(pump, lambda: len(said(pump, " gave_way ")) > 2 * count, 90)

        pauses_s = [int(line.split("retry_s=")[1]) for line in said(pump, " gave_way ")]
        assert pauses_s == [6] * count + [12] * count + [24]
        expected = [0] * (count - 1) + [6] * count + [12]
        assert rests_s(pump) == pytest.approx([s + 1 for s in expected], abs=1.1)
        assert summary(pump).count("no display") == count


@pytest.mark.slow
@pytest.mark.parametrize("error", ["OSError", "GiveWay"])
def test_boards_with_broken_sensors_give_way_to_the_healthy_one_and_come_back(tmp_path, error):
    program = f"""
    @node.exclusive("pump")
    async def regulate(number):
        while probe.next_deed() == "works":
            relay.on()
            await asyncio.sleep(1)
        raise {error}("no sensor")
    """
    with running(tmp_path, program) as pump:
        holder = settled_holder(pump)
        healthy = next(board for board in pump.boards if board is not holder)
        pump.broken = set(pump.boards) - {healthy}

        until(pump, lambda: pump.holder() is healthy, 2)
        assert f"node {healthy.id} runs it" in summary(pump) and "no sensor" in summary(pump)
        assert bool(said(pump, " failure ")) == (error == "OSError")

        pump.broken = {healthy}
        until(pump, lambda: pump.holder() not in (None, healthy), 12)


def test_the_status_says_that_a_job_has_returned_on_all_boards(tmp_path):
    program = """
    @node.exclusive("pump")
    async def regulate(number):
        print("no sensor")
    """
    with running(tmp_path, program) as pump:
        pump.simulation.run(15)

        assert len(said(pump, "no sensor")) == 3  # a job that is meant to run once still does
        assert "has returned" in summary(pump) and "GiveWay" in summary(pump)


def test_an_active_low_relay_is_on_at_the_low_level_and_opens_at_a_reset(tmp_path):
    program = """
    @node.exclusive("pump")
    async def water(number):
        for switch in relay.on, relay.off, relay.on:
            switch()
            print("value", relay.value())
            await asyncio.sleep(2)
    """
    with running(tmp_path, program, nodes=1, active_low=True) as pump:
        until(pump, lambda: said(pump, "value") == ["value 1", "value 0", "value 1"])
        (board,) = pump.boards
        board.reset()
        pump.simulation.run(1)

        assert [level for _, pin, level in board.pins.changes if pin == RELAY] == [1, 0, 1, 0, 1]


@pytest.mark.slow
@BOARDS
def test_a_lock_object_serves_several_tasks_again_and_again(tmp_path, nodes, has_client):
    program = """
    lock, inside = node.lock("pump"), []

    async def water():
        while True:
            try:
                async with lock as number:
                    assert not inside and number == lock.number
                    inside.append(relay.on())
                    await asyncio.sleep(1)
                    inside.pop()
                    if number % 3 == 0:
                        raise OSError
            except OSError:
                pass

    node.task(water)
    node.task(water)
    """
    with running(tmp_path, program, nodes, has_client) as pump:
        pump.simulation.run(30)

        assert len(periods(pump)) > 10 and not said(pump, " failure ")


@pytest.mark.slow
def test_a_task_that_is_cancelled_while_it_asks_leaves_no_lock_behind(tmp_path):
    program = """
    async def take():
        async with node.lock("valve", ttl_s=3600):
            pass

    @node.task
    async def hesitate():
        for ms in range(0, 40, 3):
            await take()
            task = asyncio.create_task(take())
            await asyncio.sleep(ms / 1000)
            task.cancel()
        print("through")
    """
    with running(tmp_path, program) as pump:
        until(pump, lambda: len(said(pump, "through")) == 3)


def test_a_board_that_stops_keeps_the_lock_of_a_job_that_has_not_ended(tmp_path):
    program = """
    @node.exclusive("pump")
    async def water(number):
        try:
            relay.on()
            await asyncio.sleep(3600)
        finally:
            await asyncio.sleep(2)
    """
    with running(tmp_path, program) as pump:
        settled_holder(pump).interrupt()

        until(pump, lambda: len(periods(pump)) == 2)
        assert rests_s(pump)[0] > 7


def test_no_kind_of_client_can_write_to_a_held_lock(tmp_path):
    program = """
@node.task
async def meddle():
    await asyncio.sleep(4)
    for ttl_s in None, 5:
        try:
            await node.client().put(b"pump", b"1", ttl_s)
        except Exception as e:
            print(e)
"""
    with running(tmp_path, STEADY + program, has_client=True) as pump:
        settled_holder(pump)
        with pump.computer.client() as client:
            with pytest.raises(ClusterError, match="that key is a lock"):
                client.put("pump", "on")
            with pytest.raises(ClusterError, match="that key is a lock"):
                while not client.cas("pump", client.get("pump"), "1"):
                    pass
        until(pump, lambda: len(said(pump, "that key is a lock")) == 8)

        assert len(periods(pump)) == 1


@pytest.mark.slow
def test_boards_that_wait_let_the_holder_of_a_deleted_lock_finish(tmp_path):
    with running(tmp_path, STEADY, has_client=True) as pump:
        holder = settled_holder(pump)
        pump.lose_link(holder, 60_000)  # so it doesn't notice

        pump.delete_lock(holder, 0)

        until(pump, lambda: pump.holder() not in (None, holder), 13)


def test_a_renamed_lock_is_held_under_both_names_until_the_next_deployment(tmp_path):
    with running(tmp_path, STEADY, has_client=True) as pump, pump.computer.client() as client:
        holder = settled_holder(pump)
        app = tmp_path / "apps" / "pump.py"
        app.write_text(app.read_text().replace('"pump"', '"pump-lock"'))

        for is_held_twice in True, False:
            for board in sorted(pump.boards, key=lambda board: board is holder):
                pump.deploy(board, 0)
                pump.simulation.run(7)
            until(pump, pump.holder)

            assert b" " in client.get("pump-lock")
            assert (b" " in client.get("pump")) == is_held_twice


@pytest.mark.slow_variants
@pytest.mark.parametrize("holder", [1, 11])
def test_renewals_do_not_wait_behind_writes_that_get_nowhere(tmp_path, holder):
    program = f"""
    from raft.refusals import Busy

    def check(payload):  # A node's client repeats what its service calls busy.
        if len(payload) > 700:
            raise Busy("not now")

    async def water(number):
        relay.on()
        if node.id == 1:
            node.service.check = check
        while True:
            try:
                await node.client().put(b"log", bytes(700))
            except Exception:
                print("not written")

    if node.id == {holder}:
        node.exclusive("pump")(water)
    """
    with running(tmp_path, program, has_client=True) as pump:
        boards = pump.simulation.boards
        pump.simulation.network.max_bytes = {(boards[11].host, b.host): 600 for b in pump.boards}

        until(pump, lambda: len(said(pump, "not written")) == 4)

        assert len(periods(pump)) == 1 and pump.holder()


@pytest.mark.slow
@BOARDS
@pytest.mark.parametrize("wait", ["await asyncio.sleep(1)", "time.sleep(1)"])
def test_max_on_s_ends_a_job_that_never_switches_off(tmp_path, nodes, has_client, wait):
    program = f"""
    @node.exclusive("pump")
    async def water(number):
        while True:
            relay.on()
            {wait}
    """
    with running(tmp_path, program, nodes, has_client, max_on_s=2.5) as pump:
        until(pump, lambda: len(said(pump, " gave_way ")) == 2)

        first, second = periods(pump)
        assert all(2500 <= period.end - period.start <= 2610 for period in (first, second))
        assert first.board != second.board and rests_s(pump)[0] > 5
        assert "pin 26 was on for longer than max_on_s" in summary(pump)


@pytest.mark.slow
def test_min_off_s_holds_on_one_board_across_boards_and_through_a_blackout(tmp_path):
    program = """
    @node.exclusive("pump")
    async def cool(number):
        while True:
            relay.on()
            await relay.rested()
            await asyncio.sleep(2)
            relay.off()
    """
    with running(tmp_path, program, min_off_s=15) as pump:
        until(pump, lambda: len(periods(pump)) == 2, 40)
        pump.holder().interrupt()
        until(pump, lambda: len(periods(pump)) == 3)
        for board in pump.boards:
            pump.cut_power(board, 100)
        until(pump, lambda: len(periods(pump)) == 4)

        on_one, across, blackout = rests_s(pump)
        assert 15 <= on_one < 15.2 and 15 <= across < 16 and blackout >= 15


def test_off_withdraws_an_on_that_waits_for_the_end_of_a_rest(tmp_path):
    program = """
    @node.exclusive("pump")
    async def cool(number):
        relay.on()
        relay.off()
        await asyncio.sleep(5)
        print("over")
    """
    with running(tmp_path, program, nodes=1, min_off_s=2) as pump:
        until(pump, lambda: said(pump, "over"))

        assert not periods(pump)


@pytest.mark.slow
def test_the_relay_stays_closed_through_100_outages_of_two_seconds(tmp_path):
    random = Random(1)
    with running(tmp_path, STEADY) as pump:
        settled_holder(pump)
        for _ in range(100):
            for board in pump.boards:
                pump.lose_link(board, 2000)
            pump.simulation.run(random.uniform(5, 7))

        assert len(periods(pump)) == 1 and pump.holder()


def test_a_lock_tells_its_time_and_can_be_disarmed(tmp_path):
    program = """
    @node.task
    async def by_hand():
        lock = node.lock("pump")
        print("before", lock.left_ms())
        async with lock:
            relay.on()
            print("inside", 4000 < lock.left_ms() <= 4800)
            lock.disarm()
            print("disarmed", relay.value())
            await asyncio.sleep(6)
            print("unrenewed", lock.left_ms())
            await asyncio.sleep(3600)
    """
    with running(tmp_path, program, 1) as pump:
        until(pump, lambda: said(pump, "unrenewed"))

        for line in "before 0", "inside True", "disarmed 0", "unrenewed 0":
            assert said(pump, line)
