"""Scenes of linearizable reads (8), and of leases (dissertation 6.4.1)."""

from host_tools.scenarios.flawed import UnconfirmedReads
from host_tools.scenarios.scenario import Scenario
from host_tools.scenarios.scenes.stage import appliers, settled, violation


def _replace_leader(s: Scenario) -> None:
    s.elect(2)
    s.write(2, "lamp=off")
    s.deliver_all()


def stale_read() -> Scenario:
    s = settled(3, UnconfirmedReads)
    s.say("Node 1 is cut off. The others elect node 2, and commit lamp=off. Node 1 doesn't know.")
    s.isolate(1)
    _replace_leader(s)
    assert s[1].role == "leader" and appliers(s, "lamp=off") == [2, 3]
    s.say("This core lacks a rule: node 1 replies to a read by itself, that the lamp is on.")
    assert "hasn't applied entry 4, 'lamp=off'" in violation(lambda: s.read(1))
    return s


def confirmed_read() -> Scenario:
    s = settled(3)
    s.say("Node 1 is cut off. The others elect node 2, and commit lamp=off. Node 1 doesn't know.")
    s.isolate(1)
    _replace_leader(s)
    assert s[1].role == "leader" and appliers(s, "lamp=off") == [2, 3]
    s.say("Before it replies to a read, node 1 asks a majority whether it still leads. It waits.")
    read = s.read(1)
    s.deliver_all()
    assert read.result is None
    s.say("The links are mended. Node 1 follows node 2, catches up, and replies: the lamp is off.")
    s.heal()
    s.beat(2)
    assert read.result == ["lamp=on", "lamp=off"]
    return s


def lease_read() -> Scenario:
    s = settled(3, lease=True)
    s.say("A majority replies to a heartbeat. For 150 ms, none of them will vote for another node.")
    s.beat(1)
    assert s[2].core.silence_ms == s[3].core.silence_ms == 0
    s.say("That gives node 1 a lease of 112 ms. It replies to a read at once, even when cut off.")
    s.isolate(1)
    assert s.read(1).result == ["lamp=on"]
    s.say("The lease ends before the others can elect node 2. A later read has to wait.")
    _replace_leader(s)
    read = s.read(1)
    s.deliver_all()
    assert s[1].role == "leader" and read.result is None
    return s
