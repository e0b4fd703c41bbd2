"""Boards whose network gives them other addresses: they find each other again, and lose nothing."""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from host_tools.client import Client
from host_tools.client.finding import resolver
from host_tools.config.cluster import AUTO
from tests.boards import callers, deployed
from tests.boards.callers import Caller
from tests.boards.world import Board, World

pytestmark = pytest.mark.slow

NODES = (1, 2, 3)
START_MS = 4000  # of a board, until its node takes part
SOON_MS = 10_000  # until there is a leader, and a client has found it
STEP_MS = 100
PATIENCE_S = 30.0  # of a client, in the boards' time

ADDRESSES, NAMES = "addresses", "names"  # what the hosts of cluster.toml are


class Home:
    """Three boards, and what a person does with them. hosts: AUTO, ADDRESSES or NAMES."""

    def __init__(self, folder: Path, hosts: str) -> None:
        self.world = World(11)
        self.names = self.world.names = {}
        self.hosts = hosts
        self._at = {node: f"10.0.0.{node}" for node in NODES}
        self._networks = 0
        self._described = deployed.cluster(folder, len(NODES), {})
        self.describe()
        self.boards = [
            Board(self.world, node, deployed.flash(self._described, node)) for node in NODES
        ]
        callers.take_over(self.world)

    def describe(self) -> None:
        """Let cluster.toml, and the name server, say where boards are."""
        told = {f"board-{node}.local": self._at[node] for node in NODES}
        self.names.update(told)
        hosts = {AUTO: dict.fromkeys(NODES, AUTO), ADDRESSES: self._at}
        wanted = hosts.get(self.hosts) or dict(zip(NODES, told, strict=True))
        nodes = {i: replace(m, host=wanted[i]) for i, m in self._described.nodes.items()}
        self._described = replace(self._described, nodes=nodes)
        self._described.path.write_text(self._described.to_toml(), encoding="utf-8")

    def deploy(self) -> None:
        for board in self.boards:
            deployed.deploy(self._described, board.id, board.flash)

    def switch(self, on: bool) -> None:
        for board in self.boards:
            if on:
                board.power_on()
            else:
                board.power_off()
        self.run(START_MS)

    def move(self, *boards: Board) -> None:
        """To another network."""
        self._networks += 1
        for board in boards:
            self._at[board.id] = f"10.0.{self._networks}.{board.id}"
            board.move(self._at[board.id])
        self.describe()

    def run(self, ms: int) -> None:
        self.world.timeline.run_until(self.world.timeline.now + ms)

    def count_to(self, number: int) -> None:
        """There is a leader soon, which has all that was acknowledged, and takes one more."""
        done: list[int] = []
        Caller(self.world, self._count, done)
        end = self.world.timeline.now + SOON_MS
        while not done and self.world.timeline.now < end:
            self.run(STEP_MS)
        assert done == [number], [board.log.read_text()[-2000:] for board in self.boards]

    def _count(self, done: list[int]) -> None:
        with Client(self._described.path, PATIENCE_S) as client:
            done.append(client.add("moves"))
            self.leader = self.boards[client.leader - 1]


@pytest.fixture(params=[AUTO, ADDRESSES, NAMES])
def home(
    tmp_path: Path, request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch
) -> Iterator[Home]:
    made = Home(tmp_path, request.param)

    class Names(resolver.Names):
        """As the boards' name server has them, and at once."""

        def look_up(self, names: Iterable[str]) -> None:
            known = made.names
            self.found.update({name: known[name] for name in names if name in known})

    monkeypatch.setattr("host_tools.client.transport.protocol.Names", Names)
    try:
        yield made
    finally:
        for board in made.boards:
            if board.is_on:
                board.power_off()


def test_a_home_that_has_moved_has_a_leader_again(home: Home) -> None:
    home.switch(True)
    home.count_to(1)

    # when there is another router, after a power cut
    home.switch(False)
    home.move(*home.boards)
    if home.hosts == ADDRESSES:
        home.deploy()
    home.switch(True)

    home.count_to(2)


def test_addresses_change_while_boards_run(home: Home) -> None:
    home.switch(True)
    home.count_to(1)

    home.move(home.leader)
    home.count_to(2)
    home.move(next(board for board in home.boards if board is not home.leader))
    home.count_to(3)
    if home.hosts != ADDRESSES:  # which nobody has told the boards
        home.move(*home.boards)
        home.count_to(4)


@pytest.mark.parametrize("home", [NAMES], indirect=True)
def test_boards_start_before_their_name_server_knows_them(home: Home) -> None:
    known = dict(home.names)
    home.names.clear()
    home.switch(True)
    home.run(SOON_MS)

    home.names.update(known)

    home.count_to(1)
    assert not any(board.ends for board in home.boards)
