"""The whole product under faults: a few seeds, and the proof that the checks can fail."""

import os
import subprocess
import sys

import pytest

from host_tools.local.supervisor import PROJECT
from tests.product.mutants import MUTANTS
from tests.product.seeds import simulate

SEARCHED = 150  # seeds from a mutant's own on: a change of the firmware may move the one that fails


@pytest.mark.parametrize("seed", range(1, 7))
def test_a_few_seeds_pass(seed):
    result = simulate(seed)

    assert not result.failure, f"python -m tests.product --seed {seed} --trace"
    assert result.happened["entries"] > 20 and result.happened["calls checked"] > 5


def test_more_seeds_pass_and_every_feature_has_met_faults():
    results = [simulate(seed) for seed in range(7, 41)]

    assert [(result.seed, result.failure) for result in results if result.failure] == []
    for what in (
        "clusters wiped", "clusters recovered", "imports", "members added", "members removed",
        "nodes overfull", "updates rolled back", "failovers in a full store", "writes torn",
        "snapshots restored", "calls of sleepers", "own writes read", "changes watched",
        "watches told of missed changes", "locks expired in a quiet cluster",
    ):  # fmt: skip
        assert any(result.happened[what] for result in results), what


@pytest.mark.parametrize("name", MUTANTS)
def test_a_fault_that_is_put_back_is_found(name):
    mutant = MUTANTS[name]
    seeds = range(mutant.seed, mutant.seed + SEARCHED)

    failures = (simulate(seed, mutant=name).failure for seed in seeds)

    assert any(mutant.says in failure for failure in failures)


def test_a_failing_seed_replays_exactly_in_another_process():
    name = "cache-skips-expiring-writes"  # with a client board, and so with most parts
    seeds = range(MUTANTS[name].seed, MUTANTS[name].seed + SEARCHED)
    for seed in seeds:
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
