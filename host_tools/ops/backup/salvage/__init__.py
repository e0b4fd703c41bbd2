"""Reads the keys and values that are intact in an image of a damaged flash log.

records.py finds the records, entries.py and snapshots.py put them together, replay.py applies them,
and report.py says what was lost.
"""
