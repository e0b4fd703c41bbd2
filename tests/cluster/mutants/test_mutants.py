"""The simulator must be able to fail: each of these mistakes has been made by somebody."""

import pytest

from tests.cluster import simulator
from tests.cluster.mutants.catalogue import MUTANTS, TEN
from tests.cluster.mutants.hunting import simulate
from tests.cluster.mutants.mutant import Mutant
from tests.cluster.mutants.seal import MUTANTS as SEAL
from tests.cluster.simulator import World
from tests.support.runner.planting import DIRECT_TESTS

pytestmark = pytest.mark.slow

SEEDS = 400  # at most. A mistake that needs more than a few should get a direct test.

# Others live in worlds as any seed has
SPECIAL = {
    (mutant.kind, mutant.adapt, mutant.steps): mutant
    for mutant in MUTANTS
    if mutant.adapt or mutant.kind is not World
}


@pytest.mark.parametrize(
    "mutant",
    [mutant for mutant in MUTANTS if mutant.name not in DIRECT_TESTS and mutant not in SEAL],
    ids=lambda mutant: mutant.name,
)
def test_the_simulator_finds(mutant: Mutant) -> None:
    assert simulate(mutant, 1, SEEDS)


@pytest.mark.parametrize("mutant", SPECIAL.values(), ids=lambda mutant: mutant.name)
def test_worlds_that_are_made_for_a_mistake_are_well_without_it(mutant: Mutant) -> None:
    simulator.run(1, mutant.steps, None, None, mutant.kind, mutant.adapt)


def test_each_mistake_has_a_name_of_its_own_and_says_what_is_wrong() -> None:
    assert len({mutant.name for mutant in MUTANTS}) == len(MUTANTS)
    assert all(mutant.breaks.endswith(".") for mutant in MUTANTS)


def test_ten_of_them_break_a_safety_property_of_the_paper_by_the_core_alone() -> None:
    assert len(TEN) == 10
    assert all(mutant.core for mutant in TEN)
