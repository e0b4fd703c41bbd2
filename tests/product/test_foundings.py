"""Logs of different foundings never mix, and no rightful member is refused."""

from contextlib import suppress

import pytest

from host_tools.client import ClusterError, NotCommitted
from host_tools.folders import FIRMWARE
from host_tools.ops.diagnosis import verdict
from tests.product.harness.sites import Site, site_of


@pytest.fixture
def site():
    with site_of() as made:
        yield made


def begin_afresh(site, firmware=FIRMWARE):
    """Node 3 is off, and keeps a log with a higher term than the new cluster's."""
    for _ in range(3):
        site.join(1, 2, 3, firmware=firmware)
    site.put("mode", "first try")
    site.simulation.run(1)
    site.stop(3)
    site.erase(1, 2)
    site.join(1, 2)
    site.put("mode", "for real")


def test_an_old_log_is_named_and_the_advice_makes_the_cluster_whole(site):
    begin_afresh(site)
    site.start(3)

    problems, advice = site.report()

    assert problems == [("node 3", "foreign")] and "raftctl erase 3" in advice
    site.erase(3)
    site.join(3)
    assert site.report() == ([], "") and site.client.get("mode") == b"for real"


def test_an_old_log_makes_no_majority_and_keeps_its_data(site):
    begin_afresh(site)
    site.stop(2)
    site.start(1, 3)

    problems, advice = site.report()

    assert problems[0] == ("cluster", "no_majority")
    assert "either may have the data" in advice and "erase" not in advice
    site.stop(1)
    site.client.recover(3, [3])
    assert site.client.get("mode") == b"first try"


@pytest.mark.slow
def test_the_id_outlasts_snapshots(site):
    site.join(1, 2, 3)
    before = site.boards[3].node.store.founding[:4]
    site.compact(3)
    site.stop(1, 2)
    site.start(3)
    site.until(lambda: site.boards[3].node)

    assert site.boards[3].node.store.founding[:4] == before != bytes(4)


def test_empty_founders_wait_while_a_peer_has_history(site):
    site.join(1, 2, 3)
    site.erase(1, 2)
    site.simulation.run(3)
    site.start(1, 2)

    problems, advice = site.report()

    assert problems == [("cluster", "no_majority"), ("node 1", "empty"), ("node 2", "empty")]
    assert "raftctl recover" in advice
    site.erase(3)
    site.join(3)


def test_late_founders_get_their_votes_while_another_never_comes():
    with site_of(7) as site:
        site.join(1, 2, 3, 4)
        site.join(5, 6)
        site.stop(1, 2)
        site.simulation.run(3)

        site.put("mode", "written")


def test_an_erased_founder_gets_no_vote_from_a_founder_that_never_got_an_entry(site):
    site.start(1, 2, 3)
    site.until(lambda: any("precandidate" in line for line in site.lines))
    hosts = [board.host for board in site.boards.values()]
    site.simulation.network.cuts |= {pair for h in hosts for pair in [(h, hosts[2]), (hosts[2], h)]}
    site.put("mode", "first try")
    assert site.boards[3].node.store.founding[:4] == site.boards[1].node.store.founding[:4]
    site.stop(1)
    site.erase(2)
    site.simulation.network.cuts.clear()
    site.join(2)
    site.start(1)

    assert site.report()[0] == [("node 1", "foreign")]


@pytest.mark.slow
def test_recover_keeps_its_survivors_and_refuses_the_others():
    with site_of(5) as site:
        site.join(1, 2, 3, 4, 5)
        site.stop(3, 4, 5)
        site.simulation.run(3)
        site.client.recover(1, [1, 2])
        site.put("mode", "recovered")
        site.join(1, 2)
        for _ in range(4):
            site.join(3, 4, 5)

        assert {site.boards[id].node.core.leader for id in (1, 2)} in ({1}, {2})
        site.stop(3, 4, 5)
        assert site.client.get("mode") == b"recovered"


@pytest.mark.slow
def test_a_survivor_that_misses_its_recovery_joins_later():
    with site_of(5) as site:
        site.join(1, 2, 3, 4, 5)
        site.stop(2, 3, 4, 5)
        for _ in range(2):
            site.simulation.run(3)
            with suppress(ClusterError):
                site.client.recover(1, [1, 2])

        site.join(1, 2)


def grow(site):
    """From one node to three. Returns the first configuration, by which node 1 founds alone."""
    first = site.simulation.config(1)
    site.join(1)
    for id in 2, 3:
        site.client.add_member(site.boards[id].member)
        site.join(id)
    return first


