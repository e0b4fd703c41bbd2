"""Configurations, and how a leader changes from one to the next."""

from raft.consensus.constants import HEARTBEAT_MS, OTHERS_BEATS
from raft.consensus.core import Busy, NotLeader, Refused
from raft.consensus.non_voters import DEAD_BEATS, MAX_PACED, OTHERS_AT_ONCE
from raft.consensus.progress import Progress
from raft.members import (
    DEAD,
    LEARNER,
    MAX_BYTES,
    MAX_MEMBERS,
    STANDBY,
    VOTER,
    Members,
    founders,
    is_valid,
    record,
)
from raft.wire.messages import APPEND, APPEND_REJECT, APPEND_REPLY, MAX_NUMBER, TRUST
from tests.firmware.consensus.nodes import CHECK, HIGH_MS, Group, Member, settled
from tests.support.portable.asserts import raises

PORTABLE = True

THREE = (1, 2, 3)
FIVE = (1, 2, 3, 4, 5)


# Configurations


def test_a_configuration_says_who_its_members_are() -> None:
    data = record(2, VOTER, 7, "10.0.0.2", 7002, 7102) + record(5, LEARNER) + record(9, VOTER)
    members = Members(data)

    assert is_valid(data)
    assert (members.ids, members.voters, members.others) == ((2, 5, 9), (2, 9), (5,))
    assert members.quorum == 2
    assert [members.role(node) for node in (2, 5, 9, 3)] == [VOTER, LEARNER, VOTER, 0]
    assert [members.priority(node) for node in (2, 5, 3)] == [7, 0, 0]
    assert members.place(2) == ("10.0.0.2", 7002, 7102)


def test_another_configuration_differs_in_one_member() -> None:
    members = founders(THREE)

    assert members.with_member(record(4, VOTER)) == founders((1, 2, 3, 4)).data
    assert Members(members.without_member(1)).with_member(record(1, VOTER)) == members.data
    assert members.without_member(2) == founders((1, 3)).data
    assert members.without_member(9) == members.data
    assert Members(members.with_role(2, STANDBY)).others == (2,)
    moved = Members(members.with_member(record(2, VOTER, 5, "192.168.1.20", 1, 2)))
    assert (moved.ids, moved.place(2)) == (THREE, ("192.168.1.20", 1, 2))
    assert members.data == founders(THREE).data  # it stays what it was


def test_bytes_that_are_no_configuration() -> None:
    data = founders(THREE).data
    assert is_valid(data)

    for wrong in (
        b"", data[:-1], data + b"\1", data + record(3, VOTER), record(2, VOTER) + record(1, VOTER),
        record(1, 0), record(1, DEAD + 1), record(0, VOTER), record(255, VOTER),
        record(1, VOTER, host="x" * 20)[:-1],
        b"".join([record(n, VOTER) for n in range(1, MAX_MEMBERS + 2)]),
        b"".join([record(n, VOTER, host="x" * 200) for n in range(1, 6)]),
    ):  # fmt: skip
        assert not is_valid(wrong), wrong
    most = b"".join([record(n, VOTER) for n in range(1, MAX_MEMBERS + 1)])
    assert is_valid(most) and len(most) <= MAX_BYTES


def test_a_majority_of_all_voters_whoever_else_is_a_member() -> None:
    values = {1: 9, 2: 5, 3: 7, 4: 100, 5: 100}
    data = founders(THREE).data

    assert Members(data).agreed(values.get) == 7
    for role in (STANDBY, LEARNER, DEAD):
        others = Members(data + record(4, role) + record(5, role))
        assert (others.quorum, others.agreed(values.get)) == (2, 7)
    assert founders((1, 2)).agreed(values.get) == 5
    assert founders((1, 2, 3, 4)).agreed(values.get) == 7
    assert founders(FIVE).agreed(values.get) == 9


# Changes


def test_only_a_leader_changes_the_members() -> None:
    s = Group(3)

    raises(NotLeader, s.change, 1, 3, "out")
    raises(NotLeader, s.transfer, 1, 2)


