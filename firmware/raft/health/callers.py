"""The clients by which surveys request statuses. They outlast survey.py, which leaves the heap."""

from raft.heap_gate import tenants
from raft.interpreter import IS_CLIENT, SMALL_HEAP

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.wire.client_codec import Caller

# By node. A new caller for each survey would leave an unused channel on every member.
callers: "dict[object, Caller]" = {}


def _evict() -> object:
    return callers and callers.popitem()


if SMALL_HEAP and not IS_CLIENT:
    tenants.append(_evict)
