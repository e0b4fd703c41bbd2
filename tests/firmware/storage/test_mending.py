"""A start reclaims broken-off snapshots and repairs flipped bits, under power cuts; portable."""

import sys

from raft.storage.mending import mend
from raft.storage.recovery import needs_mending
from raft.storage.ring import StoreError, StoreFull
from raft.storage.store import Store
from raft.wire.messages import COMMAND
from tests.support.portable.asserts import raises
from tests.support.portable.dice import Dice
from tests.support.portable.flash import PowerCut, RamFlash

PORTABLE = True
SLOW_TESTS = (
    "test_power_cuts_in_a_reclaim_lose_nothing",
    "test_what_an_earlier_version_writes_beside_a_journal_is_kept",
    "test_a_ring_that_disk_errors_have_filled_is_reclaimed_also_under_power_cuts",
    "test_a_sector_that_fails_in_a_reclaim_loses_nothing_silently",
    "test_records_that_a_reclaim_cannot_erase_are_no_damage",
    "test_a_flipped_bit_is_repaired_also_under_power_cuts",
)

SECTORS = 20
SEEDS = range(1, 61 if sys.implementation.name == "cpython" else 4)


def noise(dice, size):
    return bytes([dice.below(255)]) * size


def write_something(store, dice, longest):
    """An entry; sometimes a vote, or an entry of a new term that replaces the last ones."""
    first, way = store.last + 1, dice.below(8)
    if way == 0:
        store.append(True, store.term + 1, 0, 0, ())
        first = max(store.snapshot.index + 1, first - dice.below(3))
    elif way == 1:
        store.append(True, store.term, store.vote or dice.draw(1, 3), 0, ())
    store.append(False, 0, 0, first, [(store.term, COMMAND, noise(dice, dice.below(longest)))])


def used_ring(dice):
    """It has wrapped, and has a snapshot with entries behind it."""
    flash = RamFlash(SECTORS)
    store = Store(flash, 1)
    store.identity = 77
    store.append(True, 1, 1, 0, ())
    for _ in range(dice.draw(1, 12)):
        write_something(store, dice, 100)
        store.begin_snapshot(store.last, store.last_term)
        for _ in range(dice.draw(1, 12)):
            store.add_to_snapshot(noise(dice, 512))
        store.end_snapshot(True)
    for _ in range(dice.draw(3, 20)):
        write_something(store, dice, 1200)
    return flash


def wasted_ring(dice):
    """Power cuts have broken off snapshots until the ring is full, or nearly so."""
    flash, free = used_ring(dice), dice.pick([-1, 1, 5])
    longest, pause = dice.pick([50, 50, 600]), dice.pick([2, 8])
    while True:
        store = Store(flash, 1)
        flash.power_bytes, flash.torn = dice.draw(100, 20000), dice
        try:
            store.begin_snapshot(store.last, store.last_term)
            while SECTORS - store.used_sectors() > free:
                store.add_to_snapshot(noise(dice, 512))
                if not dice.below(pause) and store.has_room(longest):
                    write_something(store, dice, longest)
            return flash.copy()
        except PowerCut:
            flash = flash.copy()
        except StoreFull:
            return flash.copy()


def contents(store):
    data, entries = b"", []
    while len(data) < store.snapshot.size:
        data += store.read_snapshot(len(data))
    while store.snapshot.index + len(entries) < store.last:
        entries += store.live(store.snapshot.index + len(entries) + 1, 4096)
    return store.term, store.vote, store.doubt, store.identity, store.snapshot.index, data, entries


def started(flash):
    store = Store(flash, 1)
    if needs_mending(store):
        mend(store, flash)
    return store


class Cutting:
    """A flash whose power fails in a chosen operation, so that erases are hit often too."""

    def __init__(self, flash, dice):
        self.readblocks = flash.readblocks
        self._flash = flash
        self._left = dice.below(150)
        flash.torn = dice

    def _count(self, weight):
        self._left -= weight
        if self._left < 0:
            self._flash.power_bytes = 0

    def writeblocks(self, block, data, offset):
        self._count(1 if offset else 4)
        self._flash.writeblocks(block, data, offset)

    def ioctl(self, op, argument):
        self._count(4 * (op == 6))
        return self._flash.ioctl(op, argument)


def after_cuts(flash, dice):
    """The flash after each of some starts whose power fails."""
    for _ in range(8):
        try:
            started(Cutting(flash, dice))
        except PowerCut:
            pass
        flash = flash.copy()
        yield flash


def assert_goes_on(flash, dice):
    for _ in range(3):
        store = started(flash)
        for _ in range(3):
            write_something(store, dice, 1200)
        assert contents(Store(flash, 1)) == contents(store)


def test_a_start_leaves_entries_at_most_twice_their_size():
    for seed in SEEDS:
        dice = Dice(seed)
        flash = wasted_ring(dice)
        before = Store(flash, 1)
        expected = contents(before)

        store = started(flash)

        assert contents(store) == expected, seed
        assert store.used_sectors() < before.used_sectors() - 1, seed
        if needs_mending(store):  # else there is room enough, and it has stopped early
            size = sum([20 + len(entry[2]) for entry in expected[-1]])
            assert store.newest - store.snapshot.final <= 2 * size // 4048 + 2, seed
        assert_goes_on(flash, dice)


def test_power_cuts_in_a_reclaim_lose_nothing():
    for seed in SEEDS:
        dice = Dice(seed)
        wasted = wasted_ring(dice)
        expected = contents(Store(wasted, 1))

        for flash in after_cuts(wasted, dice):
            assert contents(started(flash.copy())) == expected, seed
        assert_goes_on(flash, dice)


