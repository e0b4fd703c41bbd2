"""The linker evaluates `and`, `or` and `not` as far as it knows their operands."""

import ast
import random

import pytest

from host_tools.toolchain.linker import parser

KNOWN = {"ON": True, "OFF": False}


def folded(tmp_path, source):
    file = tmp_path / "module.py"
    file.write_text(source)
    return ast.unparse(parser.read(file, "module", KNOWN))


@pytest.mark.parametrize(
    "test",
    ["not ON", "OFF and x", "x and OFF", "not (x or ON)", "OFF or not ON", "x and OFF and y"],
)
def test_a_branch_that_can_not_be_taken_is_dropped(tmp_path, test):
    source = folded(tmp_path, f"if {test}:\n    dead()\nelse:\n    alive()\n")

    assert "dead" not in source and "alive" in source


def test_a_try_whose_only_clause_is_dropped_leaves_its_body(tmp_path):
    source = "try:\n    alive()\nfinally:\n    if OFF:\n        dead()\n"

    assert folded(tmp_path, source) == "alive()"


def expression(rng, depth):
    if not depth or rng.random() < 0.2:
        return rng.choice(["ON", "OFF", "seen(0)", "seen('')", "seen(1)", "seen(2)"])
    if rng.random() < 0.2:
        return f"(not {expression(rng, depth - 1)})"
    operands = [expression(rng, depth - 1) for _ in range(rng.randint(2, 3))]
    return f"({rng.choice([' and ', ' or ']).join(operands)})"


def calls_of(source):
    calls = []
    exec(source, {**KNOWN, "seen": lambda value: calls.append(repr(value)) or value})
    return calls


@pytest.mark.slow
def test_random_conditions_keep_their_values_and_their_calls(tmp_path):
    rng = random.Random(1)
    for _ in range(300):
        test = expression(rng, 3)
        source = f"seen({test})\nif {test}:\n    seen('yes')\nelse:\n    seen('no')\n"

        assert calls_of(folded(tmp_path, source)) == calls_of(source), source
