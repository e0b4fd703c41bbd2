"""No short sequence of events makes a run break a rule, and the sweep notices when one does."""

import pytest

from raft.app.schedules import detour, leads, life, losses
from tests.firmware.schedules.sweep import judge_takeovers, sweep

RESULTS = {"done", "cut", "failed", "skipped", "stopped"}
AFTER_TAKEOVERS = {"done after a takeover", "cut after a takeover"}


@pytest.mark.slow_variants
@pytest.mark.parametrize("length", [3, 5])
def test_the_rules_hold(length):
    assert sweep(length).keys() == RESULTS | AFTER_TAKEOVERS


@pytest.mark.slow
def test_the_rules_hold_for_six_events():
    assert sweep(6).keys() == RESULTS | AFTER_TAKEOVERS


@pytest.mark.parametrize("sequence", ["a marked a long b short", "a long a b a marked"])
def test_no_output_is_on_while_its_lead_time_is_repeated(sequence):
    assert "done" in judge_takeovers(sequence.split())


@pytest.mark.slow
@pytest.mark.parametrize(
    "owner, name, wrong, finding",
    [
        (life, "_check_rests", lambda life, resting: None, "done"),
        (losses.Losses, "is_short", lambda self: False, "done too soon"),
        (leads.Leads, "first", lambda self, mask: None, "lead time is shortened"),
        (detour.Load, "go_around", lambda self, life, failed, shared: None, "failed load passes"),
    ],
)
def test_a_fault_is_found(monkeypatch, owner, name, wrong, finding):
    monkeypatch.setattr(owner, name, wrong)

    with pytest.raises(AssertionError, match=finding):
        sweep(4)
