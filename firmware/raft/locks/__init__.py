"""Locks, and the jobs that run under them (manual/locks.md)."""
