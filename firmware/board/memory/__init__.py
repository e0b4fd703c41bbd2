"""Sizes Python's heap at the start, and collects its garbage."""