@pytest.mark.slow_variants
@pytest.mark.parametrize("join_ms", [300, 3000, 10_000])
def test_an_erased_founder_of_a_grown_cluster_only_joins(join_ms):
    with site_of(3, joining=(2, 3)) as site:
        grow(site)
        site.put("mode", "kept")
        site.stop(2, 3)
        site.erase(1)
        site.boards[1].join_ms = join_ms
        site.start(1)

        assert not site.simulation.run(30, lambda: site.votes(1))
        assert site.client.statuses([1])[1]["no_vote"] == "cluster_exists"
        site.join(2, 3)
        site.until(lambda: site.votes(1))
        assert site.client.get("mode", 1) == b"kept"


@pytest.mark.slow
def test_a_grown_cluster_starts_afresh_only_with_the_word_of_every_voter():
    with site_of(3, joining=(2, 3)) as site:
        grow(site)
        site.erase(1, 2, 3)
        site.start(1, 2)

        assert "list only nodes 1 and 2" in site.report()[1] and not site.votes(1)
        site.start(3)
        site.until(lambda: all(map(site.votes, site.boards)))


@pytest.mark.slow
@pytest.mark.parametrize("left", [(1,), (1, 2), (2, 3)], ids=str)
def test_empty_nodes_start_afresh_once_the_lost_ones_are_not_listed(left):
    with site_of(3, joining=(2, 3)) as site:
        grow(site)
        site.erase(1, 2, 3)
        site.start(*left)
        assert "list only node" in site.report()[1]

        for id in left:
            config = site.simulation.config(id)
            listed = {key: one for key, one in config["nodes"].items() if int(key) in left}
            site.start(id, config={**config, "nodes": listed})

        site.until(lambda: all(map(site.votes, left)))