def test_what_an_earlier_version_writes_beside_a_journal_is_kept():
    for seed in SEEDS:
        dice = Dice(seed)
        flash = next(after_cuts(wasted_ring(dice), dice))
        unmended = Store(flash, 1)
        try:
            write_something(unmended, dice, 100)
        except StoreFull:
            continue

        assert contents(started(flash)) == contents(Store(flash, 1)), seed
        assert (Store(flash, 1).last, Store(flash, 1).term) == (unmended.last, unmended.term), seed


class FailingDisk:
    """Each write reaches the file and then fails, as when fsync does."""

    def __init__(self, flash):
        self.readblocks, self.ioctl = flash.readblocks, flash.ioctl
        self._flash = flash
        self.is_failing = True

    def writeblocks(self, block, data, offset):
        self._flash.writeblocks(block, data, offset)
        if self.is_failing:
            raise OSError(5)


def ring_after_disk_errors(dice):
    """Version 0.7.0 took each error for a worn sector, and so began all sectors of its ring."""
    flash = used_ring(dice)
    disk = FailingDisk(flash)
    raises(StoreFull, write_something, Store(disk, 1), dice, 1200)
    try:
        for _ in range(dice.pick([0, 3, 300])):  # Its restarts have added votes to the last sector.
            store = Store(flash, 1)
            store.append(True, store.term + 1, 1, 0, ())
    except StoreFull:
        pass
    return flash


def test_a_ring_that_disk_errors_have_filled_is_reclaimed_also_under_power_cuts():
    for seed in SEEDS:
        dice = Dice(seed)
        filled = ring_after_disk_errors(dice)
        expected = contents(Store(filled, 1))
        assert not Store(filled, 1).has_room(0)

        for flash in after_cuts(filled, dice):
            store = started(flash.copy())
            assert contents(store) == expected and store.has_room(4 * 4096), seed
        assert_goes_on(flash, dice)


def test_a_worn_sector_that_was_left_out_stops_no_reclaim():
    for seed in SEEDS:
        dice = Dice(seed)
        flash = ring_after_disk_errors(dice)
        store = Store(flash, 1)
        left_out = [s for s in range(store.floor, store.newest) if not store.ends[s % SECTORS]]
        flash.bad.add(left_out[0] % SECTORS)

        assert contents(started(flash)) == contents(Store(flash, 1)), seed
        assert started(flash).has_room(4 * 4096) and not started(flash).doubt, seed


def test_a_sector_that_fails_in_a_reclaim_loses_nothing_silently():
    for seed in SEEDS:
        dice = Dice(seed)
        flash = wasted_ring(dice)
        expected = contents(Store(flash, 1))
        flash.bad.add(dice.below(SECTORS))

        try:
            store = started(flash)
        except StoreError as e:
            assert "damaged" in str(e)
        else:
            assert store.doubt or contents(store) == expected, seed


def test_a_reclaim_gives_up_if_it_cannot_erase_its_spare():
    flash = wasted_ring(Dice(1))
    expected = contents(Store(flash, 1))
    flash.failures = 1  # The erase begins with a program.

    store = started(flash)  # The flash would raise NotErased for a program into that sector.

    assert not flash.failures and not store.doubt and contents(store) == expected


def test_records_that_a_reclaim_cannot_erase_are_no_damage():
    flash = RamFlash(SECTORS)
    store = Store(flash, 1)
    store.append(True, 1, 1, 1, [(1, COMMAND, b"first")])
    store.begin_snapshot(1, 1)
    for _ in range(20):
        store.add_to_snapshot(b"s" * 512)
        store.append(False, 0, 0, store.last + 1, [(1, COMMAND, b"beside")])
    expected = contents(store)
    assert store.newest == 2

    for worn in (1,), (2,), (1, 2):
        for budget in range(0, 1200, 23):
            cut = flash.copy()
            cut.bad_erases, cut.power_bytes, cut.half_erased = set(worn), budget, 1024
            try:
                started(cut)
            except PowerCut:
                cut = cut.copy()

            assert contents(started(cut)) == expected, (worn, budget)
        cut = flash.copy()
        cut.bad_erases = set(worn)
        assert started(cut).newest == 0 and contents(started(cut)) == expected, worn


def test_a_flipped_bit_is_repaired_also_under_power_cuts():
    damaged = 0
    for seed in SEEDS:
        dice = Dice(seed)
        used = used_ring(dice)
        store = Store(used, 1)
        for _ in range(2):  # a flip in the header before a single write passes for a torn one
            store.append(True, store.term, store.vote, 0, ())
        expected, sector = contents(store), dice.draw(store.floor, store.newest) % SECTORS
        used.flip(sector, dice.below(dice.pick([48, store.ends[sector] - 16])), dice.below(8))
        damaged += Store(used, 1).damage is not None

        for flash in after_cuts(used, dice):
            assert contents(started(flash.copy())) == expected, seed
    assert damaged > len(SEEDS) // 2


def test_a_flipped_bit_in_the_last_write_is_repaired():
    for seed in SEEDS:
        dice = Dice(seed)
        used = used_ring(dice)
        store = Store(used, 1)
        store.append(False, 0, 0, store.last + 1, [(store.term, COMMAND, noise(dice, 40))])
        expected = contents(store)
        used.flip(store.newest % SECTORS, store.end - 1 - dice.below(56), dice.below(8))
        assert Store(used, 1).torn, seed

        assert contents(started(used)) == expected, seed


def test_two_flipped_bits_in_a_record_are_damage():
    flash = used_ring(Dice(5))
    store = Store(flash, 1)
    store.see_snapshot(0)
    sequence, at = divmod(store.position_seen(0), 4096)
    for bit in (0, 5):
        flash.flip(sequence % SECTORS, at, bit)

    assert started(flash).doubt
