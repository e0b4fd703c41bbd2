"""Nodes, boards and bridges as real processes."""