def test_a_change_takes_effect_when_it_is_appended() -> None:
    s = settled(4)

    index = s.change(1, 4, "out")

    assert (s[1].voters, s[1].core.members_index) == ([1, 2, 3], index)
    assert [m.dst for m in s.wire] == [2, 3]
    s.deliver(1, 2)
    s.deliver(2, 1)
    assert s[1].core.commit == index  # by two of three


def test_two_changes_at_once_are_refused() -> None:
    s = settled()
    index = s.change(1, 4, "learner")

    error = raises(Busy, s.change, 1, 5, "learner")

    assert "under way" in str(error)
    assert (s[1].log.last, s[1].core.members.ids) == (index, (1, 2, 3, 4))
    s.deliver_all()
    assert s[1].core.commit == index
    s.change(1, 5, "learner")


def test_a_change_of_more_than_one_voter_is_refused() -> None:
    leader = settled()[1]

    for voters in ((1,), (1, 2, 3, 4, 5), (1, 2, 4), (2, 4)):
        error = raises(Refused, leader.core.change, founders(voters).data)
        assert "one voter at a time" in str(error)
    assert leader.voters == [1, 2, 3]


def test_any_number_of_members_without_a_vote_come_and_go_at_one_time() -> None:
    s = settled()

    s.change(1, (4, 5, 6, 7), "learner")
    assert s[1].core.members.others == (4, 5, 6, 7)

    s.deliver_all()
    s.change(1, (4, 5, 6, 7), "out")
    assert s[1].core.members.others == ()


def test_the_last_voter_stays() -> None:
    s = settled(1)
    s.change(1, 2, "learner")

    for role in "out", "learner":
        assert "the last one stays" in str(raises(Refused, s.change, 1, 1, role))


def test_a_voter_stays_if_no_majority_would_be_heard_without_it() -> None:
    s = settled(5)
    s.crash(4, 5)
    s.beat(1, 3 * CHECK)

    for node in 3, 1:
        assert "no majority is heard" in str(raises(Refused, s.change, 1, node, "out"))
    s.change(1, 5, "out")


def test_a_voter_stays_if_another_one_cannot_trust_its_flash() -> None:
    """Of two that would be left, the one would wait for the other for ever."""
    s = settled()
    s.wipe(2)
    s.tick(1, HEARTBEAT_MS)
    s.deliver(1, 2)
    s.deliver(2, 1)

    raises(Refused, s.change, 1, 3, "out")


# Members without a vote


def with_learners(*learners: int):
    s = settled()
    s.change(1, learners, "learner")
    s.beat(1, 3 * OTHERS_BEATS)
    assert all([s[node].terms == s[1].terms for node in learners])
    return s


def test_a_learner_is_not_counted() -> None:
    s = with_learners(4, 5, 6)
    last = s.write(1, "x")
    leader = s[1]

    for learner in (4, 5, 6):
        leader.hear(APPEND_REPLY, learner, 1, index=last, ctx=leader.core.leading.last_round)
    assert leader.core.commit == last - 1

    s.deliver_all()
    assert leader.core.commit == last
    s.crash(2, 3)
    s.beat(1, 2 * CHECK)
    assert not s.leader()  # nor does it make a quorum


def test_a_standby_that_has_caught_up_becomes_a_voter_by_itself_and_stays_one() -> None:
    s = settled()
    s.change(1, 4, "standby")
    s.crash(4)
    s.beat(1, 2 * CHECK)
    assert s[1].core.members.role(4) == STANDBY

    s.restart(4)
    s.beat(1, 2 * DEAD_BEATS)  # A silent node gets few heartbeats, and needs two.

    assert s[1].voters == [1, 2, 3, 4]
    assert s[1].core.commit == s[1].core.members_index
    s.crash(4)
    s.beat(1, 10 * CHECK)
    assert s[1].voters == [1, 2, 3, 4]


