"""When a node compacts its flash log; portable."""

from raft.storage.compaction import FULL_SHARE
from tests.firmware.storage.model import read_snapshot
from tests.support.portable.flash import RamFlash
from tests.support.portable.solo import SECTORS, Solo

PORTABLE = True
SLOW_TESTS = ("test_no_snapshot_of_an_old_commit_index_takes_the_room_of_the_next",)

DUE = SECTORS * FULL_SHARE[0] // FULL_SHARE[1]  # sectors in use


def never(applied: int) -> bool:
    return False


def test_a_log_that_is_read_back_is_compacted_once_and_at_its_end() -> None:
    # given a node whose power fails just when a snapshot is due
    flash = RamFlash(SECTORS)
    solo = Solo(flash)
    solo.node.compaction.step = never  # type: ignore[method-assign]
    while solo.node.store.used_sectors() < DUE:
        solo.command()

    # when it starts again, and has quiet moments while it applies all that is in its log
    node = Solo(flash).node
    store = node.store
    moments = 0
    while node.applied < node.core.commit:
        node._drive()
        node._use_quiet()
        moments += 1
        # then none is spent on a snapshot that would leave most of the log where it is
        assert store.used_sectors() <= DUE + 1
    assert moments > SECTORS

    # but then on one that stands for all of it
    for _ in range(SECTORS):
        node._use_quiet()
    assert store.snapshot.index == node.core.log.last
    assert store.used_sectors() < DUE // 4


def test_no_snapshot_of_an_old_commit_index_takes_the_room_of_the_next():
    solo = Solo(RamFlash(SECTORS))
    node, step = solo.node, solo.node.compaction.step
    node.compaction.step = never
    while node.store.used_sectors() < SECTORS - 2 * node.store.snapshot_sectors + 2:
        solo.command()

    node.core.commit = 5  # as a follower knows it after a start
    assert node.compaction.is_due() and not step(5)

    node.core.commit = node.applied
    assert step(node.applied)


def test_a_snapshot_is_read_from_sectors_that_held_other_parts_of_earlier_ones():
    solo = Solo(RamFlash(SECTORS))
    store = solo.node.store
    while store.newest < 2 * SECTORS:
        solo.command()
        store.begin_snapshot(store.last, store.last_term)
        chunks = [bytes([i]) * 500 for i in range(20 + solo.commands % 5)]
        for chunk in chunks:
            store.add_to_snapshot(chunk)
        store.end_snapshot(True)

        assert read_snapshot(store) == b"".join(chunks)
