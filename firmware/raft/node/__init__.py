"""The node around Raft: its driver, and the parts that serve clients. Start reading at node.py.

The driver's base classes are Wiring, Pacing, Housekeeping and Lifecycle. Each derives from the one
before. The linker merges them into `Node` at no cost in heap, provided that only its one subclass
names each of them.

No subpackage imports the driver. Its `__init__.py` has a protocol with what it may use of a node.
"""
