"""Which problems of a board count against a new version."""

import pytest

from host_tools.client.reports.status import Status
from host_tools.ops.deploy.judging import regressions, sensors
from host_tools.toolchain.analysis.estimate import describe

SOUND = {}
GLITCH = {"failures": 1, "last_failure": ["measure", "OSError(19,)"]}
SLIP = {"failures": 2, "last_failure": ["measure", "TypeError()"]}
LOOSE = GLITCH | {"failing": ["measure"]}
DRY = {"jobs": {"a": ["waiting", 0, ""]}, "troubles": [["a", "no_proof"]]}
DEAD_APP = {"app": "failed", "failures": 1, "last_failure": ["app", "OSError(19,)"]}


def failed_job(error):
    return {"jobs": {"pump": ["failed", 1, error]}, "failures": 1, "last_failure": ["water", error]}


def problems(fields):
    return regressions.problems(Status.parse({"app": "running"} | fields))


@pytest.mark.parametrize(
    "before, elsewhere, after, counts",
    [
        (SOUND, SOUND, GLITCH, True),
        (GLITCH, SOUND, GLITCH, False),
        (GLITCH, SOUND, SLIP, True),
        (GLITCH, SOUND, LOOSE, True),
        (LOOSE, SOUND, LOOSE, False),
        (LOOSE, SOUND, LOOSE | SLIP, True),
        (SOUND, LOOSE, LOOSE, True),
        (LOOSE, SOUND, LOOSE | {"failing": ["measure", "show"]}, True),
        (SOUND, SOUND, GLITCH | {"trial": True}, False),
        (SOUND, SOUND, {"failures": 1, "last_failure": ["wifi", "OSError()"]}, False),
        (SOUND, SOUND, failed_job("Unknown('no reply')"), False),
        (SOUND, failed_job("OSError(113,)"), failed_job("OSError(113,)"), False),
        (SOUND, failed_job("OSError(113,)"), failed_job("TypeError()"), True),
        (DEAD_APP, SOUND, DEAD_APP, False),
        (LOOSE, DEAD_APP, DEAD_APP, True),
        ({"sensors": {"air": "ok"}}, SOUND, {"sensors": {"air": "silent"}}, True),
        ({"sensors": {"air": "silent"}}, SOUND, {"sensors": {"air": "silent"}}, False),
        (SOUND, SOUND, {"ended": ["task show"]}, True),
        (SOUND, {"ended": ["task show"]}, {"ended": ["task show"]}, False),
        (SOUND, SOUND, {"uses": ["air"], "sensors": {"air": "starting"}}, False),
        (SOUND, SOUND, failed_job("NotCommitted('the store is full')"), True),
        (SOUND, SOUND, {"app": "waiting"}, False),
        (SOUND, SOUND, DRY, True),
        (SOUND, DRY, DRY, False),
    ],
)
def test_only_a_new_problem_counts(before, elsewhere, after, counts):
    own = problems(before)
    anywhere = own + problems(elsewhere)

    assert any(regressions.is_new(one, own, anywhere) for one in problems(after)) == counts


@pytest.mark.parametrize("decorator, may", [("task", False), ("exclusive('a')", True)])
def test_a_sample_is_awaited_unless_a_job_may_take_it(tmp_path, decorator, may):
    (tmp_path / "mine.py").write_text(
        "from raft import Node\nnode = Node.from_config()\n"
        "air = node.reading('air', max_age_s=40)\ndef read(): air.report(1)\n"
        f"@node.{decorator}\nasync def sense(): read()\n"
        "@node.exclusive('heat')\nasync def heat(number): print(air.value)\n"
    )
    app = describe(tmp_path / "mine.py", {"name": "mine"}, 1)

    assert sensors.may_job_measure(app) == may and sensors.first_sample_s(app, "air") == 40


def test_one_earlier_exception_excuses_no_other():
    assert regressions.excused(problems(GLITCH)) == ["measure\tOSError(19,)"]
    assert "measure\t" in regressions.excused(problems(LOOSE))
    assert regressions.excused([], problems(LOOSE)) == []
    assert regressions.excused([], problems(failed_job("OSError()"))) == ["water\tOSError()"]
