"""A minority votes again after any mix of damaged, erased and dead nodes, and no write is lost."""

from itertools import combinations_with_replacement

import pytest

from host_tools.folders import FIRMWARE
from raft.storage.sector import HEADER_BYTES, SECTOR_BYTES
from tests.product.harness.sites import site_of

pytestmark = pytest.mark.slow

LOSSES = "garbled", "beheaded", "wiped", "erased"
MIXES = [(count, (loss,)) for count in (2, 4) for loss in LOSSES]
MIXES += [(5, pair) for pair in combinations_with_replacement((*LOSSES, "dead"), 2)]


def found(site, firmwares):
    for id in site.boards:
        site.start(id, firmware=firmwares.get(id, FIRMWARE))
    site.until(lambda: all(map(site.votes, site.boards)))
    for number in range(12):
        site.put("mode", f"kept {number}")
    site.simulation.run(1)


def lose(site, losses):
    """losses: what happens to each node. Returns the nodes that run afterwards."""
    for id, loss in losses.items():
        board = site.boards[id]
        newest = board.node.store.newest * SECTOR_BYTES
        board.cut_power()
        if loss == "erased":
            board.erase()
            site.start(id)
        elif loss == "wiped":
            board.flash.wipe()
        elif loss != "dead":
            at = board.flash.data.index(b"kept 8") if loss == "garbled" else newest + HEADER_BYTES
            board.flash.data[at : at + 4] = bytes(4)
        if loss not in ("dead", "erased"):
            board.restore_power()
    return [id for id in site.boards if losses.get(id) != "dead"]


def check_recovery(site, losses):
    running = lose(site, losses)

    site.until(lambda: all(map(site.votes, running)))

    damaged = [loss for loss in losses.values() if loss not in ("dead", "erased")]
    assert sum(" trusted " in line for line in site.lines) >= len(damaged)
    spare = len(running) - len(site.boards) // 2 - 1
    site.stop(*[id for id in running if id not in losses][:spare])
    site.simulation.run(4)
    assert site.client.get("mode") == b"kept 11"


@pytest.mark.parametrize("leader_survives", [True, False])
@pytest.mark.parametrize(("count", "losses"), MIXES, ids=str)
def test_all_running_nodes_vote_again(count, losses, leader_survives):
    with site_of(count) as site:
        found(site, {})
        ids = sorted(site.boards, key=lambda id: bool(site.boards[id].node.core.leading))
        check_recovery(site, dict(zip(ids if leader_survives else reversed(ids), losses)))


@pytest.mark.parametrize("loss", LOSSES)
@pytest.mark.parametrize("released_nodes", [(1,), (2, 3, 4)], ids=["lost", "others"])
def test_the_nodes_of_one_version_heal_a_node_of_the_other(released, released_nodes, loss):
    with site_of(4) as site:
        found(site, dict.fromkeys(released_nodes, released))
        check_recovery(site, {1: loss})


@pytest.mark.parametrize("other", LOSSES)
def test_a_pair_without_an_intact_log_elects_no_leader(other):
    with site_of(2) as site:
        found(site, {})
        lose(site, {1: "garbled", 2: other})

        assert not site.simulation.run(15, lambda: site.votes(1) or site.votes(2))
