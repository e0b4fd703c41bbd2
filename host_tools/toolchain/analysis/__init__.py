"""Finds an app's pins, outputs, jobs and likely mistakes, without running it."""
