"""The situations of etcd-io/raft's `testdata`, staged with the kit. Each docstring names its file.

The others have no counterpart here. Three need joint consensus (confchange_v2_add_double_auto,
confchange_v2_add_double_implicit, confchange_v2_add_single_explicit), three a call that makes a
follower forget its leader (forget_leader*), and confchange_disable_validation an option that turns
the check of a change off.
"""

from host_tools.scenarios import Scenario
from host_tools.scenarios.scenes.replication import FIGURE_7
from raft.consensus.progress import MAX_IN_FLIGHT, PROBE, REPLICATE
from raft.consensus.rpc import APPEND_REJECT, SNAPSHOT
from raft.refusals import NotLeader
from tests.support.portable.asserts import raises

PORTABLE = True
LINKED = False  # The scenes subclass the core, whose methods the linker folds.


def led_by_1(nodes=3):
    s = Scenario(nodes)
    s.elect(1)
    return s


def roles(s):
    return [(node.role, node.term) for node in s.up()]


def is_level(s, leader=1):
    return all([node.applied == node.stored == s[leader].stored for node in s.up()])


def deliver_without_writing(s, messages):
    for m in messages:
        s.release([m])
        s.deliver_one(-1, works=False)


# Elections


def test_a_single_node_leads_and_commits_without_a_message():
    """single_node"""
    s = Scenario(1, logs={1: [1, 1]})

    s.timeout(1)

    assert roles(s) == [("leader", 2)] and s[1].core.commit == 3 and not s.wire


def test_the_first_to_time_out_leads():
    """campaign"""
    s = Scenario(3)

    s.timeout(1)
    s.deliver_all()
    s.beat(1)

    assert roles(s) == [("leader", 1), ("follower", 1), ("follower", 1)] and is_level(s)


def test_a_learner_votes_before_it_knows_of_its_promotion():
    """campaign_learner_must_vote"""
    s = led_by_1(2)
    s.change(1, 3, "learner")
    s.beat(1, 24)
    s.isolate(3)
    s.change(1, 3, "voter")
    s.deliver_all()
    s.crash(1)
    s.heal()

    s.win(2)

    assert (s[3].role, s[3].vote, s[3].voters) == ("learner", 2, [1, 2])
    s.deliver_all()
    assert s[3].role == "follower" and is_level(s, 2)


def test_a_leader_without_replies_steps_down_and_votes_for_another():
    """checkquorum"""
    s = led_by_1()
    s.tick(2, 300)
    s.deliver_all()
    assert s.leader() is s[1]

    s.tick(1, 300)
    s.tick(1, 300)
    assert roles(s)[0] == ("follower", 1)
    s.deliver_all()  # Its heartbeats were only slow, so node 3 still protects it.
    s.tick(2, 300)
    s.deliver_all()

    assert s.leader() is s[2] and (s[1].vote, s[3].vote) == (2, 0)


def test_a_node_with_an_older_log_wins_no_pre_vote():
    """prevote"""
    s = led_by_1()
    s.write(1, "x=1")
    s.deliver(1, 2)
    late = s.hold()

    s.timeout(3)
    s.deliver_all()
    assert roles(s) == [("leader", 1), ("follower", 1), ("precandidate", 1)]

    s.release(late)
    s.deliver_all()
    assert s.elect(2).term == 2 and s[3].committed == ["x=1"]


def test_a_leader_is_replaced_only_when_a_majority_has_missed_it():
    """prevote_checkquorum"""
    s = led_by_1()
    s.tick(2, 300)
    s.deliver_all()
    assert roles(s) == [("leader", 1), ("precandidate", 1), ("follower", 1)]

    s.tick(3, 300)
    s.deliver_all()
    s.tick(2, 50)
    s.deliver_all()

    assert s.leader().term == 2 and s[1].role == "follower"


# Replication


def test_a_follower_acknowledges_several_appends_only_when_it_has_written_them():
    """async_storage_writes. Here a driver has one write under way, and messages wait for it."""
    s = led_by_1()
    s.crash(3)
    s.write(1, "a=1")
    s.write(1, "b=1")

    deliver_without_writing(s, s.hold(1, 2))
    s.deliver_all()
    assert not s[2].written and not s[1].committed

    s.work(2)
    s.deliver_all()
    assert s[1].committed == s.restart(2).written == ["a=1", "b=1"]


def test_an_entry_that_is_replaced_twice_before_any_write_is_stored_as_the_last():
    """async_storage_writes_append_aba_race"""
    s = Scenario(7)
    s.elect(2)
    s.write(2, "a=1")
    appends = s.hold(2, 1)
    for leader in 3, 4:
        s.lose()
        s.isolate(1, leader - 1)
        s.win(leader)
        appends += s.hold(leader, 1)
    s.heal()

    deliver_without_writing(s, appends)
    s.work(1)

    assert s.restart(1).terms == s[4].terms == [1, 3]


def test_a_heartbeat_ends_the_probing_of_a_follower_that_lacks_nothing():
    """heartbeat_resp_recovers_from_probing"""
    s = Scenario(3)
    s.win(1)
    s.deliver(1)
    s.lose(2)
    s.deliver_all()
    assert s[1].core.peers[2].state == PROBE

    s.beat(1)

    assert s[1].core.peers[2].state == REPLICATE and is_level(s)


def test_a_heartbeat_brings_the_commit_index_without_a_round_trip():
    """lagging_commit. etcd needs one more round trip."""
    s = led_by_1()
    s.write(1, "a=1")
    s.write(1, "b=1")
    s.deliver(1)
    s.isolate(3)
    s.deliver_all()
    s.heal()
    assert s[3].written == s[1].committed and not s[3].committed

    s.tick(1, 50)
    s.deliver(1, 3)

    assert s[3].committed == ["a=1", "b=1"]


