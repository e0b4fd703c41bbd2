"""What the host says about wrong and empty logs is true, and its advice works when followed."""

from dataclasses import replace
from pathlib import Path

import pytest

from host_tools.client import NotCommitted, Unknown
from host_tools.client.reports import schedules
from host_tools.client.reports.status import Status, parsed
from host_tools.ops import doctor
from host_tools.ops.backup.salvage import replay
from host_tools.ops.deploy.network import network
from host_tools.ops.deploy.outcome import DeployError
from host_tools.ops.diagnosis import findings, foundings, health, majority
from host_tools.ops.diagnosis.survey import Survey
from host_tools.ops.ota import Reached
from tests.product.harness.sites import site_of
from tests.product.test_foundings import begin_afresh, grow


def remedy_of(site):
    site.simulation.run(6)
    return majority.missing(parsed(site.client.statuses()), {}).remedy


def wipe(site, *ids):
    site.erase(*ids)
    site.simulation.run(3)
    site.start(*ids)


def salvaged_keys(site, id):
    return replay.salvage(bytes(site.boards[id].flash.data), False).contents.entries


def test_added_voters_with_empty_logs_count_as_empty():
    with site_of(3, joining=(2, 3)) as site:
        site.join(1)
        site.start(2)
        assert site.report() == ([], "")  # It only waits to be added.
        for id in 2, 3:
            site.client.add_member(site.boards[id].member)
            site.join(id)
        site.put("mode", "kept")
        wipe(site, 2, 3)

        assert site.report()[0][1:] == [("node 2", "empty"), ("node 3", "empty")]
        assert remedy_of(site).startswith("switch off nodes 2 and 3 and run `raftctl recover`")
        site.stop(2, 3)
        site.client.recover(1, [1])
        assert site.client.get("mode") == b"kept"


@pytest.mark.slow
def test_untrusted_and_empty_voters_count_together():
    with site_of() as site:
        site.join(1, 2, 3)
        site.client.transfer(1)
        site.put("mode", "kept")
        site.erase(2, 3)
        site.start(2, 3)
        assert remedy_of(site).startswith("switch off nodes 2 and 3")
        assert "nodes 2 and 3 may have newer data" in remedy_of(site)
        wipe(site, 1)

        assert remedy_of(site).startswith("save the keys of nodes 2 and 3 with `raftctl salvage`")
        assert b"mode" in salvaged_keys(site, 2)
        site.erase(1, 2, 3)
        site.join(1, 2, 3)


@pytest.mark.slow
def test_a_log_that_only_a_learner_has_is_salvaged():
    with site_of(2, joining=(2,)) as site:
        site.join(1)
        site.put("mode", "kept")
        site.start(2)
        site.client.add_member(replace(site.boards[2].member, voter=False))
        site.simulation.run(4)
        wipe(site, 1)

        assert remedy_of(site).startswith("save the keys of node 2 with `raftctl salvage`")
        assert b"mode" in salvaged_keys(site, 2)


@pytest.mark.slow
def test_an_absent_voter_is_named_before_a_foreign_one():
    with site_of() as site:
        begin_afresh(site)
        site.stop(2)
        site.start(3)

        assert remedy_of(site).startswith("start node 2,")
        assert "may have newer data" in remedy_of(site)
        site.join(2)


def test_two_foundings_that_both_lead_are_reported_as_urgent():
    with site_of(3, joining=(2, 3)) as site:
        outdated = grow(site)
        assert not foundings.two_leaders(parsed(site.client.statuses()))
        site.stop(2, 3)
        site.erase(1)
        site.join(1, config=outdated)
        site.put("mode", "second")
        site.start(2, 3)

        assert "two foundings take writes now" in site.report()[1]


@pytest.mark.slow
def test_a_foreign_node_serves_no_stale_read_while_the_cluster_has_lost_its_leader():
    with site_of() as site:
        begin_afresh(site)
        site.client.transfer(1)
        site.start(3)
        site.simulation.run(6)
        site.stop(2)
        site.simulation.run(60)

        with pytest.raises(NotCommitted):
            site.client.local("mode", 3)


def test_a_recovery_that_cannot_commit_has_an_unknown_outcome():
    with site_of(5) as site:
        site.join(1, 2, 3, 4, 5)
        site.stop(2, 3, 4, 5)
        site.simulation.run(3)

        with pytest.raises(Unknown, match="not confirmed"):
            site.client.recover(1, [1, 2])
        assert site.boards[1].node.core.members.ids == (1, 2)


def test_nothing_that_a_foreign_node_reports_is_taken_for_the_clusters():
    with site_of() as site:
        begin_afresh(site)
        site.start(3)
        site.simulation.run(6)
        statuses, cluster = site.client.statuses(), site.client.cluster
        with pytest.raises(NotCommitted, match="node 3 answers, but"):
            site.client.local("mode", 3)
    statuses[3] |= {"jobs": {"pump": ["running", 1, ""]}, "silent": {"1": 10**6}}
    statuses[1]["silent"] = {"3": 10**6}
    statuses = parsed(statuses)
    boards = [doctor.as_told(cluster.nodes[id], statuses[id], Path()) for id in statuses]
    reached = Reached(
        Status(statuses[3].fields | {"deployed": "mark"}), cluster, (), is_foreign=True
    )

    found = doctor.findings(boards, [], None, {}, Survey(cluster, statuses))

    assert [one.where for one in found if one.severity == doctor.ERROR] == ["node 3"]
    assert not [*health.notes(statuses), *schedules.jobs(statuses, {})]
    assert not findings.silences(statuses) and not reached.has_vote
    with pytest.raises(DeployError, match="another founding"):
        network.check(reached, {"id": 3}, Path(), False)
