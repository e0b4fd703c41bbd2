"""Keeps an app from its settings, dicts and counters until the board has them. Loaded for that.

A task often reads a setting once and then sleeps, so its first read must not be too early.

A local read can't wait, so it raises NotCommitted in the code that isn't held back:

- A callback of a `Timer` or of `Pin.irq` ends at the read.
- A task that opens a dict itself, on a new node or by a computed name, starts again once the values
  are there. A run, or a coroutine of the app's own, fails.
- The coroutine that calls `node.serve()` may read before its next `await`. A node then restarts
  once it has the values, and a client board's app fails.
"""

from raft.interpreter import IS_CLIENT, sleep_ms
from raft.requests import outage
from raft.wire.messages import MAX_NUMBER

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.app.data import DataNode

POLL_MS = 20
ALONE_MS = 3000  # without a leader; then the board goes by its own log (preview.py)
BLANK_MS = 10000  # the same on a board without values, if its app doesn't wait for them
CATCH_UP_MS = 10000 if IS_CLIENT else 60000  # with a leader, after which it gives up waiting
WATCHES_MS = 50  # for the first calls of `on_change`, whose values a task may need


def lacks_values(node: "DataNode", key: bytes = b"") -> bool:
    """Whether a local read could give the app a default in place of a stored value.

    key: the one that is read, or its dict's prefix. Without it, any of the app's keys counts, but
    none that a client's cache can't hold: the app may use those only by awaited calls.
    """
    if not node._needs_values:
        return False
    if IS_CLIENT:
        cache = node.cache
        if cache and key:
            return any([key.startswith(prefix) for prefix in cache.missing])
        return bool(cache and cache.missing and not cache.is_overfull)
    if node._started_with < MAX_NUMBER:
        return False
    if not (node.core and (_has_whole_log(node) or _is_current(node))):
        return True
    if node.runner:
        node._note_values()
    return False


def _has_whole_log(node: "DataNode") -> bool:
    """A log that is new, wiped or damaged may lack any write, unless there is no other node."""
    core = node.core
    return not core.doubt and bool(core.log.last and not core.recovery.is_new or not node.others())


def require_values(node: "DataNode", key: bytes) -> None:
    """Call it before a local read, which can't wait. Raises NotCommitted."""
    if (node.core or node.is_served) and lacks_values(node, key):
        error = outage("this board has no stored values yet: read them in a @node.task")
        # The runner awaits this, and then starts the task again without reporting a failure.
        error.wait_for_values = lambda: _wait_for_values(node, key)  # type: ignore[attr-defined]
        raise error


async def start_tasks(node: "DataNode") -> None:
    await _wait_for_values(node)
    await _wait_until_current(node)
    if node.release_tasks("on_change"):
        await sleep_ms(WATCHES_MS)
    node.release_tasks()


async def _wait_for_values(node: "DataNode", key: bytes = b"") -> None:
    """This has no deadline, so the log and the status report it once it outlasts a usual start."""
    began_ms, fields = node.events.uptime(), {"app": "waiting"}
    while lacks_values(node, key):
        is_long = node.events.uptime() - began_ms >= ALONE_MS
        if is_long and not any(["app" in facts for facts in node.facts]):
            node.facts.append(fields)
            node.events("app_waiting")
        await sleep_ms(POLL_MS)
    node.facts[:] = [facts for facts in node.facts if facts is not fields]


async def _wait_until_current(node: "DataNode") -> None:
    alone_ms = ALONE_MS if node.core.term else BLANK_MS
    led_ms, then_ms = CATCH_UP_MS, node.events.uptime()
    while alone_ms > 0 and led_ms > 0 and not _is_current(node):
        if not IS_CLIENT and node.core.overfull_sectors:
            return  # The state doesn't fit, so there will be no copy.
        await sleep_ms(POLL_MS)
        passed_ms = node.events.uptime() - then_ms
        then_ms += passed_ms
        if node.core.leader or not IS_CLIENT and node.applied < node.core.commit:
            led_ms -= passed_ms
        else:
            alone_ms -= passed_ms


def _is_current(node: "DataNode") -> bool:
    if IS_CLIENT:
        return not node.cache or node.cache.is_current
    return bool(node.compaction.restored and node.stale_ms() < MAX_NUMBER)
