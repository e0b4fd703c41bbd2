"""No order of events makes a decision break a rule, and the search notices when one does."""

import pytest

from raft.app.job_control import control
from raft.app.schedules import due
from raft.app.schedules.daily import Daily
from raft.app.schedules.ledger import Record
from tests.firmware.schedules.search import DAILY, INTERVALS, search

OUTCOMES = {"running", "done", "cut", "skipped", "stopped", "waiting"}


@pytest.mark.slow_variants
@pytest.mark.parametrize("setting", [DAILY[0], DAILY[2], INTERVALS[0]], ids=str)
@pytest.mark.parametrize("bounds", [(4, 1), pytest.param((3, 2), marks=pytest.mark.slow)], ids=str)
def test_the_rules_hold(setting, bounds):
    assert search(setting, *bounds)[1].keys() >= OUTCOMES


@pytest.mark.slow_variants
@pytest.mark.parametrize(
    "module, name, wrong, rule",
    [
        (Record, "pass_over", lambda record, result, count: None, "rule 1"),
        (Daily, "last_start", lambda daily, memory, view, jump_s: memory[due.LAST], "rule 2"),
        (due, "_lateness_s", lambda daily, record, age_s: 0, "rule 2"),
        (control, "STOP", control.OWNER_SERIAL, "rule 6"),
        (control, "APP_S", control.OWNER_S, "rule 6"),
    ],
)
def test_a_fault_is_found(monkeypatch, module, name, wrong, rule):
    monkeypatch.setattr(module, name, wrong)

    with pytest.raises(AssertionError, match=rule):
        search(DAILY[0], 2, 2)
        search(DAILY[2], 4, 1)
