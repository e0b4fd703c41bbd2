"""The whole product under faults, with one case for each seed."""

import os
import subprocess
import sys
from collections import Counter
from functools import cache
from random import Random

import pytest

from host_tools.local.supervisor import PROJECT
from host_tools.raftlib import limits
from tests.product.harness import bounds, reach
from tests.product.harness.plan import Plan
from tests.product.harness.seeds import simulate

SEEDS = range(1, reach.SEEDS + 1)
REPLAY = "python -m tests.product --seed %d --trace"
result_of = cache(simulate)  # All tests of a file run in one process.


@pytest.mark.slow_variants
@pytest.mark.parametrize("seed", [2, 1, *SEEDS[2:6]])  # The first is a short one.
def test_a_few_seeds_pass(seed):
    result = result_of(seed)

    assert not result.failure, REPLAY % seed
    assert result.happened["entries"] > 20 and result.happened["calls checked"] > 5


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS[6:14])
def test_more_seeds_pass(seed):
    assert not result_of(seed).failure, REPLAY % seed


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS[14:])
def test_the_seeds_beyond_the_sample_pass(seed):
    assert not result_of(seed).failure, REPLAY % seed


@pytest.mark.slow
def test_the_seeds_together_reach_every_situation():
    assert reach.missed(sum((result_of(seed).happened for seed in SEEDS), Counter())) == []


def test_every_bound_of_the_firmware_is_an_invariant_or_belongs_to_the_heap():
    checked = {*bounds.AFTER_A_STEP, *bounds.AT_A_CALL, *bounds.OF_THE_STORE, *bounds.OF_THE_HEAP}

    assert {name for name in vars(limits) if name.isupper()} - {
        "SMALL_HEAP",
        "IS_CPYTHON",
    } == checked


@pytest.mark.slow
def test_a_failing_seed_replays_exactly_in_another_process():
    name = "late-renewals"  # Most seeds show it.
    for seed in (seed for seed in SEEDS if Plan(Random(seed)).cluster().clients):
        lines = []
        if failure := simulate(seed, lines.append, mutant=name).failure:
            break

    command = ["-m", "tests.product", "--seed", str(seed), "--trace", "--mutant", name]
    done = subprocess.run(
        [sys.executable, *command], cwd=PROJECT, env=os.environ | {"PYTHONHASHSEED": "7"},
        capture_output=True, text=True,
    )  # fmt: skip

    assert done.returncode == 1
    assert done.stdout.startswith("\n".join([*lines, f"seed {seed} failed {failure}"]))
