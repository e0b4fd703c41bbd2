"""A seeded sample of sweep.py: the fault model of design/storage.md holds on each medium."""

import pytest

from tests.firmware.storage import media, sweep

SEED = 1


@pytest.fixture(scope="module")
def moments():
    return sweep.Recorded(SEED).moments


@pytest.mark.slow
@pytest.mark.parametrize("part", sweep.PARTS)
@pytest.mark.parametrize("medium", sweep.MEDIA)
def test_no_false_alarm_and_no_silent_loss(moments, medium, part):
    counts, failures = sweep.sweep(medium, part, moments, SEED, every=7)

    assert not failures
    assert counts["whole"] > 100 and (part == "power cut" or counts["announced"] > 100)


@pytest.mark.slow
def test_the_sweep_finds_silent_losses_without_the_note(moments, monkeypatch):
    monkeypatch.setattr(media, "check_note", lambda store, keeper: None)

    assert sweep.sweep("ring", "one fault", moments, SEED, every=7)[0]["silent"] > 10
