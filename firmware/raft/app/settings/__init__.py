"""Settings that an app declares (manual/settings.md)."""

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable, Protocol

    from raft.app.data.client import Client
    from raft.app.locks.job import Job
    from raft.app.runner import Runner
    from raft.consensus.raft import Raft
    from raft.node.events import Events
    from raft.state.kv import KeyValue
    from raft.storage.compaction import Compaction

    class DeclaringNode(Protocol):
        id: int
        sleeps: bool
        about: dict
        readings: list
        own_kv: KeyValue
        core: Raft
        compaction: Compaction
        events: Events
        runner: "Runner | None"
        known_jobs: "dict[bytes, Job] | None"

        def client(self) -> Client: ...
        def follow(self, prefix: bytes) -> None: ...
        def stale_ms(self) -> int: ...
        def beside(self, name: str, function: Callable, *args: object) -> None: ...
        def _start_loaded(self, name: str, function: Callable, *args: object) -> None: ...
