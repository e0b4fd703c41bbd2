"""Sensors that contradict each other: the majority is used, and the others are named."""

from contextlib import contextmanager, suppress

import pytest

from host_tools.client import NotCommitted
from host_tools.ops.backup import restore
from tests.product.harness.scenes import running, until

MAX_AGE_S = 20
PROGRAM = f"""
    node.sample = 35
    node.air = node.reading("air", max_age_s={MAX_AGE_S}, tolerance=5, measure=lambda: node.sample)
"""


@contextmanager
def sensors(folder, nodes=3, has_client=False, seed=1):
    """Yields the cluster, and its boards with the source first."""
    with running(folder, PROGRAM, nodes, has_client, seed=seed) as pump:
        pump.simulation.run(15)
        yield pump, sorted(pump.boards, key=lambda board: not board.node.air.is_source())


def measure(boards, *samples):
    for board, sample in zip(boards, samples, strict=True):
        board.node.sample = sample


def named(boards):
    return [n for n, one in enumerate(boards) if one.node.about["sensors"]["air"] == "differs"]


@pytest.mark.slow_variants
@pytest.mark.parametrize(
    ("samples", "value", "faulty"),
    [
        ((0, 35, 35), 35, [0]),
        ((35, 0, 35), 35, [1]),
        ((0, 35, 70), 0, [1, 2]),
        ((0, 4, 8), 0, [2]),
        ((35, 35, 0, 0), 35, [2, 3]),
        ((35, 35, 35, 0, 0), 35, [3, 4]),
        ((0, 0, 35, 35, 35), 35, [0, 1]),
    ],
)
def test_the_majority_is_used_and_never_blamed(tmp_path, samples, value, faulty):
    with sensors(tmp_path, len(samples) - 1, True) as (pump, boards):
        measure(boards, *samples)
        for second in range(50):
            pump.simulation.run(1)
            assert {*named(boards)} <= {*faulty}
            assert boards[0].node.air.value in ([35, samples[0]] if second < 30 else [value])

        assert named(boards) == faulty


@pytest.mark.slow
@pytest.mark.parametrize("stuck", [0, 1])
def test_an_outvoted_sensor_is_not_used_until_it_agrees_again(tmp_path, stuck):
    with sensors(tmp_path) as (pump, boards):
        boards.insert(0, boards.pop(stuck))
        air = boards[0].node.air
        measure(boards, 0, 35, 35)
        until(pump, lambda: air.is_outvoted and air.value == 35)
        measure(boards, 0, None, None)
        assert not pump.simulation.run(30, lambda: air.value == 0) and air.value is None

        measure(boards, 33, 35, None)
        until(pump, lambda: not named(boards))
        measure(boards, 33, None, None)
        until(pump, lambda: air.value == 33)


@pytest.mark.slow
def test_an_outvoted_sensor_that_moves_again_is_better_than_none(tmp_path):
    with sensors(tmp_path) as (pump, boards):
        measure(boards, 0, 35, 35)
        until(pump, lambda: named(boards) == [0])
        measure(boards, 1, None, None)

        until(pump, lambda: boards[0].node.air.value == 1)
        assert not named(boards)


@pytest.mark.slow
def test_sensors_vote_in_a_full_store_and_no_backup_has_their_key(tmp_path):
    with sensors(tmp_path) as (pump, boards), pump.computer.client() as client:
        assert client.keys("_sensors/") and not restore.exported(client, b"").entries
        for size in 1000, 100, 0:
            with suppress(NotCommitted):
                for number in range(1000):
                    client.put(f"{size}/{number}", "x" * size)
        assert number < 999
        measure(boards, 0, 35, 35)

        until(pump, lambda: named(boards) == [0] and boards[0].node.air.value == 35)


@pytest.mark.slow
def test_a_key_of_the_user_with_the_same_name_is_left_alone(tmp_path):
    with sensors(tmp_path) as (pump, boards), pump.computer.client() as client:
        client.put("_sensors/air", "mine")
        measure(boards, 0, 35, 35)
        until(pump, lambda: named(boards))

        assert client.get("_sensors/air") == b"mine"


@pytest.mark.slow
@pytest.mark.parametrize("bounds", ["", "min=-2000, max=100000,"])
@pytest.mark.parametrize(
    ("samples", "values", "faulty"),
    [
        ((12, 1, 1.5), (1, 1.5), [0]),
        ((8, -1, -1), (-1,), [0]),
        ((12, 1), (12,), [1]),
        ((1013.2, 980.1, 981), (980.1, 981), []),
        ((21, 15, 15.5), (15, 15.5), []),
        ((0, 1, 1), (1,), []),
        ((1, 0, 1), (1,), []),
        ((0.1, -0.9, 1.2), (0.1,), []),
        ((20000, 24000, 17000), (20000,), []),
        ((20000, 21000, 21100), (21000, 21100), []),
        ((0, 2), (0,), []),
    ],
)
def test_sensors_are_compared_on_any_scale_whatever_their_range(
    tmp_path, bounds, samples, values, faulty
):
    program = PROGRAM.replace("tolerance=5,", bounds)
    with running(tmp_path, program.replace("35", str(samples[0])), len(samples) - 1, True) as pump:
        pump.simulation.run(15)
        boards = sorted(pump.boards, key=lambda board: not board.node.air.is_source())
        measure(boards, *samples)
        for _ in range(70):
            pump.simulation.run(1)
            assert {*named(boards)} <= {*faulty}

        assert boards[0].node.air.value in values and named(boards) == faulty
