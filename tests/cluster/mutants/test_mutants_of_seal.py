"""What the simulator finds of mistakes in who is let in, made on purpose."""

import pytest

from tests.cluster import simulator
from tests.cluster.mutants.hunting import simulate
from tests.cluster.mutants.mutant import Mutant
from tests.cluster.mutants.seal import MUTANTS, STEPS, replaying

SEEDS = 20


@pytest.mark.slow_variants
@pytest.mark.parametrize("mutant", MUTANTS, ids=lambda mutant: mutant.name)
def test_the_simulator_finds(mutant: Mutant) -> None:
    assert simulate(mutant, 1, SEEDS)


@pytest.mark.slow
def test_it_finds_nothing_without_them() -> None:
    for seed in range(1, 4):
        world = simulator.run(seed, STEPS, adapt=replaying)
        assert world.watch.happened["replays"] > 50
