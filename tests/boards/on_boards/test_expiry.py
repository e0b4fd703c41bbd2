"""Keys that expire, on deployed boards with no more heap than an ESP32 has."""

import pytest

from host_tools.client import Client, NotCommitted
from host_tools.client.reports.overview import leader_of, usage_of
from tests.boards import callers
from tests.boards.apps import running
from tests.boards.greenhouse import Greenhouse
from tests.boards.world import SCARCE_HEAP

pytestmark = pytest.mark.slow

SETTLE_MS = 20_000  # the status code is unloaded by then
PRESENCE = """
# "app": {"name": "mine"}
import asyncio
from raft import Node

node = Node.from_config()
alive = node.dict("alive")
alive.on_change(lambda board, value: value or print("gone:", board))

@node.task
async def announce():
    while True:
        await alive.set(str(node.id), True, ttl_s=10)
        await asyncio.sleep(3)

node.run()
"""


@pytest.fixture
def house(tmp_path, request):
    running.write(tmp_path, PRESENCE)
    made = Greenhouse(tmp_path, 3, {}, SCARCE_HEAP, request.param, is_measured=True)
    yield made
    made.end()
    callers.give_back()


def pass_time(house, ms):
    house.world.timeline.run_until(house.world.timeline.now + ms)


def ask(house, function):
    def work():
        with Client(house.described.path) as client:
            function(client)

    house.do(work)


def gone(board):
    return [line[6:] for line in board.log.read_text().splitlines() if line.startswith("gone: ")]


@pytest.mark.parametrize("house", ["mine"], indirect=True)
def test_boards_tell_who_is_alive(house):
    pass_time(house, 30_000)
    leader = house.boards[leader_of(house.statuses()) - 1]
    others = [board for board in house.boards if board is not leader]
    assert "Traceback" not in house.said(), "the first put waits for the announcements"
    for board in house.boards:
        assert "task=announce" not in board.log.read_text(), "loading code isn't the app's fault"

    leader.power_off()

    pass_time(house, 6_500)
    assert [gone(board) for board in house.boards] == [[], [], []]
    pass_time(house, 10_000)
    assert [gone(board) for board in others] == [[str(leader.id)]] * 2


@pytest.mark.parametrize("house", ["shared_settings"], indirect=True)
def test_they_take_no_more_heap_than_the_store_counts_and_give_it_back(house):
    def measured():
        used = usage_of(house.statuses()).used
        pass_time(house, SETTLE_MS)
        return used, [board.memory.lives for board in house.boards]

    def fill(client):
        with pytest.raises(NotCommitted, match="no memory left"):
            for number in range(100):
                client.put(f"alive/{number}", "yes", ttl_s=60)

    ask(house, lambda client: client.put("lamp", "on"))
    used, before = measured()

    for write in lambda client: client.put("alive/0", "yes", ttl_s=60), fill:
        ask(house, write)
        more, now = measured()
        assert max(heap - old for heap, old in zip(now, before)) <= more - used

    pass_time(house, 80_000)
    left, after = measured()
    assert left == used
    assert max(heap - old for heap, old in zip(after, before)) < 1800, "tables stay grown"
    ask(house, lambda client: client.put("alive/0", "again", ttl_s=60))
    assert "Traceback" not in house.said()
