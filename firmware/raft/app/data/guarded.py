"""Stands between a node and an app's state machine, so that its mistakes don't end the node.

manual/library.md has the contract. A method fails if it raises, or returns a wrong type, although a
str counts as its UTF-8, and a result of None as empty. This follows from a failure:

- is_valid: `command` raises ValueError.
- room_for, query: `command` or `query` raises NotCommitted.
- apply: `command` raises RuntimeError; other clients get the bytes 255 and 0, and "apply failed".
- apply with OSError or ImportError, which may differ between nodes; reset; restore: this node halts
  the machine until it restarts, and leaves the lead to others. An update on trial is rolled back.
- One of those three with MemoryError: the node fails, and restarts from flash.
- snapshot: the machine's commands are refused.

A state that exceeds `max_bytes` is reported, and commands are refused before the flash runs out of
room. A restored state whose snapshot has shrunk to half is reported too.
"""

import asyncio

from raft.interpreter import print_exception
from raft.limits import MAX_SESSIONS
from raft.refusals import Busy
from raft.state.kv import KeyValue
from raft.state.records import FAILED
from raft.state.sessions import MAX_RESULT
from raft.storage.compaction import sectors_needed

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable, Iterator, TypeVar

    from raft._hints import Buffer
    from raft._types import StateMachine
    from raft.app.data import DataNode

    T = TypeVar("T")

CHUNK_OVERHEAD = 20  # bytes
SESSIONS_BYTES = MAX_SESSIONS * (CHUNK_OVERHEAD + MAX_RESULT)  # in a snapshot, at most
# The formats can carry more than the documented limits, and some apps rely on that.
MAX_CARRIED_RESULT = 1100
MAX_CARRIED_CHUNK = 65000
# The state is measured when the commands since the last time add up to this share of `max_bytes`.
MEASURE_SHARE = 8

_ERRORS = Exception, SystemExit, asyncio.CancelledError


def as_default(node: "DataNode", machine: "StateMachine") -> "KeyValue | Guarded":
    """What takes the store's place. Watches and expiry reach into a KeyValue, so it stays bare."""
    return machine if isinstance(machine, KeyValue) else Guarded(node, "", machine)


