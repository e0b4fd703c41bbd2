"""Scenes of log replication (5.3)."""

from host_tools.scenarios.scenario import Scenario
from host_tools.scenarios.scenes.stage import appliers, holders, settled

FIGURE_7 = {
    1: [1, 1, 1, 4, 4, 5, 5, 6, 6, 6],
    2: [1, 1, 1, 4, 4, 5, 5, 6, 6],
    3: [1, 1, 1, 4],
    4: [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6],
    5: [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7],
    6: [1, 1, 1, 4, 4, 4, 4],
    7: [1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3],
}


def figure_7() -> Scenario:
    s = Scenario(7, logs=FIGURE_7)
    s.say("Nodes 2 to 7 are the followers (a) to (f). The command 6.5 is entry 6, of term 5.")
    assert s[1].written[5] == "6.5"
    s.say("Node 1 wins term 8. Nodes 4 and 5 refuse it, since their logs are newer.")
    s.win(1)
    first = s.hold(1)
    s.deliver_all()
    assert s[1].term == 8 and [node.node for node in s.up() if node.vote == 1] == [1, 2, 3, 6, 7]
    s.say("Entry 11 starts its term. Nodes 4 and 5 match at entry 10, and drop what follows.")
    s.release(first)
    s.deliver(1, (4, 5))
    assert s[4].terms == s[5].terms == s[1].terms == FIGURE_7[1] + [8]
    s.say("Nodes 2 and 3 lack entry 10, and refuse. Node 1 goes back, and sends what they lack.")
    late = s.hold(1, (6, 7))
    s.deliver_all(lambda: s[2].terms == s[3].terms == s[1].terms)
    assert s[2].terms == s[3].terms == s[1].terms and s[1].core.commit == 0
    s.say("A majority has entry 11. That commits it, and with it all entries before it.")
    s.deliver_all()
    assert [node.core.commit for node in s.up()] == [11] * 5 + [0] * 2
    s.say("Nodes 6 and 7 refuse too. Their entries after the last match give way to the leader's.")
    s.release(late)
    s.deliver_all()
    assert [node.terms for node in s.up()] == [FIGURE_7[1] + [8]] * 7
    return s


def cut_off_leader() -> Scenario:
    s = settled()
    s.say("The leader is cut off, and takes a write all the same. Dashed means not committed.")
    s.isolate(1)
    s.write(1, "lamp=off", session=7)
    s.deliver_all()
    assert holders(s, "lamp=off") == [1] and not appliers(s, "lamp=off")
    s.say("The others elect node 2. Node 1 doesn't know, and still leads its old term.")
    s.elect(2)
    assert (s[1].role, s[1].term, s[2].role, s[2].term) == ("leader", 1, "leader", 2)
    s.say("The links are mended. Node 1 hears of term 2, gives way, and drops its entry.")
    s.heal()
    s.tick(2, 50)
    s.deliver_all(lambda: not holders(s, "lamp=off"))
    assert s[1].role == "follower" and not holders(s, "lamp=off")
    s.say("But it has forwarded the write to node 2, which commits it as a new entry.")
    s.deliver_all()
    assert appliers(s, "lamp=off") == [1, 2, 3, 4, 5]
    return s


def each_side() -> Scenario:
    s = settled()
    s.say("A partition leaves nodes 1 and 2 alone. The other three elect node 3.")
    s.isolate(1, 2)
    s.elect(3)
    assert s[1].role == s[3].role == "leader"
    s.say("A client writes on node 1. Two of five nodes store that, so it isn't committed.")
    s.write(1, "lamp=red", session=7)
    s.deliver_all()
    assert holders(s, "lamp=red") == [1, 2] and not appliers(s, "lamp=red")
    s.say("Another client writes on node 3. Three of five store that, so it is committed.")
    s.write(3, "lamp=blue")
    s.deliver_all()
    assert appliers(s, "lamp=blue") == [3, 4, 5]
    s.say("The partition heals, and the later term wins: nodes 1 and 2 drop their entry 3.")
    s.heal()
    s.tick(3, 50)
    s.deliver_all(lambda: not holders(s, "lamp=red"))
    assert s[1].role == "follower" and not holders(s, "lamp=red")
    s.say(
        "They forward red, so it commits after blue. A write without a reply may yet take effect."
    )
    s.deliver_all()
    assert all([server.committed == ["lamp=on", "lamp=blue", "lamp=red"] for server in s.up()])
    return s


def too_few() -> Scenario:
    s = settled()
    s.say("Three of five nodes are down. A write reaches the other two, and isn't committed.")
    s.crash(3, 4, 5)
    s.write(1, "lamp=green")
    s.deliver_all()
    assert holders(s, "lamp=green") == [1, 2] and not appliers(s, "lamp=green")
    s.say("Node 3 is back, and gets the entry. That makes a majority, and commits it.")
    s.restart(3)
    s.beat(1)
    assert appliers(s, "lamp=green") == [1, 2, 3]
    return s
