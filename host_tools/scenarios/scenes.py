"""The view's scenes. Each caption announces a step, and the assertion after that step checks it."""

from host_tools.scenarios.scenario import Scenario

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable

FILLER = " " * 700  # Two entries with it don't fit into one datagram.


def play(scene: "Callable[[Scenario], None]") -> Scenario:
    """Each scene starts with five nodes. Node 1 leads term 1, and all have committed entry 2."""
    s = Scenario(5)
    s.elect(1)
    s.write(1, "lamp=on")
    s.deliver_all()
    s.recording.clear()
    scene(s)
    return s


def _holders(s: Scenario, text: str) -> "list[int]":
    return [node for node in sorted(s.members) if text in s[node].written]


def _appliers(s: Scenario, text: str) -> "list[int]":
    return [node for node in sorted(s.members) if text in s[node].committed]


def split_vote(s: Scenario) -> None:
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


def cut_off_leader(s: Scenario) -> None:
    s.say("The leader is cut off, and takes a write all the same. Dashed means not committed.")
    s.isolate(1)
    s.write(1, "lamp=off", session=7)
    s.deliver_all()
    assert _holders(s, "lamp=off") == [1] and not _appliers(s, "lamp=off")
    s.say("The others elect node 2. Node 1 doesn't know, and still leads its old term.")
    s.elect(2)
    assert (s[1].role, s[1].term, s[2].role, s[2].term) == ("leader", 1, "leader", 2)
    s.say("The links are mended. Node 1 hears of term 2, gives way, and drops its entry.")
    s.heal()
    s.tick(2, 50)
    s.deliver_all(lambda: not _holders(s, "lamp=off"))
    assert s[1].role == "follower" and not _holders(s, "lamp=off")
    s.say("But it has forwarded the write to node 2, which commits it as a new entry.")
    s.deliver_all()
    assert _appliers(s, "lamp=off") == [1, 2, 3, 4, 5]


def each_side(s: Scenario) -> None:
    s.say("A partition leaves nodes 1 and 2 alone. The other three elect node 3.")
    s.isolate(1, 2)
    s.elect(3)
    assert s[1].role == s[3].role == "leader"
    s.say("A client writes on node 1. Two of five nodes store that, so it isn't committed.")
    s.write(1, "lamp=red", session=7)
    s.deliver_all()
    assert _holders(s, "lamp=red") == [1, 2] and not _appliers(s, "lamp=red")
    s.say("Another client writes on node 3. Three of five store that, so it is committed.")
    s.write(3, "lamp=blue")
    s.deliver_all()
    assert _appliers(s, "lamp=blue") == [3, 4, 5]
    s.say("The partition heals, and the later term wins: nodes 1 and 2 drop their entry 3.")
    s.heal()
    s.tick(3, 50)
    s.deliver_all(lambda: not _holders(s, "lamp=red"))
    assert s[1].role == "follower" and not _holders(s, "lamp=red")
    s.say(
        "They forward red, so it commits after blue. A write without a reply may yet take effect."
    )
    s.deliver_all()
    assert all([server.committed == ["lamp=on", "lamp=blue", "lamp=red"] for server in s.up()])


def too_few(s: Scenario) -> None:
    s.say("Three of five nodes are down. A write reaches the other two, and isn't committed.")
    s.crash(3, 4, 5)
    s.write(1, "lamp=green")
    s.deliver_all()
    assert _holders(s, "lamp=green") == [1, 2] and not _appliers(s, "lamp=green")
    s.say("Node 3 is back, and gets the entry. That makes a majority, and commits it.")
    s.restart(3)
    s.beat(1)
    assert _appliers(s, "lamp=green") == [1, 2, 3]


def far_behind(s: Scenario) -> None:
    s.say("While node 5 is down, the others commit three more entries.")
    s.crash(5)
    for colour in "red", "green", "blue":
        s.write(1, "lamp=" + colour)
    s.deliver_all()
    assert _appliers(s, "lamp=blue") == [1, 2, 3, 4]
    s.say("The leader replaces its log by a snapshot, so it can't send those entries any more.")
    s.compact(1)
    assert s[1].log.snapshot().index == 5
    s.say("Node 5 is back. It gets the snapshot in their place.")
    s.restart(5)
    s.run(200, until=lambda: s[5].log.snapshot().index)
    assert s[5].log.snapshot().index == 5 and s[5].committed == s[1].committed


def figure_8(s: Scenario) -> None:
    s.say("(a) Node 1 gets two long entries to node 2 alone, and dies.")
    s.write(1, "lamp=red" + FILLER)
    s.write(1, "fan=on" + FILLER)
    s.deliver(1, 2)
    s.lose()
    s.crash(1)
    assert _holders(s, "lamp=red") == [1, 2]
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
    assert s[1].term == 3 and _holders(s, "lamp=red") == [1, 2, 3]
    s.say("The leader knows that a majority has entry 3, but doesn't commit it: it is of term 1.")
    assert s[1].core.peers[2].match >= 3 and not _appliers(s, "lamp=red")
    s.say("(d) Node 1 dies again. Node 5 can still win, since its last entry has a later term.")
    s.crash(1)
    s.restart(5)
    assert s.win(5).term == 4
    s.say("It replaces that entry 3. Had node 1 committed it, a committed entry would be lost now.")
    s.deliver_all()
    assert _holders(s, "lamp=red") == [1] and s[5].core.commit == 4


def missed_commit(s: Scenario) -> None:
    s.say("All nodes store entry 3. The news of its commit reaches all but node 2.")
    s.write(1, "lamp=blue")
    s.deliver()
    s.deliver()
    s.lose(1, 2)
    s.deliver_all()
    assert len(_holders(s, "lamp=blue")) == 5 and _appliers(s, "lamp=blue") == [1, 3, 4, 5]
    s.say(
        "The leader dies, and node 2 wins. The votes carry the commit index, so it knows at once."
    )
    s.crash(1)
    assert "lamp=blue" in s.win(2).committed
    s.say("Then it commits the no-op that starts its term.")
    s.deliver_all()
    assert s[2].core.commit == 4


def missed_entry(s: Scenario) -> None:
    s.say("Entry 3 is committed without node 5, which misses it.")
    s.write(1, "lamp=blue")
    s.lose(1, 5)
    s.deliver_all(lambda: s[1].core.commit == 3)
    s.lose(1, 5)
    s.deliver_all()
    assert _appliers(s, "lamp=blue") == _holders(s, "lamp=blue") == [1, 2, 3, 4]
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


def unfinished_write(s: Scenario) -> None:
    s.say("Entry 3 reaches only node 2 before the leader dies. It isn't committed.")
    s.write(1, "lamp=blue")
    s.deliver(1, 2)
    s.lose()
    s.crash(1)
    assert _holders(s, "lamp=blue") == [1, 2] and not _appliers(s, "lamp=blue")
    s.say("Node 2 wins, and appends a no-op of its own term.")
    assert s.win(2).log.last == 4 and not _appliers(s, "lamp=blue")
    s.say("It sends both entries to the others. The no-op's commit also commits entry 3.")
    s.deliver_all()
    s.beat(2)
    assert _appliers(s, "lamp=blue") == [2, 3, 4, 5]


SCENES = {
    "A split vote": split_vote,
    "A leader cut off": cut_off_leader,
    "A write on each side": each_side,
    "Too few nodes": too_few,
    "Far behind": far_behind,
    "Figure 8": figure_8,
    "A missed commit": missed_commit,
    "A missed entry": missed_entry,
    "An unfinished write": unfinished_write,
}
