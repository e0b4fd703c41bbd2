"""The rules hold on random walks, and the walks notice when one is taken out."""

import pytest

from raft.consensus.doubt import Recovery
from raft.node.founding import adoption, meeting
from tests.cluster.founding.search import LOST_WRITE, NO_LEADER, Broken
from tests.cluster.founding.walk import NO_VOTE, SIZES, Walk, walks
from tests.cluster.mutants.persistence import TrustWithoutAskingTheOthers


@pytest.mark.slow_variants
@pytest.mark.parametrize("count", [25, pytest.param(300, marks=pytest.mark.slow)])
@pytest.mark.parametrize("size", SIZES)
def test_no_walk_breaks_a_rule(size, count):
    seen = walks(size, range(count))

    assert seen["losses under a leader"] and seen["coincidences"] <= count // 25
    assert size < 5 or seen["losses beside another"] and seen["recoveries beside a dead node"]


def test_a_founder_that_has_left_for_another_id_keeps_its_vote():
    walk = Walk(5, 1)
    walk.project = walk.project._replace(founders=walk.ids)
    late, leaver, *rest = sorted(walk.ids, key=lambda id: walk.nodes[id].frozen().claim.id)
    for node in list(walk.nodes.values()):
        walk._restart(node)
    for _ in range(2):
        walk._beat([leaver, *rest])
    walk._greet(leaver, late)
    while not walk.committed:
        walk._beat(rest)

    for _ in range(60):
        walk._beat([leaver, *rest[:2]])

    assert walk.nodes[leaver].core.role_name() in ("leader", "follower")
    assert walk.nodes[leaver].entries


def test_without_the_vote_for_a_partner_a_damaged_pair_elects_nobody(monkeypatch):
    monkeypatch.setattr(meeting, "_is_partner", lambda *_: False)

    with pytest.raises(Broken, match=NO_LEADER):
        walks(2, range(100))


def test_a_founder_that_joins_a_leader_without_a_majority_leaves_five_without_one(monkeypatch):
    monkeypatch.setattr(adoption, "LEADER_TIMEOUTS", 0)

    with pytest.raises(Broken, match=NO_LEADER):
        walks(5, range(100, 300))


def test_a_leader_that_waits_for_all_voters_leaves_a_minority_untrusted(monkeypatch):
    vouch = Recovery._restore_vote

    def vouch_for_one_alone(self, leading, peer):
        if sum(other.doubts for other in leading.peers.values()) == 1:
            vouch(self, leading, peer)

    monkeypatch.setattr(Recovery, "_restore_vote", vouch_for_one_alone)

    with pytest.raises(Broken, match=NO_VOTE):
        walks(5, range(100))


def test_a_deposed_leader_that_vouches_by_itself_loses_a_write(monkeypatch):
    monkeypatch.setattr(Recovery, "_restore_vote", TrustWithoutAskingTheOthers._restore_vote)

    with pytest.raises(Broken, match=LOST_WRITE):
        walks(3, range(100))