def test_a_standby_that_cannot_trust_its_flash_has_to_wait() -> None:
    s = settled()
    s.change(1, 4, "standby")
    s.wipe(4)

    for _ in range(6 * CHECK):
        s.tick(1, HEARTBEAT_MS)
        while s.wire:
            s.wire[:] = [m for m in s.wire if m.kind != TRUST]
            s.deliver()

    assert s[4].terms == s[1].terms and s[1].core.members.role(4) == STANDBY


def test_a_permanent_learner_never_becomes_a_voter() -> None:
    s = with_learners(4)

    s.beat(1, 20 * CHECK)

    assert s[1].core.members.role(4) == LEARNER


def test_members_without_a_vote_are_sent_to_a_few_at_a_time() -> None:
    learners = tuple(range(4, 5 + 2 * OTHERS_AT_ONCE))
    s = with_learners(*learners)
    s.propose(1, b"x")
    s.deliver_all()

    sent = []
    for _ in range(3):
        assert s[1].core.leading.non_voters.are_waiting
        s.tick(1)
        now = [m.dst for m in s.hold(1, learners)]
        assert len(now) <= OTHERS_AT_ONCE
        sent += now

    assert sorted(sent) == list(learners)


def test_members_without_a_vote_are_sent_heartbeats_more_seldom() -> None:
    s = with_learners(4)

    beaten = []
    for _ in range(10 * OTHERS_BEATS):
        s.tick(1, HEARTBEAT_MS)
        beaten += [m.dst for m in s.wire if m.kind == APPEND]
        s.deliver_all()

    assert beaten.count(2) == 10 * OTHERS_BEATS
    assert 8 <= beaten.count(4) <= 11


def test_a_learner_that_has_lost_replies_gets_heartbeats_in_a_busy_cluster() -> None:
    s = with_learners(4)
    to_learner = []

    for _ in range(2 * OTHERS_BEATS):  # its window fills up, while commits keep coming
        s.propose(1, b"busy")
        s.tick(1, HEARTBEAT_MS)
        to_learner += s.hold(1, 4)
        s.deliver_all()

    assert [m for m in to_learner if m.kind == APPEND and not m.entries]


def far_ahead_of(*learners: int):
    """Node 1 has committed thirty datagrams' worth, and hasn't ticked since."""
    s = with_learners(*learners)
    for _ in range(30):
        s.propose(1, bytes(900))
        s.deliver_all()
    assert all([s[node].log.last == 2 for node in learners])
    return s


def test_a_learner_that_is_behind_catches_up_by_its_replies_alone() -> None:
    s = far_ahead_of(4)

    s.tick(1)
    s.deliver_all()

    assert s[4].terms == s[1].terms


def test_a_learner_gets_a_snapshot_by_its_replies_alone() -> None:
    s = settled(ram_bytes=0)
    s.compact(1, 6000)
    s.change(1, 4, "learner")

    for _ in range(4 * OTHERS_BEATS):
        s.beat(1)
        assert not s[4].log.coming  # It has nothing, or all of it.

    assert s[4].store.snapshot.size == 6000


def test_a_learner_that_is_level_gets_new_commits_only_at_ticks() -> None:
    s = with_learners(4)
    s.propose(1, b"first")
    s.deliver_all()
    s.tick(1)
    first = s.hold(1, 4)
    s.propose(1, b"second")
    s.deliver_all()

    s.release(first)
    s.deliver_all()

    assert s[4].written == ["first"]


def test_learners_that_are_behind_take_turns_and_a_dead_one_takes_none() -> None:
    live = tuple(range(4, 6 + MAX_PACED))
    s = far_ahead_of(20, *live)
    s.crash(20)
    paced = set()

    for _ in live:
        s.tick(1, HEARTBEAT_MS)
        s.deliver(1)
        s.deliver(dst=1)
        now = {m.dst for m in s.wire if m.dst in live}
        assert len(now) <= MAX_PACED
        paced |= now

    assert paced == set(live)


