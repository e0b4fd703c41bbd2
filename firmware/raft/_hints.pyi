"""Aliases for the firmware's own annotations. This module doesn't exist at run time.

`make lint` can't see its imports, so it has none from the firmware.
"""

from typing import Any

from typing_extensions import TypeAlias

Address: TypeAlias = tuple[str, int] | bytes
Buffer: TypeAlias = bytes | bytearray | memoryview
Snapshot: TypeAlias = Any  # type: ignore[explicit-any] # Each kind of log has its own class.
Ticks: TypeAlias = Any  # type: ignore[explicit-any] # The stubs of each version have their own class.
