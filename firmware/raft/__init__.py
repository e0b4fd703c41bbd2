"""Raft for small boards: a replicated log among a few nodes.

One source for MicroPython 1.22 and later and CPython 3.11 and later. Nothing in this
package imports `machine`, `network` or `esp32`; what it needs of a board is handed in.

    from raft import Node

gives a program its node (program.py; manual/apps.md). Its packages form three layers:

- Raft: consensus/, with its state/, its messages in wire/, and its log in storage/.
- The node around it: node/.
- For apps: app/ and health/, and remote/ and standalone/ for other places than a node on a board.
"""

# Every part needs these. Import them first: deeply nested imports overflow MicroPython's stack.
from raft import interpreter, limits, members, refusals  # noqa: F401


def __getattr__(name):
    # Loaded when asked for: a node without a program does without its heap. And MicroPython
    # asks here for this package's modules, too, when it hasn't imported them yet.
    if name[:2] == "__":
        raise AttributeError(name)
    if name == "Node":
        try:
            from raft.program import Node
        except MemoryError:
            raise MemoryError("the library's source needs PSRAM: or install it with `raftctl up`")
        return Node
    return __import__("raft." + name, None, None, (name,))
