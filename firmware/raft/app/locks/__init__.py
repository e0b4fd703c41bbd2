"""Locks, and the jobs that run under them (manual/outputs.md)."""

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Awaitable, Callable, Protocol

    from raft.app.data import LocalCopy
    from raft.app.data.client import Client
    from raft.app.locks.job import Job
    from raft.node.capacity.capacities import Capacities
    from raft.node.events import Events
    from raft.state.kv import KeyValue
    from raft.storage.compaction import Compaction

    class JobNode(Protocol):
        id: int
        events: Events
        compaction: Compaction
        known_jobs: "dict[bytes, Job] | None"

        @property
        def cache(self) -> "LocalCopy | None": ...
        def beside(self, name: str, function: Callable, *args: object) -> None: ...
        def lock_session(self) -> Client: ...
        def read_when_current(self, key: bytes, is_urgent: Callable) -> Awaitable: ...
        def stale_ms(self) -> int: ...

        # A schedule reaches the node through its job, and uses these too.
        about: dict
        readings: list
        proofs: tuple
        own_kv: KeyValue
        capacities: Capacities

        @property
        def time_of_day(self) -> object: ...
        def ask_epoch(self) -> Awaitable[bytes]: ...
