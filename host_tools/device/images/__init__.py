"""MicroPython's images: their formats, the changes that raftctl makes, and their faults."""
