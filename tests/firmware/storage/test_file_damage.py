"""What a power cut leaves of a write to a disk is no damage, and other changes of a log are."""

from raft.storage.file_damage import BLOCK_BYTES, damaged_sectors
from raft.storage.mending import mend
from raft.storage.sector import HEADER_BYTES, SECTOR_BYTES
from raft.storage.store import Store
from raft.wire.messages import COMMAND
from tests.firmware.storage.cuts import ERASE, WatchedFlash
from tests.firmware.storage.life import NODE, Life, check_image
from tests.support.dice import Dice
from tests.support.flash import RamFlash

PORTABLE = True
SLOW = True


def overwritten(flash, sector, pieces):
    data, flash = bytearray(flash.sector(sector)), flash.copy()
    for at, piece in pieces:
        data[at : at + len(piece)] = piece
    flash.fill(sector, bytes(data))
    return flash


def torn(operation, dice):
    """The disk with subsets of the operation's blocks, and with only its first bytes."""
    at, data = operation.offset, operation.data
    if at == ERASE:
        at, data = 0, b"\xff" * SECTOR_BYTES
    end = at + len(data)
    edges = [at] + [edge for edge in range(0, end, BLOCK_BYTES) if edge > at] + [end]
    blocks = [(start, data[start - at : edges[i + 1] - at]) for i, start in enumerate(edges[:-1])]
    for mask in range(1 << len(blocks)) if len(blocks) <= 4 else (1, 254, dice.below(256)):
        kept = [block for i, block in enumerate(blocks) if mask >> i & 1]
        yield overwritten(operation.flash, operation.sector, kept)
    for size in dice.draw(1, 4), dice.below(HEADER_BYTES), dice.below(len(data)), -dice.draw(1, 6):
        yield overwritten(operation.flash, operation.sector, [(at, data[:size])])


def is_damaged(flash):
    store = Store(flash, NODE)
    return bool(damaged_sectors(store) or store.doubt)


def test_no_torn_write_or_erase_is_damage_or_loses_what_was_acknowledged():
    dice = Dice(1)

    def cut(life, operation):
        if dice.one_in(30 if operation.offset > 0 else 4):
            for flash in torn(operation, dice):
                assert not is_damaged(flash), str(operation)
                check_image(life, flash)

    life = Life(1, cut, RamFlash(24))
    while life.seen.get("erases", 0) < 6:
        life.turn()


def logged(*values, on_write=lambda operation: None):
    """(the flash, the offset of the last record)"""
    flash = WatchedFlash(RamFlash(8), on_write)
    store = Store(flash, NODE)
    for value in values:
        at = store.end
        store.append(not store.last, 1, 2, store.last + 1, [(1, COMMAND, value)])
    return flash, at


def test_a_block_may_end_anywhere_in_a_torn_record():
    dice = Dice(2)

    def cut(operation):
        assert not any(map(is_damaged, torn(operation, dice))), str(operation)

    for size in range(408, 436, 4):
        for value in b"v" * 501, b"v" * 1200, b"\xff" * 1200:
            logged(b"a" * size, value, on_write=cut)


def test_a_torn_repair_is_no_damage():
    dice = Dice(3)

    def cut(operation):
        for flash in torn(operation, dice):
            store = Store(flash, NODE)
            assert not damaged_sectors(store), str(operation)
            mend(store, flash, True)
            assert (store.last, store.doubt) == (2, 0), str(operation)

    flash, at = logged(b"a" * 600, b"bb")
    flash = WatchedFlash(overwritten(flash, 0, [(at + 12, b"c")]), cut)
    assert mend(Store(flash, NODE), flash, True) == (1, 0)


def test_each_garbled_byte_of_the_last_record_is_damage():
    flash, start = logged(b"a" * 420, b"last")
    for at in range(start, start + 20):
        for mask in 0x03, 0x30:
            garbled = bytes([flash.sector(0)[at] ^ mask])
            assert is_damaged(overwritten(flash, 0, [(at, garbled)])), (at - start, mask)


def test_a_flipped_bit_in_blank_space_is_no_damage_but_two_are():
    flash, start = logged(b"a" * 420, b"last")
    end = start + 20
    places = [(0, at) for at in (end, end + 1, end + 3, end + 4, end + 40, 1023, 1024)]
    for sector, at in places + [(1, at) for at in (0, 1, 3, 4, HEADER_BYTES - 1, HEADER_BYTES)]:
        for byte in b"\xfe", b"\xfb", b"\x7f":
            flipped = overwritten(flash, sector, [(at, byte)])
            assert not is_damaged(flipped), (sector, at, byte)

            Store(flipped, NODE).append(False, 0, 0, 3, [(1, COMMAND, b"next")])
            assert not is_damaged(flipped) and Store(flipped, NODE).last == 3, (sector, at, byte)

    assert is_damaged(overwritten(flash, 0, [(end, b"\xfc")]))
    assert is_damaged(overwritten(flash, 0, [(end, b"\xfe\xfe")]))
    assert is_damaged(overwritten(flash, 1, [(0, b"\xfc")]))


def test_a_flipped_bit_hides_no_damage_behind_it():
    flash, last = logged(b"a" * 420, b"before", b"the last one")
    before = last - 24
    for at in range(before, before + 22):
        for mask in 0x01, 0x40:
            flipped = overwritten(flash, 0, [(at, bytes([flash.sector(0)[at] ^ mask]))])
            for rest, is_lost in (bytes(16), True), (b"\xff" * 16, False):
                spoiled = overwritten(flipped, 0, [(last + 12, rest)])

                assert bool(damaged_sectors(Store(spoiled, NODE))) == is_lost, (at - before, mask)


def test_a_crc_that_ends_like_blank_bytes_hides_no_damage():
    for number in range(10_000):
        flash, at = logged(b"a", b"%04d" % number)
        if flash.sector(0)[at + 19] == 0xFF:
            break

    assert is_damaged(overwritten(flash, 0, [(at + 12, b"xx")]))


def test_a_block_that_is_zeroed_or_garbled_or_blank_before_a_later_write_is_damage():
    flash, _ = logged(b"a" * 1000, b"b" * 1000)
    for fill, blocks in (b"\0", range(5)), (b"U", range(5)), (b"\xff", (1,)):
        for block in blocks:
            assert is_damaged(overwritten(flash, 0, [(block * BLOCK_BYTES, fill * BLOCK_BYTES)]))
