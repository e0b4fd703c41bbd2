"""Types for the firmware's own annotations. This module doesn't exist at run time."""

from typing import Any

from typing_extensions import TypeAlias

from raft.consensus.memory_log import MemoryLog
from raft.node import Node
from raft.remote.driver import Driver as ClientDriver
from raft.schedules.daily import Daily
from raft.schedules.interval import Interval
from raft.storage.log import Log as Log

Address: TypeAlias = tuple[str, int] | bytes
AnyLog: TypeAlias = Log | MemoryLog
Buffer: TypeAlias = bytes | bytearray | memoryview
Snapshot: TypeAlias = Any  # type: ignore[explicit-any] # Each kind of log has its own class.
Ticks: TypeAlias = int
Timing: TypeAlias = Daily | Interval

class Driver(Node, ClientDriver):  # type: ignore[misc]
    """The base of an app's node. `IS_CLIENT` chooses one of the two, and mypy checks both cases."""
