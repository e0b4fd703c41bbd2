"""What an app can do through an outage: wait for a write, and tell how old its copy is."""

from random import Random

import pytest

from tests.product.harness.scenes import running, said, until
from tests.support.runner import sample

pytestmark = pytest.mark.slow

BOARDS = pytest.mark.parametrize("nodes, has_client", [(3, False), (1, True)])
COUNTING = """
cars, lane = node.counter("cars"), node.dict("lane")

@node.task
async def count():
    while not lane.local("closed"):
        print("counted", await cars.add(wait=True))
        await lane.update("passed", lambda count: count + 1, 0, wait=True)
        await asyncio.sleep(0.5)
    print("finished")
"""


def call(pump, method, *arguments):
    with pump.simulation.computer().client() as client:
        return getattr(client, method)(*arguments)


def numbers(pump, word):
    return [float(line.split()[-1]) for line in said(pump, word + " ")]


@BOARDS
@pytest.mark.parametrize("seed", range(sample.seeds(4)))
def test_a_write_that_waits_counts_once_through_outages(tmp_path, nodes, has_client, seed):
    rng = Random(seed)
    with running(tmp_path, COUNTING, nodes, has_client, seed=seed) as pump:
        until(pump, lambda: said(pump, "counted"))
        for _ in range(3):
            pump.simulation.run(1 + rng.random())
            for board in rng.sample(pump.boards, rng.randint(1, len(pump.boards))):
                board.lose_link(12_000)
            pump.simulation.run(16)
        call(pump, "put", "lane/closed", "true")
        until(pump, lambda: len(said(pump, "finished")) == len(pump.boards))

        total = int(call(pump, "get", "cars"))
        assert sorted(numbers(pump, "counted")) == list(range(1, total + 1))
        assert int(call(pump, "get", "lane/passed")) == total > 10
        assert not said(pump, " failure ")


@BOARDS
def test_other_writes_time_out_behind_one_that_waits(tmp_path, nodes, has_client):
    program = """
    from raft.requests import ClusterError

    lane = node.dict("lane")

    @node.task
    async def write():
        await lane.set("first", 1, wait=True)
        print("ready")
        await asyncio.sleep(3)
        waiting = asyncio.create_task(lane.set("second", 2, wait=True))
        await asyncio.sleep(0.5)
        try:
            await lane.set("third", 3)
        except ClusterError as e:
            print("raised", type(e).__name__, waiting.done())
        await waiting
        print("finished")
    """
    with running(tmp_path, program, nodes, has_client) as pump:
        until(pump, lambda: len(said(pump, "ready")) == len(pump.boards))
        board = pump.boards[-1]
        board.lose_link(20_000)

        until(pump, lambda: said(pump, "raised NotCommitted False"), 10)
        until(pump, lambda: len(said(pump, "finished")) == len(pump.boards), 40)


@BOARDS
def test_a_refusal_ends_a_write_that_waits(tmp_path, nodes, has_client):
    program = """
    from raft.requests import NotCommitted

    lane = node.dict("lane")

    @node.task
    async def fill():
        try:
            for number in range(1000):
                await node.client().put(b"%d-%d" % (node.id, number), b"x" * 1000, wait=True)
        except NotCommitted as e:
            print("refused", e)
    """
    with running(tmp_path, program, nodes, has_client) as pump:
        until(pump, lambda: len(said(pump, "refused the store is full")) == len(pump.boards), 90)


@BOARDS
def test_the_age_of_the_local_copy_grows_while_a_board_is_cut_off(tmp_path, nodes, has_client):
    program = """
    cars = node.counter("cars")

    @node.task
    async def tell():
        while True:
            print("age%d" % node.id, node.local_age_s())
            await asyncio.sleep(0.5)

    @node.task
    async def count():
        while True:
            await cars.add(wait=True)
            await asyncio.sleep(0.7)
    """
    with running(tmp_path, program, nodes, has_client) as pump:
        pump.simulation.run(10)
        for board in pump.boards[-1 if has_client else 0 :]:  # one of the nodes leads
            before = len(numbers(pump, f"age{board.id}"))
            pump.simulation.run(3)
            assert max(numbers(pump, f"age{board.id}")[before:]) < 4.5

            board.lose_link(20_000)
            pump.simulation.run(19)
            assert 18.5 <= numbers(pump, f"age{board.id}")[-1] < 23
            pump.simulation.run(15)
            assert numbers(pump, f"age{board.id}")[-1] < 4.5


def test_a_copy_is_infinitely_old_until_its_board_has_heard_a_leader(tmp_path):
    with running(tmp_path, "") as pump:
        pump.simulation.run(5)
        for board in pump.boards:
            board.cut_power()
        pump.boards[0].restore_power()
        pump.simulation.run(10)

        assert pump.boards[0].node.local_age_s() == float("inf")


@BOARDS
def test_calls_that_queue_end_by_one_deadline(tmp_path, nodes, has_client):
    program = """
    import time
    from raft.requests import ClusterError

    lane = node.dict("lane")

    async def timed(call):
        began = time.ticks_ms()
        try:
            await call
        except ClusterError:
            print("took", time.ticks_diff(time.ticks_ms(), began))

    @node.task
    async def write():
        await lane.set("first", 1, wait=True)
        print("ready")
        await asyncio.sleep(3)
        for call in lane.set("a", 1), lane.delete("b"), lane.cas("c", 1, 2), lane.set("d", 1):
            asyncio.create_task(timed(call))
            await asyncio.sleep(0.5)
    """
    with running(tmp_path, program, nodes, has_client) as pump:
        until(pump, lambda: len(said(pump, "ready")) == len(pump.boards))
        pump.boards[-1].lose_link(60_000)

        until(pump, lambda: len(numbers(pump, "took")) == 4, 40)
        assert all(5000 <= ms < 5200 for ms in numbers(pump, "took"))
