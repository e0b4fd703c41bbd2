"""A node with peers uses nothing of a long record that its CRC may repair wrongly; portable."""

from raft.storage.mending import mend
from raft.storage.store import Store
from raft.wire.messages import COMMAND
from tests.support.flash import RamFlash

PORTABLE = True

# Together these bits are a codeword of CRC-32, so the last three look like the first alone.
CODEWORD = 0, 140, 791, 3006
HEAD_BITS = 96  # of a record: its type, length, index and term


def damaged_flash(guessed_bit):
    """Entry 8 is long and damaged, and a vote follows it. Also returns the end of the log."""
    flash = RamFlash(20)
    store = Store(flash, 1)
    store.append(True, 2, 0, 1, [(2, COMMAND, b"a")] * 7)
    start = 8 * store.end + guessed_bit
    store.append(False, 2, 0, 8, [(2, COMMAND, b"x" * 600)])
    store.append(True, 3, 2, 0, ())
    for bit in CODEWORD[1:]:
        flash.flip(0, (start + bit) // 8, (start + bit) % 8)
    return flash, store.end


def started(flash):
    store = Store(flash, 1)
    mend(store, flash, True, [])
    assert (store.term, store.vote, store.last) == (3, 2, 7)
    return store


def test_a_guess_only_bounds_the_doubt():
    assert started(damaged_flash(200)[0]).doubt == 8


def test_a_wrong_guess_at_the_head_of_a_record_loses_no_doubt():
    for bit in range(32, HEAD_BITS):
        assert started(damaged_flash(bit)[0]).doubt >= 8, bit


def test_a_torn_write_is_no_reason_to_guess_an_earlier_record():
    flash, end = damaged_flash(200)
    flash.writeblocks(0, b"\0\0", end)

    store = started(flash)

    assert store.torn and store.doubt == Store.ALL
