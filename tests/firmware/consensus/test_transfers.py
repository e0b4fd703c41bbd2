"""Leadership is handed over (dissertation 3.10): when asked for, and to whoever should lead."""

from host_tools.scenarios.entries import entry
from raft.consensus.constants import FOLLOWER, HEARTBEAT_MS
from raft.consensus.core import Busy, HandingOver, Refused
from raft.consensus.membership import STEADY
from raft.members import LEARNER, VOTER, Members, record
from raft.wire.messages import APPEND, TRANSFER, VOTE, VOTE_REPLY
from tests.firmware.consensus.nodes import CHECK, GRANTED, Member, settled
from tests.support.portable.asserts import raises

PORTABLE = True

THREE = (1, 2, 3)


def told(s) -> list[int]:
    """A heartbeat of node 1 goes round, but each TRANSFER is lost. Returns whom those were for."""
    s.tick(1, HEARTBEAT_MS)
    lost = []
    while s.wire:
        if s.wire[0].kind == TRANSFER:
            lost.append(s.wire.pop(0).dst)
        else:
            s.deliver_one()
    return lost


def test_leadership_is_handed_over_within_a_round_of_messages() -> None:
    s = settled()

    s.transfer(1, 3)
    s.deliver_all()

    assert [node.role for node in s.up()] == ["follower", "follower", "leader"]
    assert s[3].term == 2 and s[2].core.leader == s[1].core.leader == 3


def test_the_successor_is_told_to_stand_when_it_has_all_entries() -> None:
    s = settled()
    s.write(1, "x")
    s.transfer(1, 2)
    s.deliver(1)
    s.deliver(3)
    assert TRANSFER not in [m.kind for m in s.wire] and s[2].role == "follower"

    s.deliver(2)

    assert [m.dst for m in s.wire if m.kind == TRANSFER] == [2]


def test_a_lost_word_to_stand_is_sent_again() -> None:
    s = settled()
    s.transfer(1, 2)
    assert [(m.kind, m.dst) for m in s.hold()] == [(TRANSFER, 2)]

    for _ in range(3):
        assert told(s) == [2]


def test_proposals_and_changes_wait_while_leadership_is_handed_over() -> None:
    s = settled()
    s.transfer(1, 2)

    raises(HandingOver, s.write, 1, "x")
    raises(Busy, s.change, 1, 4, "learner")
    raises(Busy, s.transfer, 1, 3)
    assert s[1].log.last == 1


def test_a_successor_that_is_not_elected_in_time_is_given_up() -> None:
    s = settled()
    s.transfer(1, 2)

    for _ in range(CHECK):
        told(s)

    assert (s[1].role, s[1].term, told(s)) == ("leader", 1, [])
    s.write(1, "x")


def test_a_late_copy_of_the_word_to_stand_harms_nobody() -> None:
    s = settled()
    s.transfer(1, 2)
    copy = s.hold(1, 2)
    s.release(copy)
    s.deliver_all()

    for term, leader in (2, 2), (3, 3):  # It reaches the leader, and then a follower.
        if s[leader].role != "leader":
            s.elect(leader)
        s.beat(leader)
        s.release(copy)
        s.deliver_all()
        assert (s[leader].role, s[leader].term) == ("leader", term)


def test_only_the_leader_of_its_term_tells_a_node_to_stand() -> None:
    node = Member(1, THREE, terms=(1,), term=3)
    node.hear(APPEND, 2, 3, 1, 1)

    assert node.hear(TRANSFER, 3, 3) == []
    assert [m.kind for m in node.hear(TRANSFER, 2, 2)] == []
    assert node.core.role == FOLLOWER

    assert [(m.kind, m.term, m.ctx) for m in node.hear(TRANSFER, 2, 3)] == [(VOTE, 4, 1)] * 2


def test_a_node_without_a_vote_does_not_stand_when_it_is_told_to() -> None:
    node = Member(4, ())
    data = Members(b"").with_member(record(1, VOTER)) + record(4, LEARNER)
    node.hear(APPEND, 1, 1, 1, 1, 1)
    node.hear(APPEND, 1, 1, 0, 0, 1, entries=[(1, 2, data)])
    assert node.core.doubt == 0

    assert node.hear(TRANSFER, 1, 1) == []


def test_who_hears_a_leader_votes_for_whom_that_leader_has_sent() -> None:
    """dissertation 4.2.3: what is said for healthy leaders isn't said against them"""
    for is_sent in (0, 1):
        node = Member(3, THREE)
        node.hear(APPEND, 1, 1, entries=[entry(1, 1)])
        sent = node.hear(VOTE, 2, 2, 1, 1, ctx=is_sent)
        assert [(m.kind, m.index) for m in sent] == [(VOTE_REPLY, GRANTED)] * is_sent


def test_leadership_goes_only_to_a_voter_that_is_heard() -> None:
    s = settled()
    s.change(1, 4, "learner")
    s.deliver_all()
    for wrong in (1, 4, 9):
        assert "no other voter" in str(raises(Refused, s[1].core.transfer, wrong))

    s.crash(3)
    s.beat(1, 3 * CHECK)
    assert "isn't fit" in str(raises(Refused, s.transfer, 1, 3))
    s[1].core.transfer()
    assert s[1].core.leading.leadership_transfer.target == 2


def test_a_single_node_has_nobody_to_hand_over_to() -> None:
    raises(Refused, settled(1)[1].core.transfer)


def test_reads_that_wait_are_asked_for_again_by_the_next_leader() -> None:
    s = settled()
    read = s.read(1)
    s.lose()
    s.transfer(1, 2)
    assert read.result is None

    s.deliver_all()

    assert s.leader() is s[2] and read.result == []


def test_whoever_has_a_higher_priority_leads_as_soon_as_it_has_been_steady() -> None:
    s = settled()
    s.change(1, 3, "voter", priority=9)
    s.beat(1, (STEADY - 1) * CHECK)
    assert s.leader() is s[1]

    s.beat(1, 2 * CHECK)

    assert s.leader() is s[3]


def test_an_overfull_node_is_not_preferred() -> None:
    s = settled()
    s.change(1, 3, "voter", priority=9)
    s[1].core.peers[3].is_overfull = True

    s.beat(1, 3 * STEADY * CHECK)

    assert s.properties.leaders == {1: 1}


def test_one_that_comes_and_goes_is_not_preferred() -> None:
    s = settled()
    s.change(1, 3, "voter", priority=9)

    for _ in range(4):
        s.beat(1, STEADY // 2 * CHECK)
        s.isolate(3)
        s.beat(1, STEADY // 2 * CHECK)
        s.heal()

    assert s.properties.leaders == {1: 1}


def test_the_one_with_the_highest_priority_keeps_leading() -> None:
    """no ping-pong: who is preferred isn't asked to hand over to the one before"""
    s = settled()
    for nodes, priority in ((1, 2), 9), (3, 5):
        s.change(1, nodes, "voter", priority)
        s.deliver_all()

    s.beat(1, 3 * STEADY * CHECK)

    assert s.properties.leaders == {1: 1}


def test_a_successor_is_not_tried_again_at_once() -> None:
    s = settled()
    s.change(1, 3, "voter", priority=9)
    leading = s[1].core.leading
    tries = 0
    for _ in range(3 * (STEADY + 2) * CHECK):
        before = leading.leadership_transfer.target
        told(s)
        tries += leading.leadership_transfer.target > before

    assert 1 <= tries <= 3
