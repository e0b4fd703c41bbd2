"""Simulated boards with all habits, and with each (cluster/hour.py)."""

from functools import partial

import pytest

from host_tools.virtual.habits import HABITS
from tests.product.harness import hour
from tests.product.harness.mutants import edited

pytestmark = pytest.mark.slow

SECONDS = 60
PACE = 10
SEED = 1
# A habit -> the firmware's remedy for it: module, its code, and that code without the remedy
REMEDIES = {
    "empty": ("raft.wire.udp", "        self.close()\n        self._open()\n", "        return\n"),
    "enomem": (
        "raft.wire.udp", "self.sent += 1\n        except OSError", "pass\n        except KeyError",
    ),
    "powersave": ("board.radio.wifi", "pm=self.wlan.PM_NONE, ", ""),
}  # fmt: skip


def test_boards_with_all_habits_lose_nothing_and_have_a_leader():
    figures = hour.run(SECONDS, SEED, PACE)

    no_majority = figures.get("no leader: no majority was there", 0)
    assert figures["leader"] + no_majority > 0.93
    assert figures["acknowledged"] > SECONDS
    assert figures["power failures"] > 0 and figures["links lost"] > 0
    assert figures["sockets reopened"] > 10


def test_the_command_fails_if_something_acknowledged_is_not_there(monkeypatch, capsys):
    forgetful = edited([("raft.state.kv", "return self.blobs.see(record)", "return None")])
    monkeypatch.setattr(hour, "run", partial(hour.run, edit=forgetful))
    monkeypatch.setattr(hour.Replicas, "watch", lambda *_: None)  # which would notice it first
    monkeypatch.setattr("sys.argv", ["hour.py", "--minutes", "0.1"])

    assert hour.main() == 1

    assert "was acknowledged" in capsys.readouterr().out


def test_a_seed_decides_everything():
    assert hour.run(20, 7, 2 * PACE) == hour.run(20, 7, 2 * PACE) != hour.run(20, 8, 2 * PACE)


def lives_on(habit, edit=None):
    try:
        figures = hour.run(15, SEED, PACE, [habit], edit=edit)
    except hour.Violation:
        return False
    return figures["leader"] > 0.5 and figures.get("acknowledged", 0) >= 40


@pytest.mark.parametrize("habit", HABITS)
def test_boards_live_on_with_each_habit(habit):
    assert lives_on(habit)


@pytest.mark.parametrize("habit", REMEDIES)
def test_a_habit_shows_without_its_remedy(habit, monkeypatch):
    monkeypatch.setattr(hour, "HEAL_MS", 3000)

    assert not lives_on(habit, edited([REMEDIES[habit]]))
