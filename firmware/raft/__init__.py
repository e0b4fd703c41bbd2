"""Raft for small boards: a replicated log among a few nodes.

One source for MicroPython 1.22 and later and CPython 3.11 and later. Nothing in this
package imports `machine`, `network` or `esp32`; what it needs of a board is handed in.

    from raft import Node

gives a program its node (program.py; firmware/PROGRAMS.md).
"""

# Import leaf modules first: deeply nested imports overflow MicroPython's stack.
# isort: off
from raft import interpreter, limits, members, refusals  # noqa: F401
from raft.wire import messages  # noqa: F401

try:
    from raft.storage import ring  # noqa: F401
    from raft.consensus import replication  # noqa: F401
except ImportError:
    pass  # only the client is installed (firmware/client.json)

# isort: on


def __getattr__(name):
    # Loaded when asked for: a node without a program does without its heap. And MicroPython
    # asks here for this package's modules, too, when it hasn't imported them yet.
    if name[:2] == "__":
        raise AttributeError(name)
    if name == "Node":
        from raft.program import Node

        return Node
    return __import__("raft." + name, None, None, (name,))
