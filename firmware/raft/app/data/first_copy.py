"""Holds the app's tasks back until the board has its settings, dicts and counters. Loaded for that.

A task often looks at a setting once and then sleeps, so its first look must not be too early.
"""

from raft.interpreter import IS_CLIENT, sleep_ms
from raft.wire.messages import MAX_NUMBER

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.app.data import DataNode

POLL_MS = 20
ALONE_MS = 3000  # without a leader; then the board goes by its own log (preview.py)
BLANK_MS = 10000  # the same on a board that has nothing of its own: a new one, or a client
CATCH_UP_MS = 10000 if IS_CLIENT else 60000  # with a leader, after which it gives up waiting
WATCHES_MS = 50  # for the first calls of `on_change`, whose values a task may need


async def start_tasks(node: "DataNode") -> None:
    await _wait(node)
    if node.release_tasks("on_change"):
        await sleep_ms(WATCHES_MS)
    node.release_tasks()


async def _wait(node: "DataNode") -> None:
    alone_ms = ALONE_MS if node.core.term else BLANK_MS
    led_ms, then_ms = CATCH_UP_MS, node.events.uptime()
    while alone_ms > 0 and led_ms > 0 and not _is_over(node):
        await sleep_ms(POLL_MS)
        passed_ms = node.events.uptime() - then_ms
        then_ms += passed_ms
        if node.core.leader or not IS_CLIENT and node.applied < node.core.commit:
            led_ms -= passed_ms
        else:
            alone_ms -= passed_ms


def _is_over(node: "DataNode") -> bool:
    if IS_CLIENT:
        return not node.cache or node.cache.is_current
    if node.core.overfull_sectors:  # The state doesn't fit, so there will be no copy.
        return True
    return bool(node.compaction.restored and node.stale_ms() < MAX_NUMBER)
