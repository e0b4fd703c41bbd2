"""Keys that expire, in simulated clusters under all faults (cluster/expiring.py)."""

import pytest

from raft import requests
from raft.node.server import reaper
from raft.state.expiry import Expiry
from tests.cluster import simulator
from tests.cluster.calm import calm, until
from tests.cluster.clients import OPEN, PUT
from tests.cluster.expiring import ExpiringWorld
from tests.cluster.invariants import Violation

SEEDS = range(1, 13)
STEPS = 6000


def happened_in(seeds):
    total = {}
    for seed in seeds:
        for what, count in simulator.run(seed, STEPS, kind=ExpiringWorld).watch.happened.items():
            total[what] = total.get(what, 0) + count
    return total


@pytest.mark.slow
def test_keys_end_never_early_and_alike_on_all_nodes():
    happened = happened_in(SEEDS)

    assert happened["keys expired"] > 30
    assert happened["keys expired under a later leader"] > 10
    assert happened["deadlines restored"] > 20
    assert happened["crashes"] > 50 and happened["watched changes"] > 50


def _a_second_early(self, head, now, is_due=Expiry.is_due):
    return is_due(self, head, now + 1)


@pytest.mark.slow_variants
@pytest.mark.parametrize(
    ("name", "mistake", "violation"),
    [
        ("is_due", _a_second_early, "ends after"),
        ("discard", lambda self, head: None, "doesn't expire|another state"),
        ("snapshot", lambda self: iter(()), "restored another state"),
    ],
)
def test_the_simulator_finds_mistakes(monkeypatch, name, mistake, violation):
    monkeypatch.setattr(Expiry, name, mistake)

    with pytest.raises(Violation, match=violation):
        happened_in(SEEDS)


def test_a_key_ends_in_a_quiet_cluster_whose_leaders_last_less_than_its_time(monkeypatch):
    # given a key for 12 s, and no other write
    monkeypatch.setattr(reaper, "CHECKPOINT_S", 2)
    world = ExpiringWorld(1, adapt=calm)
    world.draining = True
    client = world.clients[0]
    client._command_of = lambda size: requests.put(b"k", b"v", 12)
    for what in OPEN, PUT:
        client.begin(what, b"", 0, 1)
        until(world, lambda: client.is_idle)
    assert list(world.watch.expiring) == [b"k"]

    # when each leader is killed after 4 s
    for _ in range(6):
        end = world.now + 4_000_000
        until(world, lambda end=end: world.now > end and world.leaders())
        world.does("crash", world.leaders()[0].id)

    assert world.watch.happened["keys expired under a later leader"] == 1
