"""A start mends the log in the flash file of a local node or virtual board, as on a chip."""

import pytest

from host_tools.virtual.flash import Flash
from raft.storage.store import Store
from tests.firmware.storage.test_mending import (
    SECTORS,
    after_cuts,
    contents,
    started,
    used_ring,
    wasted_ring,
)
from tests.support.portable.dice import Dice


def image_of(ram):
    return b"".join(ram.sector(block) for block in range(SECTORS))


def assert_mended_alike(ram, path):
    """A start leaves the same bytes in a file as in the flash of the firmware's own tests."""
    path.write_bytes(image_of(ram))
    flash = Flash(str(path))
    try:
        assert contents(started(flash)) == contents(started(ram))
    finally:
        flash.close()
    assert path.read_bytes() == image_of(ram)


def with_flipped_bit(dice):
    ram = used_ring(dice)
    store = Store(ram, 1)
    store.see_snapshot(0)
    sequence, at = divmod(store.position_seen(0), 4096)
    ram.flip(sequence % SECTORS, at, dice.below(8))
    return ram


@pytest.mark.slow_variants
@pytest.mark.parametrize("ring", [wasted_ring, with_flipped_bit])
@pytest.mark.parametrize("seed", [1, 2, 3])
def test_a_ring_is_mended_also_after_power_cuts_in_earlier_attempts(ring, seed, tmp_path):
    dice = Dice(seed)
    ram = ring(dice)
    before = image_of(ram)

    for interrupted in after_cuts(ram.copy(), dice):
        assert_mended_alike(interrupted.copy(), tmp_path / "raft.flash")
    assert_mended_alike(ram, tmp_path / "raft.flash")

    assert image_of(ram) != before, "there was nothing to mend"
