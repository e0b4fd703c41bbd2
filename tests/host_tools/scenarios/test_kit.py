"""The kit as the manual describes it. Portable."""

from binascii import crc32

from host_tools.scenarios import PlainRaft, Scenario, Violation, scenes
from host_tools.scenarios.scenes.replication import FIGURE_7
from raft.consensus.raft import Raft
from raft.consensus.rpc import COMMAND
from raft.refusals import Refused
from tests.support.portable.asserts import raises

PORTABLE = True
LINKED = False  # The linker folds the core's methods, so no subclass can replace one.


def test_a_split_vote():
    s = Scenario(4, PlainRaft)
    s.timeout(1, 2)
    s.deliver(1, 3)  # Node 3 hears node 1 first,
    s.deliver(2, 4)  # and node 4 hears node 2 first.
    s.deliver_all()
    assert [s[node].vote for node in (1, 2, 3, 4)] == [1, 2, 1, 2]
    assert s.leader() is None
    s.run(1000, until=s.leader)
    assert s.leader().term > 1


def test_a_held_message_arrives_late_and_a_lost_one_never():
    s = Scenario(3)
    s.elect(1)
    s.write(1, "x=1")
    late = s.hold(1, 2)
    s.lose(dst=3)
    s.deliver_all()
    assert [node.written for node in s.up()] == [["x=1"], [], []] and not s[1].committed

    s.release(late)
    s.deliver()
    assert s[2].written == ["x=1"] and not s[1].committed
    s.deliver()
    assert s[1].committed == ["x=1"] and not s[3].written


def test_followers_learn_of_each_commit():
    s = Scenario(3)
    s.elect(2)
    for text in "abcde":
        s.write(2, text)
        s.deliver_all()
        assert [node.committed[-1] for node in s.up()] == [text] * 3


def test_a_step_that_cant_be_taken_is_refused():
    s = Scenario(3)
    s.elect(1)
    s.crash(2)
    assert s[2].role == "down"
    for step in (
        lambda: s.timeout(1), lambda: s.timeout(2), lambda: s.write(2, "x"), lambda: s.crash(4),
        lambda: s.deliver(1, 4), lambda: s.isolate(4), lambda: Scenario(10),
        lambda: Scenario(PlainRaft), lambda: s.isolate([1]), lambda: s.crash(s.leader()),
        lambda: s.read(2), lambda: s.transfer(1, 4), lambda: s.wipe(4), lambda: s.compact(2),
        lambda: s.compact(1, 10**6), lambda: s.change(1, 4, "peer"), lambda: s.change(1, 4, "out"),
        lambda: s.change(1, 0, "voter"), lambda: Scenario(3).compact(1),
        lambda: s.change(1, 3, "voter", 256), lambda: s.change(1, (), "voter"),
    ):  # fmt: skip
        raises(ValueError, step)


def test_the_nodes_that_time_out_have_the_shortest_timeout():
    s = scenes.SCENES["A split vote"]()

    events = [record for record in s.recording.records() if record[0] == "v"]
    waited = [record[4]["timeout_ms"] for record in events if record[3] == "precandidate"]
    assert waited[:2] == [150, 150]


def test_a_late_copy_of_a_forwarded_write_has_no_second_effect():
    s = Scenario(3)
    s.elect(1)
    s.isolate(1)
    s.write(1, "pay", session=1)
    s.elect(2)
    s.heal()
    s.tick(2, 50)
    s.deliver_all(lambda: not s[1].written)
    forwarded = s.hold(1, 2)
    for _ in range(2):
        s.release(forwarded)
        s.deliver_all()
        s.compact(2)

    assert (s[2].written, s[2].committed) == (["pay", "pay"], ["pay"])


def test_a_refused_change_starts_no_node():
    s = Scenario(3)
    s.elect(1)

    raises(Refused, s.change, 1, (4, 5), "voter")

    assert sorted(s.members) == s[1].voters == [1, 2, 3]


def test_logs_that_no_run_can_leave_are_refused():
    for logs, cause in (
        ([[1], [1]], "is a dict"), ({1: "11"}, "no list"), ({1: [1] * 1001}, "at most 1000"),
        ({1: [2, 1]}, "never fall"), ({1: [0]}, "never fall"), ({1: ["a"]}, "never fall"),
        ({1: [1, 3], 2: [2, 3]}, "Log Matching"), ({4: [1]}, "none of the ids"),
        ({1: [1, 2], 2: [1, 1, 2]}, "Log Matching"),
    ):  # fmt: skip
        assert cause in str(raises(ValueError, Scenario, 3, Raft, 1, logs))


def test_given_entries_count_as_committed_if_no_future_leader_can_lack_them():
    figure_8_c = {1: [1, 2, 4], 2: [1, 2], 3: [1, 2], 4: [1], 5: [1, 3]}
    figure_8_e = {1: [1, 2, 4], 2: [1, 2, 4], 3: [1, 2, 4], 4: [1], 5: [1, 3]}

    for logs, committed in (FIGURE_7, 9), (figure_8_c, 1), (figure_8_e, 3):
        assert len(Scenario(len(logs), logs=logs).properties.committed) == committed


def test_a_follower_of_figure_7_that_is_elected_without_the_rule_lacks_a_committed_entry():
    class AnyLogWins(Raft):
        def _is_up_to_date(self, m):
            return True

    raises(AssertionError, Scenario(7, logs=FIGURE_7).win, 7)

    error = raises(Violation, Scenario(7, AnyLogWins, logs=FIGURE_7).win, 7)
    assert "node 7 leads term 8. It lacks entry 4, '4.4'" in str(error)


def test_a_snapshot_leaves_the_entries_after_it():
    s = Scenario(3)
    s.elect(1)
    s.write(1, "x=1")

    s.compact(1, 40_000)
    s.compact(1, 40_000)

    assert (s.restart(1).snapshot, s[1].written) == (1, ["x=1"])


def test_a_leader_that_rewrites_its_log_is_found():
    s = Scenario(3)
    s.elect(1)
    index = s.write(1, "x=1")
    s[1].log.truncate(index)
    s[1].log.append((1, COMMAND, b"other"))

    assert "Leader Append-Only" in str(raises(Violation, s.work, 1))


def test_each_scene_holds_its_claims_and_plays_the_same_each_time():
    for scene in scenes.SCENES.values():
        sums = {crc32(repr(scene().recording.records()).encode()) for _ in range(2)}
        assert len(sums) == 1
