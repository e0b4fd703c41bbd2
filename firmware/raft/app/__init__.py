"""What is built on a node for apps. They reach it through the methods of `Node` (raft/program.py).

No subpackage imports that class. Its `__init__.py` has a protocol with what it may use of a node.
"""