class Guarded:
    """Has the interface of a state machine, and calls `machine`. Raises TypeError if it is none.

    problem: why this node takes no commands for the machine, or "". used: the bytes of its
    snapshot when that was last measured. slow_calls: kept for report/machine_fields.py.
    """

    _has_handed_over = False

    def __init__(self, node: "DataNode", name: str, machine: "StateMachine") -> None:
        from raft.app.data.contract import check_members

        check_members(machine)
        self.machine = machine
        self.max_bytes = machine.max_bytes
        self.problem = self._reported = ""
        self.used = self._unmeasured = self._restored_bytes = 0
        self.slow_calls: dict = {}
        self._node, self.machine_name = node, name
        self._is_halted = False  # This copy lacks a part of the state, until it is restored again.

    def is_valid(self, payload: "Buffer") -> bool:
        return bool(self.attempt("is_valid", lambda: _truth(self.machine.is_valid(bytes(payload)))))

    def room_for(self, payload: "Buffer") -> bool:
        if self._is_halted and self._node.core.leading and not self._has_handed_over:
            # It would refuse this for the whole cluster. Only once: the others may be halted too.
            from raft.node.server.handover import hand_over

            self._has_handed_over = hand_over(self._node, self.machine_name)
        if self.problem:
            self.measure()
        return not self.problem and bool(
            self.attempt("room_for", lambda: _truth(self.machine.room_for(bytes(payload))))
        )

    def query(self, payload: "Buffer") -> "bytes | None":
        if self._is_halted:
            return None
        return self.attempt("query", lambda: _reply(self.machine.query(bytes(payload))))  # type: ignore[attr-defined]

    def apply(self, payload: "Buffer", now: int) -> bytes:
        if self._is_halted:
            return FAILED
        if self._restored_bytes:
            self.measure()
        try:
            # The machine gets a copy, because the node reuses its buffer.
            result = _reply(self.machine.apply(memoryview(bytes(payload)), now)) or b""
            if len(result) > MAX_RESULT:
                self.report("apply", ValueError("a result has at most 16 bytes"))
                result = result if len(result) <= MAX_CARRIED_RESULT else FAILED
        except (MemoryError, OSError, ImportError) as e:  # Other nodes may well have succeeded.
            self._halt("apply", e)
            return FAILED
        except _ERRORS as e:  # Deterministic code has failed at the same line on every node.
            self.report("apply", e)
            result = FAILED
        self._unmeasured += len(payload) + CHUNK_OVERHEAD
        if self._unmeasured * MEASURE_SHARE >= max(self.max_bytes, self.used):
            self.measure()
        return result

    def snapshot(self) -> "Iterator[bytes]":
        """All chunks are taken at once, before the next command. Raises Busy if that fails."""
        chunks: list = []
        if not self.measure(chunks):
            raise Busy
        return iter(chunks)

    def reset(self) -> None:
        self._is_halted, self.problem, self._restored_bytes = False, "", 0
        try:
            _truth(self.machine.reset())
        except _ERRORS as e:
            self._halt("reset", e)

    def restore(self, chunk: "Buffer") -> None:
        if not self._is_halted:
            try:
                _truth(self.machine.restore(bytes(chunk)))
                self._restored_bytes += len(chunk) + CHUNK_OVERHEAD
            except _ERRORS as e:
                self._halt("restore", e)

    def measure(self, chunks: "list[bytes] | None" = None) -> bool:
        """Take a snapshot, and add it to `chunks` if given. Returns whether that succeeded."""
        node = self._node
        if self._is_halted or not node.compaction.restored:
            return False
        restored, self._restored_bytes, self._unmeasured = self._restored_bytes, 0, 0
        size = self.attempt("snapshot", lambda: self._read(chunks))
        if size is None:
            self.problem = self._reported
            return False
        self.problem, self.used = "", size
        if restored and 2 * size <= restored:  # Snapshots of equal states may differ somewhat.
            self.report("restore", ValueError("snapshot() gives at most half of what was restored"))
        if size > self.max_bytes:
            self.report("snapshot", ValueError("the state exceeds max_bytes"))
            sizes = [
                max(one.max_bytes, getattr(one, "used", 0)) for one in node.sessions.machine.each()
            ]
            total = sum(sizes) + node.own_flash_bytes + SESSIONS_BYTES
            if sectors_needed(total) > node.store.sectors:
                self.problem = self._reported
            else:
                node.compaction.reserve(total)
        return True

    def _read(self, chunks: "list[bytes] | None") -> int:
        size = 0
        store = self._node.store
        taken = self.machine.snapshot()
        if isinstance(taken, (str, dict)):  # Either would pass for a list, and lose the state.
            raise TypeError("it must give a list of bytes")
        chunk: bytes
        for chunk in taken:  # type: ignore[assignment]
            chunk = _reply(chunk)  # type: ignore[assignment]
            size += len(chunk) + CHUNK_OVERHEAD
            # The second condition ends an endless iterator.
            if len(chunk) > MAX_CARRIED_CHUNK or sectors_needed(size // 2) > store.sectors:
                raise ValueError("a chunk or the snapshot is too long")
            if chunks is not None:
                chunks.append(chunk)
        return size

    def attempt(self, method: str, call: "Callable[[], T]") -> "T | None":  # type: ignore[return]
        """Returns None if the call fails."""
        try:
            return call()
        except _ERRORS as e:
            self.report(method, e)

    def _halt(self, method: str, error: BaseException) -> None:
        # A restart frees the heap, and a version that fails on trial is rolled back.
        if isinstance(error, MemoryError) or "trial" in self._node.about:
            raise error
        self._is_halted = True
        self.report(method, error)
        self.problem = self._reported
        core = self._node.core
        if core:
            core.delay_ms = core.election_high  # The other voters campaign first.

    def report(self, method: str, error: BaseException) -> None:
        text = "%s() of the state machine has failed: %.80r" % (method, error)
        if text != self._reported:
            self._reported = text
            if logger := getattr(self._node.events, "logger", None):
                logger.exception("%s", text, exc_info=error)
            else:
                print_exception(error)
            self._node.events(
                "machine_fault", name=self.machine_name, call=method, error="%.80r" % error
            )


def _reply(value: object) -> "bytes | None":
    """Immutable bytes, or None. Raises TypeError."""
    if isinstance(value, str):
        return value.encode()
    if value is not None and not isinstance(value, (bytes, bytearray, memoryview)):
        raise TypeError("it must give bytes, not %s" % type(value).__name__)
    return value if value is None else bytes(value)


def _truth(value: object) -> bool:
    if hasattr(value, "throw"):
        raise TypeError("it must not be async, or a generator")
    return bool(value)
