"""The base classes of the driver (raft/node.py): Wiring, Pacing, Housekeeping and Lifecycle.

Each derives from the one before. The linker merges them into `Node` at no cost in heap, provided
that only its one subclass names each of them.
"""
