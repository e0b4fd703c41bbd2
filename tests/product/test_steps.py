"""The plots of generated/steps.py, also across a change of versions and in a full store."""

from contextlib import suppress
from random import Random

import pytest

from host_tools.client import NotCommitted
from host_tools.folders import FIRMWARE
from tests.product.generated import steps
from tests.product.generated.apps import App
from tests.product.generated.garden import Garden

pytestmark = pytest.mark.slow
PLOTS = sorted({plot.__name__ for plot in steps.PLOTS})


def failure(plot, seed, firmware=FIRMWARE, between=None):
    random = Random(seed)
    with Garden(seed, App(()), *random.choice(steps.SHAPES), firmware=firmware) as garden:
        return getattr(steps, plot)(garden, random, between) or garden.judge()


@pytest.mark.parametrize("seed", range(1, 7))
@pytest.mark.parametrize("plot", PLOTS)
def test_a_plot(plot, seed):
    assert not failure(plot, seed)


@pytest.mark.parametrize("seed", [1, 2])
@pytest.mark.parametrize(
    "plot, is_rollback",
    [(plot, False) for plot in PLOTS if plot != "rests"]
    + [(plot, True) for plot in ("takeovers", "priming", "dead_zone")],
)
def test_beside_the_last_release(released, plot, is_rollback, seed):
    before, after = (FIRMWARE, released) if is_rollback else (released, FIRMWARE)

    def change_version(garden):
        garden._version = garden._version[0], after
        for board in garden.boards:
            garden.inflict("reset", board, 0)
            garden.start([board])
            garden.run(8 + board.join_ms // 1000)

    assert not failure(plot, seed, before, change_version)


def test_a_full_store_still_counts_takeovers():
    with Garden(1, App(()), 3, 0) as garden:
        steps._start(garden, "valve = output(4)", "await step(run, [valve], 90)")
        garden.run(3)
        for size in 1000, 100, 1:
            with suppress(NotCommitted), garden.computer.client() as client:
                for number in range(200):
                    client.put(f"{size}.{number}", bytes(size))
        garden.inflict("cut_power", garden.holder(), 500)
        run = steps._finish(garden)

        assert (run.result, run.resumptions) == ("done", 1)
