"""A deployment that changes how much room boards have for keys and values."""

import re
from pathlib import Path
from statistics import median

import pytest

from host_tools.client import Client
from host_tools.client.reports.overview import usage_of
from host_tools.ops.deploy.job import Job
from host_tools.ops.deploy.rollout import Rollout
from host_tools.ops.deploy.route import Options
from host_tools.toolchain import building
from raft.state.kv import SLACK_BYTES
from tests.boards import callers, deployed
from tests.boards.apps import running
from tests.boards.apps.running import BOARD, NODE
from tests.boards.deployed import SECRETS
from tests.boards.fill import VALUE, fill_up
from tests.boards.greenhouse import Greenhouse
from tests.boards.world import SCARCE_HEAP

pytestmark = pytest.mark.slow

KB = 1024
ROOM = 2 * KB  # that the large app leaves; with more, a board may just hold a full store
# The large app's plan counts on a loan of 11 KB. These boards lend only what its start needs.
LOAN = 4 * KB
SNAPSHOT_BYTES = 6500  # that it takes to receive one
HEAP = f"{int(SCARCE_HEAP.removesuffix('k')) + LOAN // KB}k"


@pytest.fixture
def house(tmp_path):
    made = Greenhouse(tmp_path, 3, {}, HEAP)
    yield made
    made.end()
    building.forget()


def write_large_app(folder: Path) -> None:
    """As large as it takes to leave ROOM, whatever the size of the firmware."""
    for count in range(100):
        constants = "".join(f"t{i} = b'{i:03}{'.' * 500}'\n" for i in range(count))
        running.write(folder, constants, before=NODE, after="node.run()\n")
        if building.build("mine", BOARD, folder).memory.room_kb * KB == ROOM:
            return


def deploy(house: Greenhouse, node: int, force: bool = False) -> Job:
    jobs: list[Job] = []
    rollout = Rollout(house.described, SECRETS, Options(force=force), lambda *step: None)
    house.do(lambda: jobs.extend(rollout.run([node], [])))
    return jobs[0]


def until(house: Greenhouse, holds) -> None:
    def wait() -> None:
        with Client(house.described.path) as client:
            while len(told := client.statuses()) < 3 or not holds(told):
                callers.sleep(500)

    house.do(wait)


def limits(told) -> set[int]:
    return {usage_of({0: status}).ram for status in told.values() if "state" in status}


def test_an_app_that_leaves_too_little_is_refused_and_if_forced_nothing_is_lost(house, tmp_path):
    file = house.described.path
    house.do(lambda: fill_up(file))
    before = house.versions()
    write_large_app(tmp_path)
    house.change(app={"name": "mine"})

    refused = deploy(house, 1)

    assert "room for 2.0 KB of keys and values, and the cluster holds 8." in refused.problem
    assert house.versions() == before

    # when it is forced upon one board, that one says so, and sets the limit
    assert deploy(house, 1, force=True).problem == ""
    until(house, lambda told: told[1].get("overfull") and limits(told) == {ROOM})

    # it keeps its heap free for the snapshot that will bring it back
    polled = len(house.boards[0].log.read_text())  # Polls keep the evictable status code loaded.
    house.world.timeline.run_until(house.world.timeline.now + 20_000)
    waiting = re.findall(r"stat applied=0 .* heap=(\d+)", house.boards[0].log.read_text()[polled:])
    assert median(map(int, waiting)) > SNAPSHOT_BYTES + ROOM + SLACK_BYTES + 2 * KB

    # and a board that leads brings it back as soon as the keys fit
    def keep_ten() -> None:
        with Client(file) as client:
            for key in client.keys()[10:]:
                client.delete(key)
            assert client.get("key-009", 1) == VALUE

    house.do(keep_ten)
    assert house.statuses()[1]["restarts"] == 0

    # and another board takes that app without going through the fuller state again
    assert deploy(house, 2).problem == ""
    assert " overfull " not in house.boards[1].log.read_text()


def test_when_all_boards_are_overfull_the_earlier_app_brings_every_key_back(house, tmp_path):
    file, earlier = house.described.path, house.described.app
    stores = []

    def read_all() -> None:
        with Client(file) as client:
            stores.append({key: client.get(key) for key in client.keys("")})

    house.do(lambda: fill_up(file))
    house.do(read_all)
    write_large_app(tmp_path)
    house.change(app={"name": "mine"})
    for board in house.boards:  # as `deploy --force --at-once` does by cable
        board.power_off()
        deployed.deploy(house.described, board.id, board.flash)
        board.power_on()
    until(house, lambda told: all(status.get("overfull") for status in told.values()))

    house.change(app=earlier)
    assert deploy(house, 2).problem == ""

    until(house, lambda told: told[2]["role"] == "leader")
    house.do(read_all)
    assert len(stores[0]) > 50 and stores[1] == stores[0]