@pytest.mark.parametrize("count", [3, 5])
def test_founders_that_were_never_met_make_a_majority(count):
    early, late = range(1, count // 2 + 2), range(count // 2 + 2, count + 1)
    with site_of(count) as site:
        site.join(*early)
        site.put("mode", "kept")
        site.stop(*early[1:])
        site.simulation.run(3)

        site.join(*late)

        assert site.client.get("mode") == b"kept"


def test_a_late_founder_keeps_its_vote_beside_a_leader_that_has_lost_its_majority():
    with site_of(5) as site:
        site.join(1, 2, 3)
        site.put("mode", "kept")
        leader = site.boards[site.boards[1].node.core.leader]
        others = {1, 2, 3} - {leader.id}
        reach_only(site, 4, leader.id)
        site.start(4)
        site.until(lambda: site.boards[4].node and site.boards[4].node.greeter.foreign)
        site.stop(*others)
        site.until(lambda: not leader.node.core.leading)
        site.simulation.network.cuts.clear()

        site.join(5)

        assert site.votes(4) and site.client.get("mode") == b"kept"


def test_a_late_founder_that_reaches_only_a_working_leader_joins():
    with site_of(5) as site:
        site.join(1, 2, 3)
        reach_only(site, 4, site.boards[1].node.core.leader)

        site.join(4)


def reach_only(site: Site, id: int, peer: int) -> None:
    host = site.boards[id].host
    others = [board.host for board in site.boards.values() if board.id not in (id, peer)]
    site.simulation.network.cuts |= {pair for h in others for pair in [(h, host), (host, h)]}


def test_an_erased_founder_gets_no_vote_if_one_of_the_majority_has_met_it():
    with site_of(5) as site:
        site.join(1, 2, 3)
        site.stop(1)
        site.join(4)
        site.stop(2, 3)
        site.erase(4)
        site.start(1, 4)
        site.simulation.run(5)
        site.start(2)

        assert ("node 4", "empty") in site.report()[0] and not site.votes(2)


@pytest.mark.slow_variants
@pytest.mark.parametrize("erased", [1, 2])
def test_a_pair_goes_on_after_one_was_erased(erased):
    with site_of(2) as site:
        site.join(1, 2)
        site.put("mode", "kept")
        site.erase(erased)

        site.join(erased)

        assert site.client.get("mode", erased) == b"kept"


def test_an_erased_lone_founder_is_not_taken_for_the_cluster():
    with site_of(3, joining=(2, 3)) as site:
        outdated = grow(site)
        site.stop(2, 3)
        site.erase(1)
        site.join(1, config=outdated)
        site.start(2)

        problems, advice = site.report()

        assert problems == [("node 2", "foreign")] and "raftctl erase" not in advice


@pytest.mark.slow
def test_another_founding_that_the_host_does_not_ask_is_named_while_it_runs():
    def problems_after(seconds):
        site.simulation.run(seconds)
        return verdict.judge({1: site.client.statuses()[1]}, {}, (), {}).problems

    with site_of(3, joining=(2, 3)) as site:
        outdated = grow(site)
        site.stop(2, 3)
        site.erase(1)
        site.join(1, config=outdated)
        site.join(2, 3)
        assert problems_after(40) == [("node 2", "foreign"), ("node 3", "foreign")]

        site.stop(2, 3)
        assert problems_after(40) == []


def test_a_follower_notices_that_its_leader_returns_with_an_older_copy(site):
    site.join(1, 2, 3)
    leader = site.boards[site.boards[1].node.core.leader]
    lagging = leader.id % 3 + 1
    image, nvs = bytes(leader.flash.data), dict(leader.nvs)
    site.stop(lagging)
    site.put("mode", "kept")
    site.simulation.run(1)
    site.stop(leader.id)
    leader.flash.data[:], leader.nvs = image, nvs  # With a newer note, it would notice by itself.
    site.start(leader.id)

    site.until(lambda: any(" old_copy " in line for line in site.lines))
    with pytest.raises(NotCommitted):
        site.client.get("mode")
    site.join(lagging)
    site.until(lambda: site.votes(leader.id))
    assert site.client.get("mode") == b"kept"


@pytest.mark.parametrize(
    "seeds", [range(4), pytest.param(range(4, 200), marks=pytest.mark.slow)], ids=["few", "many"]
)
def test_a_founding_ends_with_all_founders_however_it_is_interrupted(seeds):
    for seed in seeds:
        with site_of((2, 3, 3, 4, 5, 7)[seed % 6], seed) as site:
            random, network = site.simulation.random, site.simulation.network
            network.lost, network.late = random.choice((0, 200)), random.choice((0, 200))
            for board in site.boards.values():
                board.join_ms = random.choice((300, 300, random.randint(300, 10_000)))
            site.start(*site.boards)
            for _ in range(8):
                site.simulation.run(random.uniform(0, 0.6))
                for board in site.boards.values():
                    board.restore_power()
                    if random.random() < 0.5:
                        board.cut_power_in_a_write(random.randrange(3))
            network.lost = network.late = 0
            for board in site.boards.values():
                board.restore_power()

            site.lines.append(f"seed {seed}")
            site.until(lambda: all(map(site.votes, site.boards)))


@pytest.mark.slow
@pytest.mark.parametrize("is_founded_by_release", [True, False])
def test_upgrades_and_rollbacks_refuse_no_member(site, released, is_founded_by_release):
    versions = [released, FIRMWARE] if is_founded_by_release else [FIRMWARE, released]
    site.join(1, 2, 3, firmware=versions[0])
    site.put("mode", "kept")
    for firmware in reversed(versions):
        for id in 1, 2, 3:
            site.join(id, firmware=firmware)
            if id == 1:
                site.compact(id)  # The record of the founding is then only in a snapshot.
            other = site.boards[id % 3 + 1]
            other.cut_power()
            site.simulation.run(3)
            assert site.client.get("mode") == b"kept"
            other.restore_power()
            site.until(lambda: all(map(site.votes, site.boards)))

    assert not [line for line in site.lines if " foreign " in line or " old_copy " in line]


@pytest.mark.slow
@pytest.mark.parametrize("is_upgraded", [True, False])
def test_the_old_log_of_the_release_is_refused(site, released, is_upgraded):
    begin_afresh(site, released)
    site.start(3, firmware=FIRMWARE if is_upgraded else released)

    assert site.report()[0] == [("node 3", "foreign")] and not site.votes(3)
    assert [site.boards[id].node.codec.repeated for id in (1, 2)] == [0, 0]


@pytest.mark.slow
@pytest.mark.parametrize("is_release_late", [True, False])
def test_a_late_founder_of_another_version_joins(site, released, is_release_late):
    first, late = (FIRMWARE, released) if is_release_late else (released, FIRMWARE)
    site.join(1, 2, firmware=first)
    site.join(3, firmware=late)
    site.simulation.run(5)
    site.stop(site.boards[3].node.core.leader)
    site.simulation.run(3)

    site.put("mode", "written")
