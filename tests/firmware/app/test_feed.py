"""A feed of a large dict gives the node turns, and misses no write that comes in one of them."""

import asyncio
from types import SimpleNamespace

import pytest

from raft.app.data.feed import STEP_KEYS, Feed
from raft.state.changes import Changes
from raft.state.kv import KeyValue


@pytest.mark.parametrize("history_bytes", [0, 4096])
def test_writes_during_the_first_search_are_reported(history_bytes):
    store, seen = KeyValue(100000), {}
    wanted = {str(number): b"old" for number in range(3 * STEP_KEYS)}
    for key, value in wanted.items():
        store.mirror(key.encode(), value)
    store.on_change = (changes := Changes(history_bytes, 1)).add
    node = SimpleNamespace(
        default=store, changes=changes, applied=1, index=0, restored=True,
        keep_changes=lambda: None, age_ms=lambda: 0, _is_behind=lambda: False,
    )  # fmt: skip
    node.core = node.compaction = node.sessions = node.machine = node.store = node.snapshot = node

    async def follow():
        async for key, value in Feed(node, b"", bytes):
            seen[key] = value
            if seen == wanted:
                return

    async def main():
        task = asyncio.create_task(follow())
        await asyncio.sleep(0)
        assert not seen
        for key, value in ("1", b"new"), ("2", None), ("added", b"new"):
            node.applied = changes.index = node.applied + 1
            store.mirror(key.encode(), value)
            wanted[key] = value
        await asyncio.wait_for(task, 30)

    asyncio.run(main())
