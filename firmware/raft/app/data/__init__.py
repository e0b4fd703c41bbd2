"""An app's access to replicated state: dicts, counters, watches and its own state machines."""

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable, Protocol

    from raft.app.runner import Runner
    from raft.consensus.raft import Raft
    from raft.node.events import Events
    from raft.node.server.service import Service
    from raft.state.kv import KeyValue
    from raft.state.sessions import Sessions
    from raft.storage.compaction import Compaction
    from raft.storage.store import Store

    class LocalCopy(Protocol):
        """A client board's copy of the keys that its app follows."""

        store: KeyValue
        is_current: bool
        missing: list[bytes]
        is_overfull: bool

    class DataNode(Protocol):
        id: int
        applied: int
        own_flash_bytes: int
        _started_with: int
        _is_amid: bool
        _needs_values: bool
        is_served: bool
        about: dict
        facts: list
        core: Raft
        store: Store
        compaction: Compaction
        sessions: Sessions
        own_kv: KeyValue
        service: Service
        events: Events
        runner: "Runner | None"

        @property
        def cache(self) -> "LocalCopy | None": ...
        def cached(self) -> LocalCopy: ...
        def local(self, query: bytes) -> "bytes | None": ...
        def others(self) -> list[int]: ...
        def stale_ms(self) -> int: ...
        def do(self, call: Callable, *args: object) -> None: ...
        def release_tasks(self, only: str = "") -> int: ...
        def known_previews(self) -> dict: ...
        def read_flash(self, read: Callable[[], None]) -> None: ...
        def _is_behind(self) -> bool: ...
        def _note_values(self) -> None: ...
        def _require_values(self, key: bytes) -> None: ...
        def _latest_keys(self, prefix: bytes) -> list[bytes]: ...
