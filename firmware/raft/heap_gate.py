"""Decides who may use the free part of a small heap (design/architecture.md).

An ESP32 raises no MemoryError when its heap is full. It takes its radio's memory instead, and is
then deaf. So the gate keeps MARGIN_BYTES free, by two rules:

- *Necessary* work never waits for a client: Raft, jobs, snapshots, healing and updates. The memory
  plan has set its heap aside, and it alone may use a part of the margin. Each import passes
  `make_room`, which evicts optional work until the code fits.
- *Optional* work may use that heap meanwhile. It starts only if `admits` finds room for its
  footprint, and its client otherwise gets BUSY. Whatever it holds beyond one step can be evicted:
  it either runs under `optional`, or lists a function in `tenants`. It never waits while it holds
  a part of the margin.

A large heap admits everything, and evicts nothing.
"""

import gc

from raft.interpreter import IS_CPYTHON, SMALL_HEAP, SPARED_BYTES, free_heap, sleep_ms
from raft.limits import MARGIN_BYTES, RADIO_BYTES  # noqa: F401 - the page takes it from here
from raft.loader import evict_kept, unload_idle, unload_now
from raft.refusals import Busy

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable, Generator, TypeVar, TypeVarTuple, Unpack

    T = TypeVar("T")
    Ts = TypeVarTuple("Ts")

# The optional activities. An export is a watch, and a verdict is the last step of a survey.
STATUS, WATCH, LOGS, VERDICT, SURVEY, PAGE = 0, 1, 2, 3, 4, 5
SLICE = 6  # of a snapshot, which lets other necessary work go first (storage/compaction.py)
TRIES, RETRY_MS = 20, 100  # of a task that waits for its turn

# The most code that each of those has in the heap, in bytes. The plan computes these for the
# board's own link, and board/stages.py takes them from the configuration.
footprints = [0] * 7
# Each function frees heap that optional work keeps between requests, and returns whether it has
# found any. The one that costs clients least comes first.
tenants: "list[Callable[[], object]]" = []
_paused: "list[list]" = []  # Each holds the steps of optional work that is between two of them.


def admits(activity: int) -> bool:
    """Whether the heap has room for that optional activity, if need be in place of caches."""
    return make_room(footprints[activity], False)


async def take_turn(activity: int) -> None:
    """Wait until `admits` does. Raises Busy after TRIES.

    Each refusal has evicted all tenants in vain, so it asks again only when other work has ended.
    """
    refused_at = None  # so many free bytes
    for _ in range(TRIES):
        if refused_at is None or collected_heap() > refused_at:
            if admits(activity):
                return
            refused_at = free_heap()
        await sleep_ms(RETRY_MS)
    raise Busy


def make_room(size: int = 0, is_necessary: bool = True) -> bool:
    """Evict until that many bytes are free beside the margin. Returns whether they are.

    The archive calls this with the size of each module that it opens (board/archive.py). The stack
    is deep then, so this one function does it all.
    """
    if not SMALL_HEAP:
        return True
    size += MARGIN_BYTES
    free = free_heap()
    if free < size + SPARED_BYTES - MARGIN_BYTES:
        unload_now()  # Otherwise all the code of one tick would be in the heap together.
    if free >= size:
        return True
    evictors = tenants + [_evict_paused] * is_necessary + [evict_kept]
    while True:
        gc.collect()
        if free_heap() >= size:
            return True
        while evictors and not evictors[0]():
            del evictors[0]
        if not evictors:
            return False
        unload_now()


def end_tick() -> None:
    """Unload idle code, and give back the margin that necessary work has taken meanwhile."""
    unload_idle()
    if _paused:
        make_room()


def collected_heap() -> int:
    """The free bytes without garbage and idle code."""
    unload_now()
    gc.collect()
    return free_heap()


def optional(function: "Callable[[Unpack[Ts]], T]", *args: "Unpack[Ts]") -> "T":
    """Await or iterate over `function(*args)`, which raises Busy if it is evicted meanwhile.

    Its `finally` clauses run at that moment, and must neither wait nor import.
    """
    return _evictable(function, args) if SMALL_HEAP else function(*args)  # type: ignore[return-value]


def _evictable(function: "Callable", args: tuple) -> "Generator":
    held = [function(*args)]  # No variable may refer to the steps, or they would stay in the heap.
    try:
        while held:
            try:
                value = held[0].send(None)
            except StopIteration as e:
                return e.value
            _paused.append(held)
            # The next turn may be Raft's, which allocates without an import.
            if free_heap() < MARGIN_BYTES:
                make_room()
            try:
                yield value
            finally:
                if held:
                    _paused.remove(held)
        raise Busy
    finally:
        if held:
            held[0].close()


if IS_CPYTHON:
    from types import coroutine

    coroutine(_evictable)  # CPython awaits only a generator that has this mark.


def _evict_paused() -> bool:
    if not _paused:
        return False
    steps = _paused.pop().pop()
    if not IS_CPYTHON:  # There, closing a sleep would keep its task from ever waking.
        steps.close()
    return True