def test_a_learner_that_is_behind_gets_a_heartbeat_as_soon_as_a_voter_would() -> None:
    s = far_ahead_of(4)
    s.tick(1)
    s.lose()

    s.tick(1, HEARTBEAT_MS)

    assert [m.kind for m in s.hold(1, 4)] == [APPEND]


def test_a_learner_that_returns_gets_heartbeats_from_its_first_reply_on() -> None:
    s = far_ahead_of(4)
    s.isolate(4)
    s.beat(1, 6 * CHECK)
    leader = s[1]
    leader.hear(APPEND_REJECT, 4, 1, 2, 1, ctx=leader.core.leading.last_round)
    leader.tick(0)  # The probe is lost.

    s.tick(1, HEARTBEAT_MS)

    assert [m.kind for m in s.hold(1, 4)] == [APPEND]


# The dead


def test_a_voter_unheard_of_for_long_loses_its_vote_while_a_majority_is_alive() -> None:
    s = settled(5, remove_dead_ms=2000, least_voters=3)
    s.crash(5)
    s.beat(1, 6 * CHECK)
    assert s[1].voters == [1, 2, 3, 4, 5]  # not so long yet

    s.beat(1, 2 * CHECK)

    assert s[1].voters == [1, 2, 3, 4]
    assert s[1].core.members.role(5) == DEAD
    assert s[1].core.commit == s[1].core.members_index


def test_the_dead_are_never_removed_below_what_the_user_wants() -> None:
    s = settled(5, remove_dead_ms=1000, least_voters=4)
    s.crash(4, 5)

    s.beat(1, 20 * CHECK)

    assert s[1].voters in ([1, 2, 3, 4], [1, 2, 3, 5])


def test_the_dead_stay_voters_if_the_user_has_not_asked_for_their_removal() -> None:
    s = settled()
    s.crash(3)

    s.beat(1, 50 * CHECK)

    assert s.leader().voters == [1, 2, 3]


def test_no_majority_and_nobody_is_removed() -> None:
    s = settled(5, remove_dead_ms=1000)
    s.crash(3, 4, 5)

    s.beat(1, 20 * CHECK)

    assert not s.leader() and s[1].voters == [1, 2, 3, 4, 5]


def test_a_dead_member_that_is_heard_again_becomes_a_standby_and_then_a_voter() -> None:
    s = settled(5, remove_dead_ms=1000)
    s.crash(5)
    s.beat(1, 8 * CHECK)
    roles = [s[1].core.members.role(5)]

    s.restart(5)
    for _ in range(12):
        s.beat(1, CHECK)
        roles.append(s[1].core.members.role(5))

    assert [role for i, role in enumerate(roles) if role not in roles[:i]] == [DEAD, STANDBY, VOTER]
    assert s[1].voters == [1, 2, 3, 4, 5]


def test_a_new_leader_does_not_take_the_dead_for_alive() -> None:
    """It hasn't heard them, though nor has it been without a word of them for long."""
    s = settled(5, remove_dead_ms=1000)
    s.crash(5)
    s.beat(1, 8 * CHECK)
    s.elect(2)

    s.beat(2, 10 * CHECK)

    assert s[2].core.members.role(5) == DEAD


# A node that waits to be added


def test_the_silence_of_one_that_is_never_switched_on_again_can_always_be_told() -> None:
    peer = Progress(2, 1)
    peer.check(HIGH_MS)

    for _ in range(10):
        peer.check(MAX_NUMBER >> 1)

    assert peer.silent == MAX_NUMBER


def test_a_node_without_founders_does_not_stand_nor_ask_anybody() -> None:
    node = Member(4, ())

    for _ in range(20):
        assert node.stand() == []
    assert node.core.role_name() == "learner"


def test_a_node_is_added_catches_up_and_votes() -> None:
    s = settled()
    s.change(1, 4, "standby")
    s.run(3000)

    assert s[4].voters == [1, 2, 3, 4]
    assert (s[4].core.doubt, s[4].applied) == (0, s[1].applied)
    s.crash(1, 2)
    raises(AssertionError, s.win, 3)  # with two votes of four
    s.restart(2)
    s.elect(4)