def test_each_follower_of_figure_7_refuses_at_most_once():
    """probe_and_replicate, where node 5 has a longer tail of term 7"""
    logs = dict(FIGURE_7)
    logs[5] = FIGURE_7[1][:8] + [7] * 4
    s = Scenario(7, logs=logs)
    s.win(1)

    refusing = []
    while s.wire:
        refusing += [m.src for m in s.wire if m.kind == APPEND_REJECT]
        s.deliver()

    assert sorted(refusing) == [2, 3, 5, 6, 7] and is_level(s)
    assert s[1].terms == FIGURE_7[1] + [8]


def test_a_full_window_stops_the_appends_until_a_heartbeat_finds_the_gap():
    """replicate_pause"""
    s = led_by_1()
    s.isolate(3)
    lost = []
    for i in range(3 * MAX_IN_FLIGHT):
        s.write(1, "x=%d" % i)
        lost += s.hold(1, 3)
        s.deliver_all()
    assert len([m for m in lost if m.entries]) == MAX_IN_FLIGHT and not s[3].written

    s.heal()
    s.beat(1)

    assert len(s[3].committed) == 3 * MAX_IN_FLIGHT


# Snapshots


def test_a_throttled_follower_gets_a_snapshot_and_then_the_rest():
    """slow_follower_after_compaction"""
    s = led_by_1()
    s.isolate(3)
    for i in range(2 * MAX_IN_FLIGHT):
        s.write(1, "x=%d" % i)
        s.deliver_all()
    s.write(1, "y=1")
    s.compact(1)
    s.deliver_all()
    s.heal()

    s.beat(1, 2)

    assert s[3].snapshot == s[3].log.last - 1 and is_level(s)


def test_a_snapshot_of_the_whole_log_ends_in_ordinary_replication():
    """snapshot_succeed_via_app_resp"""
    s = Scenario(3)
    s.crash(3)
    s.elect(1)
    s.compact(1)
    s.restart(3)

    s.beat(1, 2)

    peer = s[1].core.peers[3]
    assert (s[3].snapshot, peer.state, peer.match) == (1, REPLICATE, 1)


def test_the_reply_to_an_older_snapshot_does_not_stall_the_follower():
    """snapshot_succeed_via_app_resp_behind"""
    s = led_by_1()
    s.write(1, "a=1")
    s.isolate(3)
    s.deliver_all()
    s.heal()
    s.compact(1)
    s.beat(1)
    s.tick(1, 50)
    s.deliver_all(lambda: SNAPSHOT in [m.kind for m in s.wire])
    older = s.hold(1, 3)
    s.write(1, "b=1")
    s.deliver_all()
    s[1].compact(keeps=True)  # The newer snapshot replaces the one under way.
    s.tick(1, 50)
    s.lose()

    s.release(older)
    s.deliver_all()

    assert (s[1].snapshot, s[3].snapshot) == (3, 2)
    assert s[1].core.peers[3].state == REPLICATE and is_level(s)


# Members


def test_a_single_node_adds_a_voter_that_does_not_run_yet():
    """confchange_v1_add_single. Here the voter would count at once, so it starts as a standby."""
    s = led_by_1(1)
    index = s.change(1, 2, "standby")
    s.crash(2)
    assert s[1].core.commit == index

    s.restart(2)
    s.run(2000, until=lambda: s[2].role == "follower")

    assert s[1].voters == s[2].voters == [1, 2]


def test_a_second_voter_gets_its_members_from_a_snapshot():
    """confchange_v2_add_single_auto"""
    s = led_by_1(1)
    s.change(1, 2, "standby")
    s.compact(1)

    s.run(2000, until=lambda: s[2].role == "follower")

    assert s[2].snapshot == 2 and s[2].voters == [1, 2]


def test_writes_after_the_leaders_removal_need_both_other_voters():
    """confchange_v1_remove_leader"""
    s = led_by_1()
    s.change(1, 1, "out")
    s.write(1, "x=1")
    late = s.hold(1, 3)
    s.deliver_all()
    assert s[2].written == ["x=1"] and not s[1].committed

    s.release(late)
    s.deliver_all()

    assert s[2].committed == s[3].committed == ["x=1"]


def test_a_removed_leader_neither_writes_nor_campaigns():
    """confchange_v1_remove_leader_stepdown"""
    s = led_by_1()
    s.change(1, 1, "out")
    s.deliver_all()

    s.timeout(1)

    assert s[1].role == "out" and not s.wire and s.leader().term == 2
    raises(NotLeader, s.write, 1, "x=1")


def with_node_4():
    s = led_by_1()
    s.change(1, 4, "standby")
    s.run(2000, until=lambda: s[4].core.commit == 3)
    return s


def test_a_new_voter_takes_over_and_removes_the_old_leader():
    """confchange_v2_replace_leader, in two changes"""
    s = with_node_4()
    s.transfer(1, 4)
    s.deliver_all()

    s.change(4, 1, "out")
    s.run(1000)

    assert s.leader() is s[4] and (s[4].voters, s[4].term, s[1].role) == ([2, 3, 4], 2, "out")


def test_a_leader_adds_its_replacement_and_removes_itself():
    """confchange_v2_replace_leader_stepdown, in two changes"""
    s = with_node_4()

    s.change(1, 1, "out")
    s.run(3000, until=lambda: s[1].role == "out")

    assert (s.leader().voters, s.leader().term, s[1].role) == ([2, 3, 4], 2, "out")
