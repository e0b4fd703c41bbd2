"""What the members agree on besides the state: their capacities, their versions and the epoch.

A member announces its capacity in the log (table.py), and `raftctl add` does so for a node that may
not run yet. A version on trial announces no more than the one before it, which may return, and
doesn't raise its version of the state either. A member that was downgraded lowers its version as
soon as it is met. For one that announces no version, the features in its announcement stand in.

A leader holds clients' writes until it has applied all earlier terms, and so knows the epoch. While
a member runs a version without epochs, sessions get plain ids, and that cluster keeps accepting
those. A cluster with another machine in the store's place has no table, and so no epoch.
"""

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable, Protocol

    from raft.consensus.raft import Raft
    from raft.node.capacity.admission import Admission
    from raft.node.capacity.capacities import Capacities
    from raft.node.events import Events
    from raft.state.changes import Changes
    from raft.state.kv import KeyValue
    from raft.state.sessions import Sessions
    from raft.storage.compaction import Compaction
    from raft.storage.store import Store
    from raft.wire.seal import Seal

    class PendingWrites(Protocol):
        writes: dict

    class CapacityNode(Protocol):
        id: int
        applied: int
        _has_backlog: bool
        own_max_bytes: int
        own_flash_bytes: int
        about: dict
        core: Raft
        store: Store
        compaction: Compaction
        sessions: Sessions
        own_kv: KeyValue
        changes: "Changes | None"
        seal: Seal
        events: Events
        admission: Admission
        capacities: Capacities
        draw: Callable[[int, int], int]

        @property
        def service(self) -> PendingWrites: ...
        def counted(self) -> int: ...
        def drop_state(self) -> None: ...
