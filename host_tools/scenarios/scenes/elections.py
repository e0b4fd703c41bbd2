"""Scenes of elections (5.2), of pre-vote and of a handover (dissertation 9.6 and 3.10)."""

from host_tools.scenarios.plain import PlainRaft
from host_tools.scenarios.scenario import Scenario
from host_tools.scenarios.scenes.stage import holders, is_refused, settled


def split_vote() -> Scenario:
    s = settled()
    s.say("The leader dies. Nodes 2 and 3 time out together, and each wins its pre-vote.")
    s.crash(1)
    s.timeout(2, 3)
    s.lose((2, 3), (1, 2, 3))
    s.deliver()
    s.deliver()
    assert s[2].role == s[3].role == "candidate"
    s.say("Node 4 hears node 2 first, and node 5 hears node 3 first. Each has one vote to give.")
    s.deliver(2, 4)
    s.deliver(3, 5)
    s.deliver_all()
    assert [s[node].vote for node in (2, 4, 3, 5)] == [2, 2, 3, 3]
    s.say("Two votes each, and three are needed: term 2 has no leader. The timers run again.")
    s.run(100)
    assert not s.leader() and s[2].term == s[3].term == 2
    s.say("Each timeout is drawn at random. So one node is first, and wins term 3.")
    s.run(300, until=s.leader)
    assert sorted(s.properties.leaders) == [1, 3]
    return s


def disturber() -> Scenario:
    s = settled(3, PlainRaft)
    s.say("This is plain Raft. Node 3 is cut off. It stands twice, and raises its term each time.")
    s.isolate(3)
    s.run(1000, until=lambda: s[3].term == 3)
    assert (s[1].role, s[1].term, s[3].role, s[3].term) == ("leader", 1, "candidate", 3)
    s.say("The links are mended. Node 3's term deposes a leader that had done nothing wrong.")
    s.heal()
    s.beat(1)
    assert s[1].term == 3 and not s.leader()
    s.say("No write can be committed until one of the nodes has won an election.")
    s.run(1000, until=s.leader)
    assert len(s.properties.leaders) == 2
    return s


def pre_vote() -> Scenario:
    s = settled(3)
    s.say("Node 3 is cut off. It asks who would vote for it, gets no reply, and keeps its term.")
    s.isolate(3)
    s.run(450)
    assert (s[1].role, s[1].term, s[3].role, s[3].term) == ("leader", 1, "precandidate", 1)
    s.say("The links are mended. It asks again, but the others have a leader, and won't vote.")
    s.heal()
    s.tick(3, 50)
    s.deliver_all()
    assert (s[3].role, s[3].term) == ("precandidate", 1)
    s.say("At the next heartbeat it follows node 1 again. There was no election.")
    s.beat(1)
    assert s[3].role == "follower" and s.properties.leaders == {1: 1}
    return s


def handover() -> Scenario:
    s = settled()
    s.say("Node 3 has missed entry 3, and is to take over. Meanwhile node 1 refuses new writes.")
    s.write(1, "lamp=blue")
    s.lose(1, 3)
    s.deliver_all(lambda: s[1].core.commit == 3)
    s.lose(1, 3)
    s.transfer(1, 3)
    assert is_refused(lambda: s.write(1, "lamp=red")) and 3 not in holders(s, "lamp=blue")
    s.say("First node 1 brings node 3's log up to date, or it couldn't win.")
    s.tick(1, 50)
    s.deliver_all(lambda: s[1].core.peers[3].match == 3)
    assert s[3].terms == s[1].terms and s[3].role == "follower"
    s.say("Then it tells node 3 to stand at once. The others vote although they have a leader.")
    s.deliver_all()
    assert (s[1].role, s[3].role, s[3].term) == ("follower", "leader", 2)
    return s
