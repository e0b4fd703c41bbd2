"""Locks, the jobs that run under them, their schedules and runs, and the time of day."""
