"""The checkout beside the releases, and whether that comparison finds what it should."""

from contextlib import ExitStack
from dataclasses import replace
from functools import cache
from types import SimpleNamespace

import pytest

from tests.product.comparison.differences import REPETITIONS, compare
from tests.product.comparison.intended import Change
from tests.product.comparison.seeds import repetition, scenario_of
from tests.product.comparison.versions import CHECKOUT, RELEASES, Version
from tests.support import sample
from tests.support.tiers import LAST_RELEASE

CALM = replace(scenario_of(1), events=[])
REGRESSIONS = {
    "sump": {"less on_s pin 26", "more gap_s pin 26"},  # It waits for a dead, unused thermometer.
    "measuring job": {"less on_s pin 26", "more gap_s pin 26"},  # It waits for its own reading.
    "self timed job": {"more on_s pin 26", "more alarm_s failed"},  # A takeover trips max_on_s.
}


@pytest.fixture(scope="module")
def version():
    with ExitStack() as stack:
        yield cache(lambda name: stack.enter_context(Version(name)))


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(1, 1 + sample.seeds(40)))
@pytest.mark.parametrize("release", RELEASES, ids=RELEASES.get)
def test_the_checkout_differs_from_a_release_only_as_intended(version, release, seed):
    differences = compare(scenario_of(seed), version(release), version(CHECKOUT))

    replay = f"python -m tests.product.comparison --old {release} --seeds {seed} --trace"
    assert [str(one) for one in differences if not one.change] == [], replay


@pytest.mark.slow
@pytest.mark.parametrize("app", REGRESSIONS)
def test_the_regressions_of_0_6_0_are_found(version, app):
    def is_found(scenario):
        differences = compare(scenario, version("0.5.0"), version("0.6.0"))
        is_listed = app == "self timed job"
        effects = {one.effect for one in differences if bool(one.change) == is_listed}
        return REGRESSIONS[app] <= effects

    assert any(is_found(one) for one in map(scenario_of, range(1, 101)) if one.name == app)


def test_the_last_release_is_the_default():
    assert [*RELEASES.values()][-1] == LAST_RELEASE


def pumping(name, *seconds):
    """A version whose pump is on for those times in the repetitions; the last time repeats."""
    seeds = [repetition(CALM, number).seed for number in range(REPETITIONS)]
    by_seed = dict(zip(seeds, seconds, strict=False))
    return SimpleNamespace(
        name=name, measure=lambda one: {("on_s", "pin 26"): by_seed.get(one.seed, seconds[-1])}
    )


@pytest.mark.parametrize(
    "seconds, effects",
    [
        ([53], []),
        ([54], ["more on_s pin 26"]),
        ([46], ["less on_s pin 26"]),
        ([70, 70, 70, 70, 50], []),
        ([70, 30, 70], []),
    ],
)
def test_a_difference_counts_if_each_repetition_exceeds_the_tolerance(seconds, effects):
    differences = compare(CALM, pumping("0.6.0", 50), pumping(CHECKOUT, *seconds), ())

    assert [one.effect for one in differences] == effects


@pytest.mark.parametrize(
    "old, new, edits, is_allowed",
    [
        ("0.5.0", "0.6.0", {}, True),
        ("0.5.0", CHECKOUT, {}, True),
        ("0.6.0", CHECKOUT, {}, False),
        ("0.5.0", "0.6.0", {"version": CHECKOUT}, False),
        ("0.6.0", CHECKOUT, {"version": CHECKOUT, "since": "0.6.0"}, True),
        ("0.5.0", CHECKOUT, {"version": CHECKOUT, "since": "0.6.0"}, False),
        ("0.5.0", "0.6.0", {"effects": ("less on_s", "more on_s pin 2")}, False),
        ("0.5.0", "0.6.0", {"applies_to": lambda one: one.has("kill")}, False),
    ],
)
def test_an_entry_allows_only_its_own_versions_scenarios_and_effects(old, new, edits, is_allowed):
    change = Change("0.6.0", "it pumps longer", lambda one: True, ("more on_s",))._replace(**edits)

    (difference,) = compare(CALM, pumping(old, 50), pumping(new, 70), [change])

    assert bool(difference.change) == is_allowed
