"""Types for the firmware's own annotations. This module doesn't exist at run time."""

from typing_extensions import TypeAlias

from raft.node import Node
from raft.remote.driver import Driver as ClientDriver
from raft.schedules.daily import Daily
from raft.schedules.interval import Interval

Address: TypeAlias = tuple[str, int] | bytes
Buffer: TypeAlias = bytes | bytearray | memoryview
Ticks: TypeAlias = int
Timing: TypeAlias = Daily | Interval

class Driver(Node, ClientDriver):  # type: ignore[misc]
    """The base of an app's node. `IS_CLIENT` chooses one of the two, and mypy checks both cases."""
