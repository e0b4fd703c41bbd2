"""The rules of a founding hold in every state, and the search notices when they are taken out."""

import pytest

from raft.node.founding import adoption, voting
from tests.cluster.founding.search import NO_LEADER, QUICK, SECOND_CLUSTER, Bounds, search

LONE_FOUNDER = Bounds(2, founders=1, elections=2, erasures=1, changes=1)


@pytest.mark.slow
@pytest.mark.parametrize("name", QUICK)
def test_no_state_breaks_a_rule(name):
    result = search(QUICK[name])

    assert not result.broken, result
    assert result.states > 1000


@pytest.mark.slow
def test_without_the_record_an_erased_lone_founder_founds_a_second_cluster(monkeypatch):
    assert not search(LONE_FOUNDER).broken
    monkeypatch.setattr("tests.cluster.founding.search.recorded", lambda project, members: project)

    assert search(LONE_FOUNDER).broken == SECOND_CLUSTER


def test_without_the_vote_of_an_unmet_founder_two_of_three_elect_nobody(monkeypatch):
    monkeypatch.setattr(adoption, "NOT_MET", voting.MET)

    assert search(QUICK["late founders"]).broken == NO_LEADER
