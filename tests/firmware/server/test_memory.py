"""What a node gives up, and what it puts off, while its heap is short."""

import sys

import pytest

from raft.limits import MIN_STATUS_BYTES, RESUME_STATUS_BYTES, SHORT_BYTES, STATUS_BYTES
from raft.node.server import memory
from raft.node.server.request import Request
from raft.node.server.service import SHORTAGE_MS
from raft.node.wiring import DEFER_MS
from raft.wire.messages import BUSY, MEMBERS, OK
from tests.support.portable.flash import RamFlash
from tests.support.portable.solo import SECTORS, Solo


@pytest.fixture
def node():
    return Solo(RamFlash(SECTORS)).node


@pytest.mark.slow_variants
@pytest.mark.parametrize("size, keeps_history", [(1000, True), (1001, False)])
def test_channels_are_evicted_before_the_history_of_watches(node, monkeypatch, size, keeps_history):
    node.keep_changes(False)
    node.gate.channels["idle"] = None
    monkeypatch.setattr(memory, "free_heap", lambda: 0 if node.gate.channels else 1000)

    node.make_room(size)

    assert not node.gate.channels and (node.changes is not None) == keeps_history


@pytest.mark.slow
def test_work_is_deferred_only_for_the_start_of_each_shortage(node, monkeypatch):
    def replies(free):
        monkeypatch.setattr(memory, "free_heap", lambda: free)
        found = []
        for passed_ms in 0, 0, 0, 0, 0, DEFER_MS - 1, 1, 60_000:
            node.now += passed_ms
            found.append(node.should_defer())
        return found

    for _ in range(2):
        assert not any(replies(SHORT_BYTES))
        assert replies(SHORT_BYTES - 1) == [True] * 6 + [False] * 2


@pytest.mark.slow
@pytest.mark.parametrize("left, reply", [(MIN_STATUS_BYTES, OK), (MIN_STATUS_BYTES - 1, BUSY)])
def test_a_report_waits_until_a_shortage_ends_or_proves_to_last(node, monkeypatch, left, reply):
    monkeypatch.setattr(memory, "SMALL_HEAP", True)
    monkeypatch.delitem(sys.modules, "raft.node.report.peer_fields", raising=False)

    def replies(at_ms, free):
        monkeypatch.setattr(memory, "free_heap", lambda: free)
        node.now, request = at_ms, Request(b"", at_ms, ())
        request.is_local, request.replies = True, []
        list(node.service.report(request, MEMBERS, b"", node.service.reply))
        return [status for status, _ in request.replies]

    node.keep_changes(False)
    assert replies(100, left) == [] and replies(150, STATUS_BYTES) == [OK]
    assert replies(1000, left) == replies(1000 + SHORTAGE_MS - 1, left) == []
    assert node.changes is not None
    assert replies(1000 + SHORTAGE_MS, left) == replies(60_000, left) == [reply]


@pytest.mark.parametrize("lacking", [0, 1])
def test_kept_status_code_gives_way_if_the_heap_has_filled_beside_it(node, monkeypatch, lacking):
    kept = []
    monkeypatch.setitem(sys.modules, "raft.node.report.peer_fields", None)
    monkeypatch.setattr(memory, "SMALL_HEAP", True)
    monkeypatch.setattr(memory, "free_heap", lambda: RESUME_STATUS_BYTES - lacking)
    monkeypatch.setattr(memory, "keep_status_code", kept.append)

    assert memory.has_room_for_status(node) != lacking
    assert kept == [False] * lacking
