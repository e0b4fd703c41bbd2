"""The simulator's judge finds a wrong verdict when a fix is taken out, and only then."""

from random import Random

import pytest

from host_tools.raftlib import board_problems, verdict
from tests.product.generated import heating
from tests.product.generated.apps import App
from tests.product.generated.garden import Garden
from tests.product.harness.mutants import edited

pytestmark = pytest.mark.slow

NO_APP_FIELD = "board.app.relaunch", 'tasks.lives.facts["app"] = "failed"', "pass"
ONE_PAGE = "raft.node.report.pages", 'end = _append(room, end, {"more": more})', "pass"
NO_SENSORS = "raft.node.report.pages", "if name in part]", "if name in part and name != 'sensors']"


def complaint(defect, ids, nodes=1, rooms=1, edits=()):
    with Garden(1, App((), rooms=rooms, sensors=[1, 2], relays=[1, 2, 3]), nodes, 0) as garden:
        for board in garden.boards:
            board.edit = edited(edits)
        return heating.play(garden, Random(1), defect, ids) or garden.judge()


@pytest.mark.parametrize(
    "scene, edit, says",
    [
        (("dead app", [1]), NO_APP_FIELD, "stays cold, but the verdict is: Healthy"),
        (("failing jobs", [1], 1, 8), ONE_PAGE, "but the verdict is: Healthy"),
        (("dead sensor", [2], 3), NO_SENSORS, "'dead sensor', but the verdict is: Healthy"),
    ],
    ids=["dead app", "many failures", "dead spare sensor"],
)
def test_a_false_healthy_is_found(scene, edit, says):
    assert says in complaint(*scene, edits=[edit])
    assert not complaint(*scene)


def test_a_false_promise_is_found(monkeypatch):
    monkeypatch.setattr(verdict, "_fewest_able", lambda everyone, sound: (len(sound), ""))

    assert "has stopped in spite of" in complaint("dead sensor", [2], 3)


def test_a_false_alarm_is_found(monkeypatch):
    monkeypatch.setitem(board_problems.PHRASES, "ok", "has missed a sample")

    assert "all is well" in complaint("glitches", [1])
