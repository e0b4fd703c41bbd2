"""Who gets the free part of a small heap, and who has to give it up."""

import asyncio
from types import SimpleNamespace

import pytest

from raft import heap_gate, loader
from raft.heap_gate import STATUS, admits, make_room, optional
from raft.limits import MARGIN_BYTES
from raft.node.server.request import Request
from raft.refusals import Busy
from raft.wire.messages import BUSY, MEMBERS, OK
from tests.support.portable.flash import RamFlash
from tests.support.portable.solo import SECTORS, Solo

FOOTPRINT = 3000


@pytest.fixture
def heap(monkeypatch):
    """free: its bytes beside the margin. evicted: the names of what has given way."""
    made = SimpleNamespace(free=0, evicted=[])
    monkeypatch.setattr(heap_gate, "SMALL_HEAP", True)
    monkeypatch.setattr(heap_gate, "free_heap", lambda: MARGIN_BYTES + made.free)
    monkeypatch.setattr(heap_gate, "gc", SimpleNamespace(collect=lambda: None))
    monkeypatch.setattr(heap_gate, "footprints", [FOOTPRINT] * len(heap_gate.footprints))
    monkeypatch.setattr(heap_gate, "tenants", [])
    monkeypatch.setattr(heap_gate, "_paused", [])
    return made


def add_tenant(heap, name, size):
    def evict():
        if name in heap.evicted:
            return False
        heap.evicted.append(name)
        heap.free += size
        return True

    heap_gate.tenants.append(evict)


def paused(count=3):
    steps = optional(lambda: (step for step in range(count)))
    next(steps)
    return steps


@pytest.mark.parametrize("lacking", [0, 1])
def test_optional_work_needs_its_whole_footprint_beside_the_margin(heap, lacking):
    heap.free = FOOTPRINT - lacking

    assert admits(STATUS) == (not lacking)


@pytest.mark.parametrize("size, evicted", [(0, ""), (1000, "a"), (1001, "ab"), (9000, "abc")])
def test_tenants_give_way_in_their_order_and_only_as_far_as_needed(heap, size, evicted):
    for name in "abc":
        add_tenant(heap, name, 1000)

    assert make_room(size) == (size <= 3000)
    assert "".join(heap.evicted) == evicted


def test_necessary_work_evicts_a_paused_request_and_its_client_gets_busy(heap):
    steps = paused()

    make_room(1)

    with pytest.raises(Busy):
        next(steps)
    assert not heap_gate._paused


def test_optional_work_that_has_taken_of_the_margin_is_evicted_before_the_next_turn(heap):
    def work():
        heap.free -= 1
        try:
            yield
        finally:
            heap.free += 1

    steps = optional(work)
    next(steps)

    assert heap.free == 0
    with pytest.raises(Busy):
        next(steps)


def test_optional_work_evicts_kept_code_but_no_other_work(heap, monkeypatch):
    """So each request gets to its end, and one snapshot after another keeps none out."""
    monkeypatch.setattr(loader, "_kept", {"raft.storage.write_out": 0})
    steps = paused()

    assert not admits(STATUS)

    assert list(steps) == [1, 2] and not loader._kept


def test_kept_code_is_the_last_to_go_and_shared_code_stays(heap, monkeypatch):
    shared = "raft.app.schedules.replay"
    monkeypatch.setattr(loader, "_kept", {"raft.storage.write_out": 0, shared: 0})
    add_tenant(heap, "watches", 1000)

    assert make_room(1000) and len(loader._kept) == 2
    assert not make_room(1001) and list(loader._kept) == [shared]


def test_a_task_that_waits_for_its_turn_evicts_again_only_when_heap_was_freed(heap, monkeypatch):
    frees = iter([0, 0, 0, 1000, 1000, FOOTPRINT])

    async def sleep_ms(ms):
        heap.free = next(frees)

    monkeypatch.setattr(heap_gate, "sleep_ms", sleep_ms)
    heap_gate.tenants.append(lambda: heap.evicted.append(heap.free))

    asyncio.run(heap_gate.take_turn(STATUS))

    assert heap.evicted == [0, 1000] and heap.free == FOOTPRINT


def test_work_that_is_closed_runs_its_cleanup_and_leaves_the_gate(heap):
    def work():
        try:
            yield
        finally:
            heap.evicted.append("socket")

    steps = optional(work)
    next(steps)
    steps.close()

    assert heap.evicted == ["socket"] and not heap_gate._paused


@pytest.mark.parametrize("lacking, reply", [(0, OK), (1, BUSY)])
def test_a_report_is_answered_at_once_either_way(heap, lacking, reply):
    service = Solo(RamFlash(SECTORS)).node.service
    request, heap.free = Request(b"", 0, ()), FOOTPRINT - lacking
    request.is_local, request.replies = True, []

    list(service.report(request, MEMBERS, b"", service.reply))

    assert [status for status, _ in request.replies] == [reply]
