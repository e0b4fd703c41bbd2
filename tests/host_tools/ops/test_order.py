"""How long a rollout waits for a voter that the majority needs."""

import pytest

from host_tools.ops.deploy import order
from host_tools.ops.deploy.job import NotUp
from host_tools.ops.membership.quorum import Voters


class Waiting(order.Majority):
    """Node 2 is away for that long. It also stands in for the module `time`."""

    def __init__(self, seen, away_s):
        super().__init__(None, seen)
        self.now, self._away_s = 0.0, away_s

    def voters(self):
        return Voters({1, 3} if self.now < self._away_s else {1, 2, 3}, 3)

    def monotonic(self):
        return self.now

    def sleep(self, seconds):
        self.now += seconds


def waited(monkeypatch, seen, away_s):
    majority, said = Waiting(seen, away_s), set()
    monkeypatch.setattr(order, "time", majority)
    try:
        majority._await_spare(3, lambda text, _: said.add(text))
    except NotUp:
        said.add("refused")
    return round(majority.now), said


def test_a_voter_that_its_watchdog_resets_during_a_rollout_is_waited_for(monkeypatch):
    assert waited(monkeypatch, {1, 2}, 14) == (14, {"waiting for node 2 to return"})


@pytest.mark.parametrize("seen, seconds", [({1}, 5), ({1, 2}, 30)])
def test_one_that_stays_away_ends_the_wait(monkeypatch, seen, seconds):
    ended, said = waited(monkeypatch, seen, 1000)

    assert ended == seconds and "refused" in said
