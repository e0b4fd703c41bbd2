"""Scenes of what a new leader must have, and may commit (5.4)."""

from host_tools.scenarios.scenario import Scenario
from host_tools.scenarios.scenes.stage import FILLER, appliers, holders, settled


def missed_entry() -> Scenario:
    s = settled()
    s.say("Entry 3 is committed without node 5, which misses it.")
    s.write(1, "lamp=blue")
    s.lose(1, 5)
    s.deliver_all(lambda: s[1].core.commit == 3)
    s.lose(1, 5)
    s.deliver_all()
    assert appliers(s, "lamp=blue") == holders(s, "lamp=blue") == [1, 2, 3, 4]
    s.say(
        "The leader dies. Node 5 times out first, but its log is older: nobody would vote for it."
    )
    s.crash(1)
    s.timeout(5)
    s.deliver_all()
    assert not s.leader() and s[5].term == 1
    s.say("Node 2 wins, and sends that entry to node 5, which applies it.")
    s.elect(2)
    assert "lamp=blue" in s[5].committed
    return s


def missed_commit() -> Scenario:
    s = settled()
    s.say("All nodes store entry 3. The news of its commit reaches all but node 2.")
    s.write(1, "lamp=blue")
    s.deliver()
    s.deliver()
    s.lose(1, 2)
    s.deliver_all()
    assert len(holders(s, "lamp=blue")) == 5 and appliers(s, "lamp=blue") == [1, 3, 4, 5]
    s.say(
        "The leader dies, and node 2 wins. The votes carry the commit index, so it knows at once."
    )
    s.crash(1)
    assert "lamp=blue" in s.win(2).committed
    s.say("Then it commits the no-op that starts its term.")
    s.deliver_all()
    assert s[2].core.commit == 4
    return s


def unfinished_write() -> Scenario:
    s = settled()
    s.say("Entry 3 reaches only node 2 before the leader dies. It isn't committed.")
    s.write(1, "lamp=blue")
    s.deliver(1, 2)
    s.lose()
    s.crash(1)
    assert holders(s, "lamp=blue") == [1, 2] and not appliers(s, "lamp=blue")
    s.say("Node 2 wins, and appends a no-op of its own term.")
    assert s.win(2).log.last == 4 and not appliers(s, "lamp=blue")
    s.say("It sends both entries to the others. The no-op's commit also commits entry 3.")
    s.deliver_all()
    s.beat(2)
    assert appliers(s, "lamp=blue") == [2, 3, 4, 5]
    return s


def figure_8() -> Scenario:
    s = settled()
    s.say("(a) Node 1 gets two long entries to node 2 alone, and dies.")
    s.write(1, "lamp=red" + FILLER)
    s.write(1, "fan=on" + FILLER)
    s.deliver(1, 2)
    s.lose()
    s.crash(1)
    assert holders(s, "lamp=red") == [1, 2]
    s.say("(b) Nodes 3 and 4 elect node 5. It writes another entry 3, and dies before it spreads.")
    s.win(5)
    s.lose()
    s.crash(5)
    assert [s[node].log.last_term for node in (3, 4, 5)] == [1, 1, 2] and s[5].log.last == 3
    s.say("(c) Node 1 is back, and wins term 3. Its old entry 3 reaches node 3.")
    s.restart(1)
    s.win(1)
    s.lose(1, 4)
    s.deliver_all(lambda: s[1].core.peers[3].match == 3)
    s.lose()
    assert s[1].term == 3 and holders(s, "lamp=red") == [1, 2, 3]
    s.say("The leader knows that a majority has entry 3, but doesn't commit it: it is of term 1.")
    assert s[1].core.peers[2].match >= 3 and not appliers(s, "lamp=red")
    s.say("(d) Node 1 dies again. Node 5 can still win, since its last entry has a later term.")
    s.crash(1)
    s.restart(5)
    assert s.win(5).term == 4
    s.say("It replaces that entry 3. Had node 1 committed it, a committed entry would be lost now.")
    s.deliver_all()
    assert holders(s, "lamp=red") == [1] and s[5].core.commit == 4
    return s


def lost_disk() -> Scenario:
    s = settled(3)
    s.say("Nodes 1 and 3 commit entry 3, while node 2 is cut off.")
    s.isolate(2)
    s.write(1, "lamp=blue")
    s.deliver_all()
    s.heal()
    assert appliers(s, "lamp=blue") == [1, 3]
    s.say("Node 1 dies, and node 3 loses its flash. Its vote would elect node 2, without entry 3.")
    s.crash(1)
    s.wipe(3)
    assert holders(s, "lamp=blue") == [1]
    s.say("So node 3 doesn't vote, and the cluster waits.")
    s.timeout(2)
    s.deliver_all()
    assert not s.leader() and s[3].vote == 0
    s.say("Node 1 is back, and wins. Node 3 has a vote again once it has caught up.")
    s.restart(1)
    s.elect(1)
    s.run(500, until=lambda: s[3].role == "follower")
    assert s[3].role == "follower" and appliers(s, "lamp=blue") == [1, 2, 3]
    return s
