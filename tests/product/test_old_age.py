"""Single scenes of an old cluster: full rings, damaged values, and the next version's trial."""

import re
from contextlib import contextmanager, suppress

import pytest

from host_tools.client import ClusterError
from host_tools.folders import FIRMWARE
from host_tools.raftlib import capacity
from host_tools.simulation import Simulation
from raft.version import STATE_VERSION
from tests.product.harness.mutants import MUTANTS, edited
from tests.product.harness.pump import cluster

VALUES = {b"table/%d" % i: b"%04d" % i * 250 for i in range(28)}
UNEDITED = edited(())


class Plain:
    """Boards without an app."""

    def __init__(self, simulation, client):
        self.simulation = simulation
        self.client = client
        self.boards = list(simulation.boards.values())
        self.lines = []
        for board in self.boards:
            board.on_line = lambda board, line, time: self.lines.append(line)

    def version(self, board, firmware=FIRMWARE):
        config = self.simulation.config(board.id) | {"room_kb": 8, "flash_kb": 32}
        config |= {} if board.has_small_heap else {"state_kb": 40}
        del config["app"]
        return config, None, firmware

    def until(self, condition, seconds=30):
        assert self.simulation.run(seconds, condition), "\n".join(self.lines[-30:])

    def store_values(self):
        self.simulation.run(4)
        for key, value in VALUES.items():
            self.client.put(key, value)

    def write(self):
        self.client.put(b"table/0", VALUES[b"table/0"])

    def has_values(self):
        return {key: self.client.get(key) for key in VALUES} == VALUES

    def leader(self):
        return next((b for b in self.boards if b.node and b.node.core.leading), None)

    def outage(self):
        for board in self.boards:
            board.cut_power()
            board.restore_power()

    def cut_a_snapshot(self):
        def is_ending():
            nodes = [b.node for b in self.boards if b.node and b.node.compaction.writer]
            return any(node.store.coming.next > 20_000 for node in nodes)

        with suppress(ClusterError):
            while not self.simulation.run(0.05, is_ending):
                if not any(board.node and board.node.store.coming for board in self.boards):
                    self.write()
                elif not self.simulation.run(10, is_ending):
                    break
        self.outage()
        self.simulation.run(0.5)


@contextmanager
def plain(nodes=3, firmware=FIRMWARE, has_psram=False, edit=UNEDITED):
    with Simulation(cluster(nodes), 1) as simulation, simulation.computer().client(10) as client:
        scene = Plain(simulation, client)
        for board in scene.boards:
            board.has_small_heap = not has_psram
            board.edit = edit
            board.deploy(*scene.version(board, firmware))
            board.restore_power()
        yield scene


@pytest.mark.slow
@pytest.mark.parametrize("how, has_psram", [("deploy", False), ("update", False), ("update", True)])
def test_rings_that_broken_snapshots_have_filled_recover(how, has_psram):
    all_at_once = "raft.storage.compaction", "16 + self.haste", "16"
    wasteful = edited([*MUTANTS["nothing-is-reclaimed"].edits, all_at_once])
    with plain(has_psram=has_psram, edit=wasteful) as scene:
        scene.store_values()
        for _ in range(8):
            scene.cut_a_snapshot()
        assert not any(board.node.store.has_room(0) for board in scene.boards)
        with pytest.raises(ClusterError):
            scene.client.get(b"table/1")

        for board in scene.boards:
            board.edit = UNEDITED
            getattr(board, how)(*scene.version(board))
        assert scene.has_values()

        scene.write()
        assert scene.has_values()


@pytest.mark.slow
def test_a_hundred_power_cuts_in_snapshots_fill_no_ring():
    with plain(nodes=1) as scene:
        scene.store_values()
        for _ in range(100):
            scene.cut_a_snapshot()

        assert sum(" reclaimed " in line for line in scene.lines) > 90
        scene.write()
        assert scene.has_values()


def test_members_take_their_snapshots_at_different_times():
    with plain() as scene:
        scene.store_values()
        while not all(board.node.store.snapshot.index for board in scene.boards):
            scene.write()

        assert len({board.node.store.snapshot.index for board in scene.boards}) == 3


@pytest.mark.slow
@pytest.mark.parametrize("nodes", [1, 3])
def test_a_flipped_bit_in_a_long_value_of_every_node_loses_nothing(nodes):
    with plain(nodes) as scene:
        scene.store_values()
        for board in scene.boards:
            board.node.compaction.wanted = board.node.applied
        scene.until(lambda: all(board.node.store.snapshot.index for board in scene.boards))
        for board in scene.boards:
            board.flash.data[board.flash.data.rindex(b"0007" * 20)] ^= 4

        def has_values():
            """A node restarts when it reads the damaged value."""
            for _ in range(8):
                with suppress(ClusterError):
                    return scene.has_values()

        assert has_values()
        scene.outage()

        assert has_values()
        assert sum(" repaired " in line for line in scene.lines) > nodes // 2
        assert any(re.search(" crash .*damaged", line) for line in scene.lines)


def test_the_status_names_a_member_that_lags_and_one_whose_log_is_full():
    with plain(nodes=5) as scene:
        scene.store_values()
        full = scene.leader()
        lagging = next(board for board in scene.boards if board is not full)
        scene.simulation.network.max_bytes = {(b.host, lagging.host): 600 for b in scene.boards}
        full.node.store.has_room = lambda *arguments: False

        scene.write()
        scene.simulation.run(4)

        statuses = scene.client.statuses()
        assert {id for id in statuses if "log_full" in statuses[id]} == {full.id}
        assert {id for id in statuses if "behind" in statuses[id]} == {full.id, lagging.id}


def test_a_feature_waits_until_every_member_has_its_version_for_good(released):
    """The state of the next feature is one higher than the checkout's."""
    higher = STATE_VERSION + 1
    edit = edited([("raft.version", f"VERSION = {STATE_VERSION}\n", f"VERSION = {higher}\n")])

    def state_version():
        """(Node 1's own, the lowest of all members, the member that has it)"""
        scene.simulation.run(4)
        return tuple(scene.client.statuses([1])[1]["state_version"])

    with plain(firmware=released) as scene:
        *others, last = scene.boards
        held_back = higher, state_version()[0], last.id
        for board in others:
            board.edit = edit
            board.deploy(*scene.version(board))
        assert state_version() == held_back
        assert len({board.node.own_kv.get(b"\0") for board in scene.boards}) == 1

        last.edit = edit
        last.update(*scene.version(last))
        assert state_version() == held_back and "trial" in last.node.about

        scene.until(lambda: others[0].node.own_kv.version == higher)
        scene.outage()
        last.cut_power()  # the log knows the version of a member that is down
        assert state_version() == (higher, higher, 0)

        last.edit = UNEDITED
        last.deploy(*scene.version(last, released))
        last.restore_power()
        assert state_version() == held_back


def test_a_node_announces_a_larger_capacity_only_after_its_trial():
    def announced_kb():
        return capacity.announced(board.node.own_kv.get(b"\0"))[board.id][1] >> 10

    with plain(nodes=1) as scene:
        (board,) = scene.boards
        scene.simulation.run(8)
        config, *others = scene.version(board)

        board.update(config | {"room_kb": 12}, *others)
        scene.simulation.run(6)

        assert "trial" in scene.client.statuses()[1] and announced_kb() == 8
        scene.until(lambda: announced_kb() == 12)
