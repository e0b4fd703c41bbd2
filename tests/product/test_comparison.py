"""The checkout beside the last release, and whether that comparison finds what it should."""

from contextlib import ExitStack
from dataclasses import replace
from functools import cache
from types import SimpleNamespace

import pytest

from tests.product.comparison.differences import REPETITIONS, compare
from tests.product.comparison.intended import Change
from tests.product.comparison.seeds import repetition, scenario_of
from tests.product.comparison.versions import CHECKOUT, Version
from tests.support.release import RELEASE_COMMIT, RELEASE_VERSION
from tests.support.runner import sample

CALM = replace(scenario_of(1), events=[])
# For an app: its right text, a wrong one, and the differences that this must cause
REGRESSIONS = {
    "sump": ("relay.on()", "relay.value(air.value is not None)", {"less on_s", "more gap_s"}),
    "self timed job": ("max_on_s=100", "max_on_s=20", {"more alarm_s failed"}),
}


@pytest.fixture(scope="module")
def version():
    with ExitStack() as stack:
        yield cache(lambda name: stack.enter_context(Version(name)))


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(1, 1 + sample.seeds(40)))
@pytest.mark.parametrize("commit", [RELEASE_COMMIT])  # for CI's sample
def test_the_checkout_differs_from_the_release_only_as_intended(version, commit, seed):
    differences = compare(scenario_of(seed), version(RELEASE_VERSION), version(CHECKOUT))

    replay = f"python -m tests.product.comparison --seeds {seed} --trace"
    assert [str(one) for one in differences if not one.change] == [], replay


@pytest.mark.slow
@pytest.mark.parametrize("app", REGRESSIONS)
def test_a_planted_regression_is_found(version, app):
    right, wrong, effects = REGRESSIONS[app]
    checkout = version(CHECKOUT)

    def measure_worse(scenario):
        return checkout.measure(replace(scenario, source=scenario.source.replace(right, wrong)))

    def is_found(scenario):
        differences = compare(scenario, checkout, SimpleNamespace(measure=measure_worse), ())
        return effects <= {one.effect.removesuffix(" pin 26") for one in differences}

    scenarios = [one for one in map(scenario_of, range(1, 101)) if one.name == app]
    assert any(is_found(one) for one in scenarios if right in one.source)


def pumping(*seconds):
    """A version whose pump is on for those times in the repetitions; the last time repeats."""
    seeds = [repetition(CALM, number).seed for number in range(REPETITIONS)]
    by_seed = dict(zip(seeds, seconds, strict=False))
    return SimpleNamespace(
        measure=lambda one: {("on_s", "pin 26"): by_seed.get(one.seed, seconds[-1])}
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
    differences = compare(CALM, pumping(50), pumping(*seconds), ())

    assert [one.effect for one in differences] == effects


@pytest.mark.parametrize(
    "edits, is_allowed",
    [
        ({}, True),
        ({"effects": ("less on_s", "more on_s pin 2")}, False),
        ({"applies_to": lambda one: one.has("kill")}, False),
    ],
)
def test_an_entry_allows_only_its_own_scenarios_and_effects(edits, is_allowed):
    change = Change("it pumps longer", lambda one: True, ("more on_s",))._replace(**edits)

    (difference,) = compare(CALM, pumping(50), pumping(70), [change])

    assert bool(difference.change) == is_allowed
