"""A board's note in NVS: when it is written, and what it shows after a start."""

import pytest

from host_tools.folders import FIRMWARE
from raft.storage.recovery import read_note
from raft.storage.sector import SECTOR_BYTES
from tests.product.harness.sites import site_of

NOTE_AT = 12
PAUSE_S = 32  # until the next checkpoint, at the latest
NOT_ENOUGH_SPACE = -0x1105  # of NVS


def noted(board):
    """(term, has voted, index)"""
    stored = board.nvs["raft"]
    return read_note(stored.get("commit", b"")[NOTE_AT:], stored["identity"])


def follower_of(site):
    return next(board for board in site.boards.values() if not board.node.core.leading)


def write_a_sector(site):
    for number in range(6):
        site.put("filler", str(number) * 900)
    site.put("mode", "kept")
    site.simulation.run(0.5)


def lose_newest_sector(board):
    at = board.node.store.newest % board.node.store.sectors * SECTOR_BYTES
    board.cut_power()
    board.flash.data[at : at + SECTOR_BYTES] = bytes(SECTOR_BYTES)


def alarms(site):
    return [line for line in site.lines if " damage " in line or " old_copy " in line]


def test_a_board_that_loses_its_newest_sector_knows_it_without_any_peer():
    with site_of() as site:
        site.join(1, 2, 3)
        write_a_sector(site)
        site.simulation.run(PAUSE_S)
        board = follower_of(site)
        lose_newest_sector(board)
        site.stop(1, 2, 3)

        site.start(board.id)
        site.until(lambda: board.node)

        assert board.node.core.doubt and len(alarms(site)) == 1
        site.join(1, 2, 3)
        site.join(1, 2, 3)
        assert len(alarms(site)) == 1 and site.client.get("mode") == b"kept"


def test_a_vote_is_noted_within_a_second_and_commits_at_most_twice_a_minute():
    with site_of() as site:
        site.join(1, 2, 3)
        site.put("mode", "first")
        site.simulation.run(2)
        board = follower_of(site)
        site.client.transfer(board.id)
        site.simulation.run(1.2)
        assert noted(board)[:2] == (board.node.core.term, 1)

        seen = set()
        for number in range(120):
            site.put("mode", str(number))
            site.simulation.run(0.5)
            seen.add(noted(board))

        assert 2 <= len(seen) <= 4


def test_an_orderly_stop_notes_the_last_write():
    with site_of() as site:
        site.join(1, 2, 3)
        site.simulation.run(2)
        write_a_sector(site)
        board = follower_of(site)
        boot, last = board.boot, board.node.store.last
        assert noted(board)[2] < last

        boot.loop.call_soon(boot.stop_and_reset)
        site.until(lambda: board.boot is not boot)

        assert noted(board)[2] == last


@pytest.mark.slow
def test_an_upgrade_a_rollback_and_the_next_upgrade_cost_no_vote(released):
    with site_of() as site:
        site.join(1, 2, 3, firmware=released)
        for firmware in FIRMWARE, released, FIRMWARE:
            for id in site.boards:
                write_a_sector(site)
                site.join(id, firmware=firmware)
            site.compact(1)
            site.simulation.run(PAUSE_S)
            assert all(map(noted, site.boards.values()))

        assert not [line for line in site.lines if " learner " in line] + alarms(site)


@pytest.mark.slow
def test_the_commit_index_of_a_checkpoint_without_a_note_is_restored():
    with site_of() as site:
        site.join(1, 2, 3)
        site.put("mode", "kept")
        site.simulation.run(PAUSE_S)
        commit = site.boards[1].node.core.commit
        site.stop(1, 2, 3)
        stored = site.boards[1].nvs["raft"]
        stored["commit"] = stored["commit"][:NOTE_AT]

        site.start(1)

        site.until(lambda: site.boards[1].node and site.boards[1].node.applied == commit)


@pytest.mark.slow
def test_a_board_whose_log_is_wiped_or_an_older_copy_is_healed_once():
    with site_of() as site:
        site.join(1, 2, 3)
        board = follower_of(site)
        older = bytes(board.flash.data)
        for data in older, b"\xff" * len(older):
            site.join(1, 2, 3)  # in a later term
            write_a_sector(site)
            site.simulation.run(PAUSE_S)
            board.cut_power()
            board.flash.data[:] = data
            board.restore_power()
            site.until(lambda: board.node)
            assert board.node.core.doubt
            site.until(lambda: site.votes(board.id))

            site.start(board.id)
            site.until(lambda: board.node)

            assert not board.node.core.doubt


@pytest.mark.slow
def test_a_checkpoint_that_fails_backs_off_is_reported_once_and_resumes(monkeypatch):
    with site_of() as site:
        site.join(1, 2, 3)
        site.put("mode", "first")
        site.simulation.run(2)
        board, attempts = follower_of(site), []

        def full(*arguments):
            attempts.append(arguments)
            raise OSError(NOT_ENOUGH_SPACE)

        with monkeypatch.context() as patch:
            patch.setattr(board.circuit.chip, "nvs_put", full)
            for number in range(24):
                site.client.transfer(number % 3 + 1)  # Each vote would be noted.
                site.simulation.run(10)
        site.simulation.run(240)

        assert len(attempts) == 3  # at once, after one minute, and after two more
        assert len([line for line in site.lines if " no_checkpoint " in line]) == 1
        assert noted(board)[0] == board.node.core.term
