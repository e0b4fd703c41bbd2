"""Scheduled jobs, and the time of day."""
