"""Seeds for settings, the time of day and readings, also beside a board of the last release."""

import pytest

from tests.product.generated.inputs import simulate
from tests.support.release import checked_out

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def old_firmware(tmp_path_factory):
    return checked_out(tmp_path_factory.mktemp("release") / "project") / "firmware"


@pytest.mark.parametrize("seed", range(1, 13))
def test_seeds_pass(seed):
    assert not simulate(seed).failure


@pytest.mark.parametrize("seed", range(13, 25))
def test_seeds_pass_beside_the_last_release(seed, old_firmware):
    assert not simulate(seed, old=old_firmware).failure
