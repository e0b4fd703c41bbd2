"""What a status says about an app's state machines (raft/app/data/guarded.py).

Only a machine's own `checksum()` is compared. The bytes of a snapshot prove no difference: those of
equal states vary with the order of dicts, with shared objects in a pickle, and with compression.

After three calls in a row that take longer than a heartbeat, the method is left alone until the
node restarts. A status tries `snapshot()` under the same rule, if `max_bytes` is at most 1 KB, or
64 KB under CPython.
"""

import sys
from binascii import crc32

from raft.interpreter import IS_CPYTHON, ticks_diff, ticks_ms

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable, Protocol

    from raft.node.report import ReportedNode

    class Guarded(Protocol):
        machine: object
        machine_name: str
        problem: str
        used: int
        max_bytes: int
        slow_calls: dict

        def attempt(self, method: str, call: Callable) -> object: ...
        def report(self, method: str, error: Exception) -> None: ...


# A status tries the snapshot of a machine up to this size, which takes a part of a heartbeat.
SMALL_MACHINE_BYTES = 65536 if IS_CPYTHON else 1024
# Statuses stop calling a method after so many slow calls in a row. A single one may be the fault of
# a garbage collection or a busy computer.
MAX_SLOW_CALLS = 3


def machine_fields(node: "ReportedNode") -> dict:
    """`machines`: whether one has a problem, the scope of the checksum, and that or None.

    `uncompared`: the names of the working machines that give no checksum, if there are any.
    """
    guards = [one for one in node.sessions.machine.each() if hasattr(one, "measure")]
    if not guards or node.core.overfull_sectors:
        return {}
    names, sums, uncompared = 0, [], []
    for guard in guards:
        if _needs_snapshot(node, guard):
            _call_unless_slow(node, guard, "snapshot", type(guard).measure)
        if node.compaction.restored and not guard.problem:
            checksum = _call_unless_slow(node, guard, "checksum", _checksum)
            if checksum is None:
                uncompared.append(guard.machine_name)
            else:
                names ^= crc32(guard.machine_name.encode())
                sums.append((guard.machine_name, checksum))
    # Verdicts compare checksums only within a scope. It names the platform, the number of the
    # method, and the machines that have contributed.
    scope = "%s/3/%x" % ("cpython" if IS_CPYTHON else sys.platform, names & 0xFFFFFF)
    total = crc32(repr(sorted(sums)).encode()) if sums else None
    fields: dict = {"machines": [any([guard.problem for guard in guards]), scope, total]}
    if uncompared:
        fields["uncompared"] = sorted(uncompared)
    return fields


def _needs_snapshot(node: "ReportedNode", guard: "Guarded") -> bool:
    if max(guard.max_bytes, guard.used) <= SMALL_MACHINE_BYTES:
        return True
    if guard.problem:  # Its cause, such as a short heap, may have passed.
        return guard.used <= guard.max_bytes
    # An update must not be accepted before its snapshot() has worked once.
    return "trial" in node.about and not guard.used


def _call_unless_slow(
    node: "ReportedNode", guard: "Guarded", method: str, call: "Callable"
) -> object:
    """Return `call(guard)` or None. A slow call's result is reused until the next log entry."""
    count, index, result = guard.slow_calls.get(method, (0, -1, None))
    if index == node.applied:
        return result
    if count == MAX_SLOW_CALLS:
        return None
    start = ticks_ms()
    result = guard.attempt(method, lambda: call(guard))
    if ticks_diff(ticks_ms(), start) <= node.core.heartbeat_ms:
        guard.slow_calls.pop(method, None)
    else:
        guard.slow_calls[method] = count + 1, node.applied, result
        if count + 1 == MAX_SLOW_CALLS:
            guard.report(method, ValueError("it takes longer than a heartbeat: statuses skip it"))
    return result


def _checksum(guard: "Guarded") -> "int | None":
    """Apps older than this method may use its name for a value, or for a helper with arguments."""
    try:
        method = guard.machine.checksum  # type: ignore[attr-defined]
    except AttributeError:
        return None
    try:
        value = method() if callable(method) else None
    except TypeError as e:
        if "positional argument" in str(e):  # MicroPython can't inspect a signature.
            return None
        raise
    # The text of a dict or a set within a tuple would depend on its order.
    is_flat = type(value) is tuple and all([type(one) in (int, float, str, bytes) for one in value])
    if is_flat or isinstance(value, (int, float, str)):
        value = str(value).encode()
    if value is not None and not isinstance(value, (bytes, bytearray, memoryview)):
        raise TypeError(
            "it must give a number, bytes, a str or a flat tuple, not %s" % type(value).__name__
        )
    return None if value is None else crc32(value)
