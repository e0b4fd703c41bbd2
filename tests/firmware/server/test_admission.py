"""A leader with a large heap keeps to the bounds of a member with a small one."""

import pytest

from raft.consensus.core import Busy
from raft.members import LEARNER, record
from raft.node.capacity import table as capacity
from raft.node.server import admin
from raft.state import sessions
from raft.state.kv import TABLE
from raft.state.sessions import MAX_SESSIONS, RETRIES_S, SESSION_S, SMALL_SESSIONS
from raft.wire.messages import COMMAND, ENTRIES_BYTES, ENTRY_HEADER_BYTES
from tests.support.portable.solo import Chip, Solo, found, put

BOARD = 9


def order(solo: Solo, op: int, rest: bytes) -> None:
    admin.execute(solo.node.core, bytes((op,)) + rest)
    solo.node._drive()


def add_board(solo: Solo) -> None:
    order(solo, admin.RESERVE, capacity.announcement(1, capacity.SMALL, BOARD, 8192))
    order(solo, admin.ADD, record(BOARD, LEARNER, 0, "127.0.0.1", 1, 2))


def sessions_after_opening(solo: Solo, count: int, pause_s: int) -> int:
    node = solo.node
    for _ in range(count):
        now = node.sessions.time + pause_s
        life = node.sessions.ttl_of(now, SESSION_S)
        node.core.propose(COMMAND, sessions.entry(now, sessions.OPEN, life))
        node._drive()
    return len(node.sessions._sessions)


def test_sessions_are_as_few_as_a_board_holds_while_it_is_a_member() -> None:
    solo = Solo(Chip())
    assert sessions_after_opening(solo, 200, 1) == MAX_SESSIONS

    add_board(solo)

    assert sessions_after_opening(solo, 1, 1) <= RETRIES_S + 1
    assert sessions_after_opening(solo, 100, 1) == SMALL_SESSIONS
    order(solo, admin.REMOVE, bytes((BOARD,)))
    assert sessions_after_opening(solo, 200, 1) == MAX_SESSIONS


def test_few_entries_wait_for_commit_and_few_go_into_a_datagram() -> None:
    solo = Solo(Chip())
    core = solo.node.core
    for _ in range(20):
        solo.command()
    assert len(core.log.slice(3, ENTRIES_BYTES, ENTRY_HEADER_BYTES)) > 5

    add_board(solo)

    assert len(core.log.slice(3, ENTRIES_BYTES, ENTRY_HEADER_BYTES)) == 5
    for number in range(6):
        core.propose(COMMAND, put(solo.session, 21 + number))
    with pytest.raises(Busy):
        core.propose(COMMAND, put(solo.session, 27))


def test_the_table_of_announcements_is_bounded_and_keeps_the_latest() -> None:
    solo = Solo(Chip())
    found(solo.node)
    epoch = solo.node.capacities.epoch

    for member in range(2, 200):
        order(solo, admin.RESERVE, capacity.announcement(member, 0, member, member * 1024))

    rooms = capacity.announced(solo.node.own_kv.get(TABLE))
    assert solo.node.capacities.epoch == epoch
    assert rooms == {
        member: (0, member * 1024) for member in range(200 - capacity.MAX_RECORDS, 200)
    }
    assert solo.node.own_kv.max_bytes == solo.node.own_max_bytes, "who is no member sets no limit"
