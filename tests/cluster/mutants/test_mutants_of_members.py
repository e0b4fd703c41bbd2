"""The simulator must be able to fail: mistakes with members, leases and who may lead."""

import pytest

from tests.cluster.mutants.hunting import simulate
from tests.cluster.mutants.members import MUTANTS
from tests.cluster.mutants.mutant import Mutant

pytestmark = pytest.mark.slow

SEEDS = 400  # at most


@pytest.mark.parametrize("mutant", MUTANTS, ids=lambda mutant: mutant.name)
def test_the_simulator_finds(mutant: Mutant) -> None:
    assert simulate(mutant, mutant.first, SEEDS)
