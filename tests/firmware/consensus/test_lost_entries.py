"""What each safety rule is for: a scenario that loses the committed write x=1 without that rule."""

import pytest

from host_tools.scenarios import Scenario, Violation
from host_tools.scenarios.scenes.stage import FILLER
from raft.consensus.raft import Raft
from tests.firmware.consensus.rules import (
    LOST,
    campaign,
    core_without,
    known_to_the_leader_alone,
    led_by_1,
)


class LogsNotCompared(Raft):
    def _is_up_to_date(self, m):
        return True


class OwnVoteIsEnough(Raft):
    def _count_votes(self):
        self._votes = list(self.members.voters)
        return super()._count_votes()


class VoteNotRestored(Raft):
    def __init__(self, node, founders, log, term, vote, *rest, **options):
        super().__init__(node, founders, log, term, 0, *rest, **options)


def a_vote_needs_an_up_to_date_log(core):
    s = led_by_1(core)
    s.isolate(3)
    s.write(1, "x=1")
    s.deliver_all()
    s.crash(1)
    s.heal()
    campaign(s, 3)
    return s


def a_later_term_counts_more_than_a_longer_log(core):
    s = led_by_1(core)
    s.isolate(1)
    for text in "a=1", "b=1", "c=1":
        s.write(1, text)
    s.elect(2)
    s.write(2, "x=1")
    s.deliver_all()
    s.crash(1, 2)
    s.restart(1)
    s.heal()
    campaign(s, 1)
    return s


def a_leader_needs_the_votes_of_a_majority(core):
    s = led_by_1(core)
    s.isolate(3)
    s.write(1, "x=1")
    s.deliver_all()
    campaign(s, 3)
    return s


def a_node_votes_once_in_a_term(core, restarts=False):
    s = Scenario(3, core)
    s.cut.update([(1, 3), (3, 1)])
    s.timeout(1, 3)
    s.deliver()  # the pre-votes
    s.deliver()
    s.deliver(1, 2)
    if restarts:
        s.restart(2)
    s.deliver(3, 2)
    late = s.hold(2, 3)
    s.deliver_all()
    s.write(1, "x=1")
    s.deliver_all()
    s.release(late)
    s.deliver_all()
    return s


def a_vote_outlasts_a_restart(core):
    return a_node_votes_once_in_a_term(core, restarts=True)


def a_commit_needs_a_majority(core):
    s = led_by_1(core)
    s.write(1, "x=1")
    s.lose()
    if "x=1" not in s[1].committed:
        s.beat(1)
    s.crash(1)
    campaign(s, 2)
    return s


def figure_8_an_earlier_terms_entry_is_not_committed_by_counting(core):
    s = led_by_1(core, 5)
    s.write(1, "x=1" + FILLER)
    s.write(1, "y=1" + FILLER)
    s.deliver(1, 2)
    s.lose()
    s.crash(1)
    s.win(5)
    s.lose()
    s.crash(5)
    s.restart(1)
    s.win(1)
    s.lose(1, 4)
    s.deliver_all(lambda: s[1].core.peers[3].match == 2)
    if "x=1" not in s[1].committed:
        s.deliver_all()  # (e): The leader's own entry follows, and commits both.
    s.lose()
    s.crash(1)
    s.restart(5)
    campaign(s, 5)
    return s


def a_new_leader_keeps_its_uncommitted_entries(core):
    s = led_by_1(core)
    known_to_the_leader_alone(s, 1, 2)
    s.crash(1)
    campaign(s, 2)
    return s


def only_a_conflict_truncates_a_log(core):
    s = led_by_1(core)
    s.write(1, "a=1")
    copy = s.hold(1, 2)
    s.release(copy)
    known_to_the_leader_alone(s, 1, 2)
    s.release(copy)
    s.deliver(1, 2)
    s.crash(1)
    campaign(s, 2)
    return s


def a_leader_of_an_earlier_term_is_refused(core):
    s = led_by_1(core)
    s.write(1, "a=1")
    late = s.hold(1, 3)
    s.lose()
    s.crash(1)
    s.win(2)
    s.deliver(2, 3)
    s.lose(3)
    s.write(2, "x=1")
    s.tick(2, 50)
    s.deliver_all(lambda: "x=1" in s[2].committed)
    s.lose()
    s.release(late)
    s.deliver_all()
    s.crash(2)
    s.restart(1)
    campaign(s, 3)
    return s


def with_a_stale_tail(core):
    """Node 1 has the entries 2 and 3 of term 1, where nodes 2 and 3 have committed others."""
    s = led_by_1(core)
    s.isolate(1)
    s.write(1, "a=1")
    s.write(1, "b=1")
    s.elect(2)
    s.write(2, "x=1")
    s.deliver_all()
    s.heal()
    return s


def an_append_must_match_the_entry_before_it(core):
    s = with_a_stale_tail(core)
    s.restart(2)
    s.elect(3)
    return s


def a_follower_commits_only_what_matches(core):
    s = with_a_stale_tail(core)
    s.beat(2)
    return s


RULES = {
    a_vote_needs_an_up_to_date_log: LogsNotCompared,
    a_later_term_counts_more_than_a_longer_log: "LongerLogIsNewerLog",
    a_leader_needs_the_votes_of_a_majority: OwnVoteIsEnough,
    a_node_votes_once_in_a_term: "TwoVotesInATerm",
    a_vote_outlasts_a_restart: VoteNotRestored,
    a_commit_needs_a_majority: "WhatWasSentIsCommitted",
    figure_8_an_earlier_terms_entry_is_not_committed_by_counting: "EarlierTermCommittedByCounting",
    a_new_leader_keeps_its_uncommitted_entries: "NewLeaderDropsWhatIsNotCommitted",
    only_a_conflict_truncates_a_log: "TruncatedAfterPrev",
    a_leader_of_an_earlier_term_is_refused: "EarlierTermsObeyed",
    an_append_must_match_the_entry_before_it: "PrevNotCompared",
    a_follower_commits_only_what_matches: "CommitBeyondWhatMatches",
}


@pytest.mark.parametrize("scenario", RULES)
def test_rule(scenario):
    s = scenario(Raft)

    s.heal()
    for node in sorted(s.down):
        s.restart(node)
    s.run(2000, until=lambda: all("x=1" in node.committed for node in s.up()))

    assert [node.committed.count("x=1") for node in s.up()] == [1] * len(s.members)


@pytest.mark.parametrize("scenario", RULES)
def test_without_the_rule_the_write_is_lost(scenario, monkeypatch):
    core = core_without(RULES[scenario], monkeypatch)

    with pytest.raises(Violation, match=LOST):
        scenario(core)
