"""Reads the runs of a job, and starts, stops and pauses them (manual/schedules.md)."""

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Protocol

    from raft.app.data.client import Client

    class ControllingNode(Protocol):
        known_jobs: "dict | None"

        def client(self) -> Client: ...
