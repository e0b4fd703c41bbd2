"""What each safety rule of membership and of a lost flash is for. See rules.py."""

import pytest

from host_tools.scenarios import Violation
from raft.consensus.doubt import Recovery
from raft.consensus.membership import Membership, Reconfiguration
from raft.consensus.raft import Raft
from raft.consensus.rpc import TRANSFER
from tests.firmware.consensus.rules import (
    LOST,
    assert_recovers,
    attempt,
    campaign,
    commit,
    commit_without,
    core_without,
    grow_to_five,
    led_by_1,
    take,
)


def a_change_moves_one_voter(core):
    s = led_by_1(core, learners=(4, 5))
    attempt(s.change, 1, (4, 5), "voter")
    return commit_without(s, 2, 3)


def a_change_waits_for_the_commit_of_the_one_before(core):
    s = led_by_1(core, learners=(4, 5))
    for node in 4, 5:
        attempt(s.change, 1, node, "voter")
    return commit_without(s, 2, 3)


def a_change_waits_for_a_commit_of_the_leaders_term(core):
    """Ongaro, raft-dev, 2015: {2, 3} of nodes 2 to 4, and {1, 4, 5} of nodes 1 to 5."""
    s = led_by_1(core, 4, learners=5)
    s.isolate(1, 5)
    s.change(1, 5, "voter")
    s.deliver_all()
    s.restart(1)
    s.win(2)
    s.heal()
    s.isolate(2, 3)
    attempt(s.change, 2, 1, "out")
    commit(s, 2)
    campaign(s, 1)
    return s


def a_removed_leader_does_not_count_its_own_copy(core):
    s = led_by_1(core, 4)
    s.change(1, 1, "out")
    s.deliver(1)
    s.lose((3, 4))
    s.isolate(3, 4)
    commit(s, 1)
    campaign(s, 3)
    return s


def a_learners_copy_does_not_count(core):
    s = led_by_1(core, learners=(4, 5))
    s.isolate(2, 3)
    s.write(1, "x=1")
    s.beat(1, 8)
    assert s[4].written == ["x=1"]
    campaign(s, 2)
    return s


def a_learners_vote_does_not_count(core):
    """A successor asks the leader that has given up its vote, so that it learns of the new term."""
    s = led_by_1(core, 4)
    s.change(1, 1, "learner")
    late = take(s, TRANSFER, 2)
    s.deliver_all()
    s.isolate(1, 2)
    s.elect(3)
    commit(s, 3)
    s.release(late)
    s.deliver_all()
    return s


def a_follower_uses_the_last_configuration_in_its_log(core):
    s = led_by_1(core, learners=(4, 5))
    grow_to_five(s)
    return commit_without(s, 2, 3)


def a_configuration_outlasts_a_restart(core):
    s = led_by_1(core, learners=(4, 5))
    grow_to_five(s)
    s.restart(2)
    return commit_without(s, 2, 3)


def a_configuration_is_undone_with_its_entry(core, compacts=False):
    """Or node 1 takes {1, 3} for a majority of nodes 1 to 3, while there are five."""
    s = led_by_1(core, 4, learners=5)
    s.isolate(1)
    s.change(1, 4, "out")
    s.elect(2)
    if compacts:
        s.compact(2)
    s.heal()
    s.beat(2, 10)
    s.isolate(1, 3)
    s.change(2, 5, "voter")
    commit(s, 2)
    campaign(s, 1)
    return s


def with_its_copy_lost(s, knows):
    s.isolate(2)
    commit(s, 1)
    s.crash(1)
    s.wipe(3, knows)
    s.heal()
    campaign(s, 2)
    return s


def a_node_that_joins_empty_has_no_vote(core):
    """It may have had its id before, with another flash."""
    s = led_by_1(core, 2, learners=3)
    s.change(1, 3, "voter")
    s.beat(1)
    return with_its_copy_lost(s, knows=False)


def a_node_in_doubt_has_no_vote(core):
    return with_its_copy_lost(led_by_1(core), knows=True)


def a_node_in_doubt_does_not_count_for_a_commit(core):
    """It has forgotten term 2, and follows the leader of term 1."""
    s = led_by_1(core)
    s.isolate(1)
    s.elect(2)
    commit(s, 2)
    s.wipe(3)
    s.heal()
    s.isolate(2)
    s.beat(1, 2)
    commit(s, 1, "y=1")
    return s


def a_leader_ends_a_doubt_only_with_the_other_voters(core):
    return a_node_in_doubt_does_not_count_for_a_commit(core)


RULES = {
    a_change_moves_one_voter: (Reconfiguration.propose, "len(moved) > 1 or ", ""),
    a_change_waits_for_the_commit_of_the_one_before: "TwoChangesAtOnce",
    a_change_waits_for_a_commit_of_the_leaders_term: "ChangeBeforeAnEntryOfItsTerm",
    a_removed_leader_does_not_count_its_own_copy: "RemovedLeaderCountsItself",
    a_learners_copy_does_not_count: "LearnersCount",
    a_learners_vote_does_not_count: (Raft._count_votes, "if votes <", "if len(self._votes) <"),
    a_follower_uses_the_last_configuration_in_its_log: (
        Raft._store_entry, "entry[1] == rpc.CONFIG", "False",
    ),
    a_configuration_outlasts_a_restart: (Membership.__init__, "core.log.configurations()", "()"),
    a_configuration_is_undone_with_its_entry: (
        Raft._store_entry, "self.membership.on_truncated(index)", "pass",
    ),
    a_node_that_joins_empty_has_no_vote: "BlankNodeVotes",
    a_node_in_doubt_has_no_vote: (Recovery.may_vote_for, "candidate == self.partner", "True"),
    a_node_in_doubt_does_not_count_for_a_commit: (Raft._reply_to_leader, "if self.doubt", "if 0"),
    a_leader_ends_a_doubt_only_with_the_other_voters: (
        Recovery._restore_vote, "self.core.commit <= last", "False",
    ),
}  # fmt: skip


@pytest.mark.parametrize("scenario", RULES)
def test_rule(scenario):
    assert_recovers(scenario(Raft))


@pytest.mark.parametrize("scenario", RULES)
def test_without_the_rule_the_write_is_lost(scenario, monkeypatch):
    core = core_without(RULES[scenario], monkeypatch)

    with pytest.raises(Violation, match=LOST):
        scenario(core)
