"""What a node reports about itself: its status on request, and its events."""

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Protocol

    from raft.node.founding import FoundingNode
    from raft.node.report.reporter import Reporter
    from raft.state.kv import KeyValue
    from raft.state.sessions import Sessions
    from raft.storage.compaction import Compaction
    from raft.wire.access import Gate
    from raft.wire.messages import Codec
    from raft.wire.udp import Endpoint

    class ReportedService(Protocol):
        dropped: int
        endpoint: Endpoint
        unfinished: list

        def on_deposed(self) -> None: ...

    class ReportedCapacities(Protocol):
        smallest: int

        def on_node_changed(self) -> None: ...

    class ReportedNode(FoundingNode, Protocol):
        VERSION: str
        cluster: str
        applied: int
        appended: int
        dropped: int
        stuck: int
        dead_ms: int
        own_max_bytes: int
        facts: list
        clients: dict
        own_kv: KeyValue
        sessions: Sessions
        compaction: Compaction
        codec: Codec
        gate: Gate
        endpoint: Endpoint
        _reporter: Reporter

        @property
        def service(self) -> ReportedService: ...
        @property
        def capacities(self) -> ReportedCapacities: ...
        def pass_time(self) -> None: ...
