"""The whole product under faults: a few seeds, and the proof that the checks can fail."""

import os
import subprocess
import sys

import pytest

from host_tools.local.supervisor import PROJECT
from host_tools.raftlib import limits
from tests.product import bounds, reach
from tests.product.mutants import MUTANTS
from tests.product.seeds import simulate


@pytest.mark.parametrize("seed", range(1, 7))
def test_a_few_seeds_pass(seed):
    result = simulate(seed)

    assert not result.failure, f"python -m tests.product --seed {seed} --trace"
    assert result.happened["entries"] > 20 and result.happened["calls checked"] > 5


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(7, 15))
def test_more_seeds_pass(seed):
    assert not simulate(seed).failure, f"python -m tests.product --seed {seed} --trace"


@pytest.mark.slow
def test_a_hundred_seeds_pass_and_reach_every_situation():
    command = [sys.executable, "-m", "tests.product", "--seeds", f"1-{reach.SEEDS}"]

    done = subprocess.run(command, cwd=PROJECT, capture_output=True, text=True)

    assert done.returncode == 0, done.stdout + done.stderr


def test_every_bound_of_the_firmware_is_an_invariant_or_belongs_to_the_heap():
    checked = {*bounds.AFTER_A_STEP, *bounds.AT_A_CALL, *bounds.OF_THE_STORE, *bounds.OF_THE_HEAP}

    assert {name for name in vars(limits) if name.isupper()} - {"SMALL_HEAP"} == checked


@pytest.mark.slow
@pytest.mark.parametrize("name", MUTANTS)
def test_a_fault_that_is_put_back_is_found(name):
    mutant = MUTANTS[name]

    failures = (simulate(seed, mutant=name).failure for seed in mutant.seeds())

    assert any(failure and mutant.says in failure for failure in failures)


@pytest.mark.slow
def test_a_failing_seed_replays_exactly_in_another_process():
    name = "cache-skips-expiring-writes"  # with a client board, and so with most parts
    for seed in MUTANTS[name].seeds():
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
