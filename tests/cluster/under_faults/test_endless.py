"""The seeds and plans of the long simulations, and their check of a copy's age."""

from typing import Any

import pytest

from raft.consensus.raft import Raft
from tests.cluster import simulator
from tests.cluster.endless import STEPS, live
from tests.cluster.invariants import Violation
from tests.cluster.simulator import World


class CoreAlwaysFresh(Raft):
    """It says that its copy is as it is now."""

    def age_ms(self) -> int:
        return 0


def test_seeds_with_plans_of_their_own_are_lived_through_and_counted() -> None:
    tally = live([6, 7])

    assert tally.failed is None and tally.seeds == 2
    assert tally.steps >= 2 * STEPS
    assert tally.happened["snapshots"] > 20 and tally.happened["removed"] > 0
    assert tally.figures()["simulator.virtual_per_real"] > 1


def test_seeds_of_more_than_16_bits_are_others() -> None:
    def first_timeout(seed: int) -> Any:
        return World(seed).boards[0].rate

    assert len({first_timeout(1 + (i << 16)) for i in range(20)}) > 10


@pytest.mark.slow
def test_a_node_that_makes_its_copy_younger_than_it_is_is_found() -> None:
    with pytest.raises(Violation, match="copy is"):
        for seed in range(1, 6):
            simulator.run(seed, 3000, parts={"Raft": CoreAlwaysFresh})
