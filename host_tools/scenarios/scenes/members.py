"""Scenes of changes of the members (6, and dissertation 4)."""

from host_tools.scenarios.flawed import UncheckedChanges
from host_tools.scenarios.scenario import Scenario
from host_tools.scenarios.scenes.stage import appliers, holders, is_refused, settled, violation


def new_member() -> Scenario:
    s = settled(3)
    s.say("Node 3 is down. An empty node 4 is added as a standby, which has no vote.")
    s.crash(3)
    s.change(1, 4, "standby")
    s.lose(1, 4)
    s.deliver((1, 2), (1, 2))
    s.deliver((1, 2), (1, 2))
    assert s[1].core.commit == 3 and s[1].voters == [1, 2, 3] and not s[4].terms
    s.say("Two of three still commit. As a voter, node 4 would hold this write up.")
    s.write(1, "lamp=blue")
    s.deliver_all()
    assert appliers(s, "lamp=blue") == holders(s, "lamp=blue") == [1, 2]
    s.say("The leader sends node 4 the log.")
    s.run(1000, until=lambda: s[4].terms == s[1].terms)
    assert "lamp=blue" in s[4].written and s[1].voters == [1, 2, 3]
    s.say("It has caught up, so the leader makes it a voter. A majority is now three of four.")
    s.run(1000, until=lambda: s[4].role == "follower" and s[4].core.commit == 5)
    assert s[1].voters == s[4].voters == [1, 2, 3, 4] and s[1].core.commit == 5
    return s


def _with_two_learners(s: Scenario) -> Scenario:
    s.change(1, (4, 5), "learner")
    s.beat(1, 24)
    s.recording.clear()
    return s


def two_majorities() -> Scenario:
    s = _with_two_learners(settled(3, UncheckedChanges))
    s.say("This core lacks a rule: it gives nodes 4 and 5 a vote at once. Nodes 2 and 3 miss that.")
    s.isolate(2, 3)
    s.change(1, (4, 5), "voter")
    s.deliver_all()
    assert s[1].voters == s[4].voters == [1, 2, 3, 4, 5] and s[2].voters == [1, 2, 3]
    s.say("Nodes 1, 4 and 5 are three of the new five, and commit a write.")
    s.write(1, "lamp=blue")
    s.deliver_all()
    assert appliers(s, "lamp=blue") == [1, 4, 5]
    s.say("Nodes 2 and 3 are two of the old three, and elect a leader that lacks the write.")
    assert "'lamp=blue', which was committed" in violation(lambda: s.elect(2))
    return s


def one_voter_at_a_time() -> Scenario:
    s = _with_two_learners(settled(3))
    s.say("The real core refuses two new voters at once. It takes node 4; nodes 2 and 3 miss that.")
    s.isolate(2, 3)
    is_one_by_one = is_refused(lambda: s.change(1, (4, 5), "voter"))
    s.change(1, 4, "voter")
    s.deliver_all()
    assert is_one_by_one and s[4].voters == [1, 2, 3, 4] and s[2].voters == [1, 2, 3]
    s.say("Nodes 1 and 4 are only two of four. They commit nothing, and node 5 has to wait.")
    s.write(1, "lamp=blue")
    s.deliver_all()
    assert not appliers(s, "lamp=blue") and is_refused(lambda: s.change(1, 5, "voter"))
    s.say("Nodes 2 and 3 elect a leader. Any three of the four include one of them, so it's safe.")
    assert s.elect(2).core.commit == 4
    s.say("The links are mended. The change was never committed, and is undone with its entry.")
    s.heal()
    s.beat(2, 8)
    assert s[1].voters == s[4].voters == [1, 2, 3] and not holders(s, "lamp=blue")
    return s
