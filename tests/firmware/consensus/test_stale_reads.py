"""What each rule of reads is for: without it, a read misses the committed x=1. See rules.py."""

import pytest

from host_tools.scenarios import Violation
from raft.consensus.raft import Raft
from raft.consensus.reads import Leases, ReadQueue, ReadRequests
from raft.consensus.rpc import READ_REPLY
from tests.firmware.consensus.rules import (
    assert_recovers,
    commit,
    core_without,
    known_to_the_leader_alone,
    led_by_1,
    take,
)


def replace_leader(s, *beside):
    """Node 1 is cut off beside these nodes, and doesn't know that node 3 commits x=1."""
    s.isolate(1, *beside)
    s.elect(3)
    commit(s, 3)


def read(s, node=1):
    s.read(node)
    s.deliver_all()
    return s


def arrive_alone(s, late):
    s.lose()
    s.heal()
    s.release(late)
    s.deliver()
    return s


def a_leader_confirms_that_it_still_leads(core):
    s = led_by_1(core)
    replace_leader(s)
    return read(s)


def a_confirmation_needs_a_majority(core):
    s = led_by_1(core, 5)
    replace_leader(s, 2)
    return read(s)


def only_a_round_after_the_read_confirms_it(core):
    s = led_by_1(core)
    s.tick(1, 50)
    s.deliver(1)
    late = s.hold()
    replace_leader(s)
    return arrive_alone(read(s), late)


def a_round_of_an_earlier_term_confirms_nothing(core):
    """Each term counts its rounds anew."""
    s = led_by_1(core)
    s.beat(1, 5)
    s.tick(1, 50)
    heartbeat = s.hold(1, 2)
    s.restart(1)
    s.elect(1)
    s.release(heartbeat)
    s.deliver(1, 2)
    late = s.hold(2, 1)
    replace_leader(s)
    for _ in range(10):
        read(s)
    return arrive_alone(s, late)


def a_new_leader_first_commits_an_entry_of_its_term(core, **options):
    s = led_by_1(core, **options)
    known_to_the_leader_alone(s, 1, 2)
    s.crash(1)
    s.win(2)
    s.lose()
    for _ in range(3):  # Its heartbeats arrive, and its entries don't.
        s.read(2)
        s.tick(2, 50)
        s.wire[:] = [m for m in s.wire if not m.entries]
        s.deliver(2)
        s.deliver(3)
    return s


def a_follower_asks_its_leader(core):
    s = led_by_1(core)
    s.isolate(3)
    commit(s, 1)
    return read(s, 3)


def a_follower_takes_only_the_reply_to_its_last_request(core, restarts=False):
    s = led_by_1(core)
    s.read(3)
    copy = take(s, READ_REPLY, 3)
    s.release(copy)
    s.deliver_all()
    if restarts:
        s.restart(3)
        s.beat(1)
    s.isolate(3)
    commit(s, 1)
    return arrive_alone(read(s, 3), copy)


def a_request_after_a_restart_has_a_new_id(core):
    return a_follower_takes_only_the_reply_to_its_last_request(core, restarts=True)


# Leases


def with_lease(core):
    s = led_by_1(core, lease=True)
    s.beat(1)
    return s


def a_lease_ends_before_any_election(core):
    s = with_lease(core)
    replace_leader(s)
    return read(s)


def a_lease_counts_from_the_heartbeat_and_not_from_its_replies(core):
    s = with_lease(core)
    s.tick(1, 50)
    s.deliver(1)
    late = s.hold()
    replace_leader(s)
    arrive_alone(s, late).read(1)
    return s


def a_new_leader_has_no_lease_before_a_commit_of_its_term(core):
    return a_new_leader_first_commits_an_entry_of_its_term(core, lease=True)


def a_handover_ends_the_lease(core):
    s = with_lease(core)
    s.transfer(1, 3)
    s.deliver(1, 3)
    s.isolate(1)
    s.deliver_all()
    commit(s, 3)
    return read(s)


def a_follower_with_a_leader_gives_no_vote(core, restarts=False):
    """Node 3 can't reach node 1, whose lease rests on node 2."""
    s = with_lease(core)
    s.isolate(3)
    s.run(400)
    s.beat(1)
    s.heal()
    s.isolate(1)
    if restarts:
        s.restart(2)
    s.tick(3, 50)
    s.deliver_all()
    if s[3].role == "leader":
        commit(s, 3)
    return read(s)


def nor_does_it_just_after_a_restart(core):
    return a_follower_with_a_leader_gives_no_vote(core, restarts=True)


RULES = {
    a_leader_confirms_that_it_still_leads: "ReadWithoutAsking",
    a_confirmation_needs_a_majority: (
        ReadQueue.confirm, "self.leading.core.members.agreed(self.round_of)", "self.round_of(2)",
    ),
    only_a_round_after_the_read_confirms_it: (ReadQueue.assign_round, "round + 1", "round"),
    a_round_of_an_earlier_term_confirms_nothing: (Raft._reject_stale, ".round = 0", ""),
    a_new_leader_first_commits_an_entry_of_its_term: (
        ReadQueue.assign_round, " and commit >= self.leading.own_term_from", "",
    ),
    a_follower_asks_its_leader: (
        ReadRequests.add, "self.waiting.append(token)", "self.core.outbox.reads.append((token, 0))",
    ),
    a_follower_takes_only_the_reply_to_its_last_request: (
        ReadRequests.handle_reply, " and m.read_id == self.last_id", "",
    ),
    a_request_after_a_restart_has_a_new_id: (
        ReadRequests.start_request, "self.core.draw(1, MAX_NUMBER)", "0",
    ),
    a_lease_ends_before_any_election: "LeaseOfTwoTimeouts",
    a_lease_counts_from_the_heartbeat_and_not_from_its_replies: (
        Leases._extend, "self._probe_at", "leading.clock",
    ),
    a_new_leader_has_no_lease_before_a_commit_of_its_term: (
        Leases.is_held, " or self.leading.core.commit < self.leading.own_term_from", "",
    ),
    a_handover_ends_the_lease: "LeaseAfterTheWordToStand",
    a_follower_with_a_leader_gives_no_vote: (
        Raft._has_leader, "self.silence_ms < self.election_low", "False",
    ),
    nor_does_it_just_after_a_restart: (Raft.__init__, "255 if lease else NOBODY", "NOBODY"),
}  # fmt: skip


@pytest.mark.parametrize("scenario", RULES)
def test_rule(scenario):
    assert_recovers(scenario(Raft))


@pytest.mark.parametrize("scenario", RULES)
def test_without_the_rule_the_read_is_stale(scenario, monkeypatch):
    core = core_without(RULES[scenario], monkeypatch)

    with pytest.raises(Violation, match=r"stale state. It hasn't applied entry \d+, 'x=1'"):
        scenario(core)
