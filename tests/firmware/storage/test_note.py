"""The note outside the log, and its file. sweep.py tries it with faults at each place."""

import os

from raft.refusals import StoreError
from raft.storage import note_file
from raft.storage.mending import mend
from raft.storage.note_file import NoteFile
from raft.storage.recovery import check_note, read_note
from raft.storage.sector import SECTOR_BYTES
from raft.storage.store import Store
from raft.wire.messages import COMMAND
from tests.firmware.storage.folders import Folder
from tests.support.portable.asserts import raises
from tests.support.portable.flash import RamFlash

PORTABLE = True
LINKED = False  # Only the library has the note's file.


class Keeper:
    def __init__(self, note):
        self.note = note

    def load_note(self):
        return self.note

    def save_note(self, note):
        self.note = note


def logged(sectors=8):
    """A log with a vote and three entries of term 2."""
    flash = RamFlash(sectors)
    store = Store(flash, 1)
    store.identity = 77
    store.append(True, 2, 3, 1, [(2, COMMAND, b"entry")] * 3)
    return flash, store


def doubt_after_start(flash, keeper):
    store = Store(flash, 1)
    check_note(store, keeper)
    return store.doubt


def test_a_log_that_has_lost_an_entry_a_term_or_a_vote_is_damaged():
    flash, store = logged()
    for write in (False, 2, 3, 4, [(2, COMMAND, b"")]), (True, 3, 0, 0, ()), (True, 3, 2, 0, ()):
        before = flash.copy()
        store.append(*write)

        assert doubt_after_start(flash.copy(), Keeper(store.note())) == 0
        assert doubt_after_start(before, Keeper(store.note())) == Store.ALL
        assert Store(before, 1).doubt == Store.ALL


def test_a_note_stays_true_through_a_conflict_and_an_installed_snapshot():
    flash, store = logged()
    notes = [store.note()]
    for write in (True, 4, 0, 0, ()), (False, 4, 0, 2, [(3, COMMAND, b"shorter")]):
        store.append(*write)
        notes.append(store.note())
    store.begin_snapshot(1, 1)
    store.add_to_snapshot(b"state")
    store.end_snapshot(False)

    assert store.last == 1
    assert [doubt_after_start(flash, Keeper(note)) for note in notes] == [0, 0, 0]


def test_a_missing_broken_or_foreign_note_says_nothing():
    flash, store = logged()
    before = flash.copy()
    store.append(True, 9, 1, 0, ())
    note = store.note()
    store.identity = 78
    others = [note[:size] for size in range(len(note))] + [bytes(len(note)), store.note()]
    others += [note[:at] + bytes([note[at] ^ 1]) + note[at + 1 :] for at in range(len(note))]

    assert not any([doubt_after_start(before, Keeper(other)) for other in others])


def test_a_node_that_is_healed_in_an_earlier_term_than_it_has_lost_is_not_damaged_again():
    flash, store = logged()
    before = flash.copy()
    store.append(True, 9, 1, 0, ())
    keeper = Keeper(store.note())
    assert doubt_after_start(before, keeper)

    Store(before, 1).append(True, 3, 2, 0, (), 0)

    assert doubt_after_start(before, keeper) == 0


def test_entries_that_a_doubt_covers_cost_no_vote():
    flash, store = logged()
    keeper = Keeper(store.note())
    store.append(True, 2, 3, 0, (), 3)
    store.begin_snapshot(1, 2)
    store.add_to_snapshot(b"state")
    store.end_snapshot(False)  # as a follower gives up entries that block its ring

    assert doubt_after_start(flash, keeper) == 3


def test_a_ring_that_is_full_and_damaged_says_that_it_has_to_be_wiped():
    flash, store = logged()
    while store.newest < store.sectors - 1:
        store.append(False, 2, 3, store.last + 1, [(2, COMMAND, bytes(1200))])
    before = flash.copy()
    store.append(True, 3, 1, 0, ())
    flash.fill(3, bytes(SECTOR_BYTES))

    assert "wipe" in str(raises(StoreError, doubt_after_start, before, Keeper(store.note())))
    assert "wipe" in str(raises(StoreError, mend, Store(flash, 1), flash))


def index_in_file(folder):
    return (read_note(NoteFile(folder).load_note(), 77) or (None,))[-1]


def with_page_cache(has_one, test):
    before, note_file.HAS_PAGE_CACHE = note_file.HAS_PAGE_CACHE, has_one
    try:
        with Folder() as folder:
            test(folder, NoteFile(folder), logged()[1])
    finally:
        note_file.HAS_PAGE_CACHE = before


def test_a_computer_notes_each_write():
    def test(folder, notes, store):
        for index in range(4, 7):
            store.append(False, 2, 3, index, [(2, COMMAND, b"")])
            notes.update(store)
            assert index_in_file(folder) == index
        notes.close()

    with_page_cache(True, test)


def test_a_board_saves_its_note_file_only_with_a_vote_a_sector_or_a_stop():
    def test(folder, notes, store):
        seen = []
        for index in range(4, 9):
            store.append(False, 2, 3, index, [(2, COMMAND, bytes(1200))])
            notes.update(store)
            seen.append(index_in_file(folder))
        notes.close()
        assert (seen, index_in_file(folder)) == ([4, 4, 4, 7, 7], 8)
        store.append(True, 3, 1, 0, ())
        notes.update(store)
        assert index_in_file(folder) == 0

    with_page_cache(False, test)


def test_a_note_that_cannot_be_written_stops_no_write():
    def test(folder, notes, store):
        os.mkdir(folder + "/+note")
        notes.update(store)
        assert notes.load_note() == b""
        os.rmdir(folder + "/+note")
        notes.update(store)
        notes.close()
        assert index_in_file(folder) == 3

    with_page_cache(True, test)
