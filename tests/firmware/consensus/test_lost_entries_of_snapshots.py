"""What each safety rule of snapshots is for. See rules.py."""

import pytest

from host_tools.scenarios import Violation
from raft.consensus.membership import Membership
from raft.consensus.raft import Raft
from raft.consensus.rpc import SNAPSHOT
from raft.consensus.snapshots import Snapshots
from raft.storage.log import Log
from tests.firmware.consensus.rules import (
    LOST,
    assert_recovers,
    campaign,
    commit,
    commit_without,
    core_without,
    grow_to_five,
    led_by_1,
    take,
)
from tests.firmware.consensus.test_lost_entries_of_members import (
    a_configuration_is_undone_with_its_entry,
)


def a_snapshot_brings_its_configuration(core):
    s = led_by_1(core, learners=(4, 5))
    s.crash(3)
    grow_to_five(s)
    s.compact(1)
    s.restart(3)
    s.beat(1, 3)
    assert s[3].snapshot
    return commit_without(s, 3, 2)


def a_configuration_goes_with_the_log_that_a_snapshot_replaces(core):
    return a_configuration_is_undone_with_its_entry(core, compacts=True)


def held_snapshot(s, text="a=1"):
    """Node 3 has missed this write. Returns its append, and the snapshot that follows."""
    s.write(1, text)
    append = s.hold(1, 3)
    s.isolate(3)
    s.deliver_all()
    s.heal()
    s.compact(1)
    s.beat(1)
    s.tick(1, 50)
    return append, take(s, SNAPSHOT, 3)


def overtaken_snapshot(s):
    """Node 3 gets the append after all, and the snapshot is delayed."""
    append, snapshot = held_snapshot(s)
    s.release(append)
    s.beat(1, 2)
    assert s[3].committed == ["a=1"] and not s[3].snapshot
    return snapshot


def arrive_after_a_restart(s, snapshot):
    s.restart(3)  # It forgets its commit index, so the snapshot is news to it.
    s.release(snapshot)
    s.deliver(1, 3)
    assert s[3].snapshot


def a_later_configuration_outlasts_a_snapshot(core):
    s = led_by_1(core, learners=(4, 5))
    late = overtaken_snapshot(s)
    grow_to_five(s)
    arrive_after_a_restart(s, late)
    return commit_without(s, 3, 2)


def entries_that_continue_a_snapshot_stay(core):
    s = led_by_1(core)
    late = overtaken_snapshot(s)
    s.isolate(2)
    commit(s, 1)
    arrive_after_a_restart(s, late)
    s.crash(1)
    s.heal()
    campaign(s, 2)
    return s


def entries_that_conflict_with_a_snapshot_go(core):
    s = led_by_1(core)
    s.isolate(1)
    for text in "a=1", "b=1", "c=1":
        s.write(1, text)
    s.elect(2)
    commit(s, 2)
    s.compact(2)
    s.heal()
    s.beat(2, 3)
    assert s[1].snapshot
    return s


def a_damaged_snapshot_is_refused(core):
    s = led_by_1(core)
    _, (chunk,) = held_snapshot(s, "x=1")
    chunk.data = chunk.data.replace(b"x=1", b"x=7")
    s.release([chunk])
    s.deliver_all()
    return s


def an_append_of_compacted_entries_adds_none(core):
    s = led_by_1(core)
    append, snapshot = held_snapshot(s)
    s.release(snapshot + append)
    s.deliver_all()
    commit(s, 1)
    return s


MATCHES = "self.matches(snapshot.index, snapshot.term)"
RULES = {
    a_snapshot_brings_its_configuration: ("ConfigurationOfASnapshotIgnored", LOST),
    a_configuration_goes_with_the_log_that_a_snapshot_replaces: (
        (Snapshots._accept_snapshot, "not self.core.log.keeps", "False"), LOST,
    ),
    a_later_configuration_outlasts_a_snapshot: (
        (Membership.adopt_snapshot, "index >= self.core.members_index", "True"), LOST,
    ),
    entries_that_continue_a_snapshot_stay: ((Log._install, MATCHES, "False"), LOST),
    entries_that_conflict_with_a_snapshot_go: (
        (Log._install, MATCHES, "True"), "Log Matching is broken: node 1 has entry 4 of term 1",
    ),
    a_damaged_snapshot_is_refused: ((Log.receive_chunk, "not coming.is_whole()", "False"), LOST),
    an_append_of_compacted_entries_adds_none: (
        "OldEntriesAppendedAgain", "Log Matching is broken: node . has entry 3 of term 1",
    ),
}  # fmt: skip


@pytest.mark.parametrize("scenario", RULES)
def test_rule(scenario):
    assert_recovers(scenario(Raft))


@pytest.mark.parametrize("scenario", RULES)
def test_without_the_rule_a_log_is_harmed(scenario, monkeypatch):
    rule, harm = RULES[scenario]
    core = core_without(rule, monkeypatch)

    with pytest.raises(Violation, match=harm):
        scenario(core)
