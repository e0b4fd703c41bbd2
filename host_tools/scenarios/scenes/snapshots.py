"""A scene of log compaction (7)."""

from host_tools.scenarios.scenario import Scenario
from host_tools.scenarios.scenes.stage import appliers, settled


def far_behind() -> Scenario:
    s = settled()
    s.say("While node 5 is down, the others commit three more entries.")
    s.crash(5)
    for colour in "red", "green", "blue":
        s.write(1, "lamp=" + colour)
    s.deliver_all()
    assert appliers(s, "lamp=blue") == [1, 2, 3, 4]
    s.say("The leader replaces its log by a snapshot, so it can't send those entries any more.")
    s.compact(1, 1500)
    s.write(1, "fan=on")
    s.deliver_all()
    assert s[1].snapshot == 5 and s[1].core.commit == 6
    s.say("Node 5 is back. It gets the snapshot in chunks, in place of its whole log.")
    s.restart(5)
    s.beat(1)
    s.tick(1, 50)
    s.deliver_all(lambda: s[5].snapshot)
    assert s[5].snapshot == 5 and s[5].committed[-1] == "lamp=blue"
    s.say("The entry after the snapshot follows as usual.")
    s.deliver_all()
    assert s[5].committed == s[1].committed
    return s
