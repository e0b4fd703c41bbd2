"""Serves clients. service.py checks each write before it enters the log, and replies."""

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable, Protocol

    from raft.node.capacity.admission import Admission
    from raft.node.capacity.capacities import Capacities
    from raft.node.report import ReportedNode
    from raft.node.server.service import Service
    from raft.state.changes import Changes

    class ServingNode(ReportedNode, Protocol):
        outage_time: int
        _stale_ms: int
        changes: "Changes | None"
        admission: Admission
        on_update: "Callable | None"

        @property
        def service(self) -> Service: ...
        @property
        def capacities(self) -> Capacities: ...
        def age_ms(self) -> int: ...
        def keep_changes(self, is_for_app: bool) -> None: ...
