"""A node's record of its founding survives in the flash; portable."""

from raft.node.founding.claims import FRESH, UNMARKED, claim_in, record_of
from raft.storage.store import Store
from tests.support.portable.flash import RamFlash

PORTABLE = True
RECORD = b"*\0\0*\0\0\0\0\1\2\2\xfe\7"


def test_the_record_of_an_empty_log_is_durable():
    flash = RamFlash(32)
    store = Store(flash, 1)
    store.save_founding(RECORD)

    claim = claim_in(Store(flash, 1).founding)
    assert claim.joined == [7] and record_of(claim, FRESH) == RECORD
    assert (claim.id, claim.stage, list(claim.absent)) == (0x2A00002A, FRESH, [2, 254])


def test_a_log_with_entries_gets_a_new_record_at_once():
    flash = RamFlash(32)
    store = Store(flash, 1)
    store.append(True, 1, 2, 1, [(1, 0, b"")])
    assert claim_in(Store(flash, 1).founding).id == UNMARKED

    store.save_founding(RECORD)

    assert Store(flash, 1).founding == RECORD
